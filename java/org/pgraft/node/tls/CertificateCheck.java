package org.pgraft.node.tls;

import java.io.IOException;
import java.net.InetAddress;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Locale;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.pgraft.node.settings.TlsSettings;
import org.pgraft.shared.os.ConfigException;

/**
 * Checks this node's certificate as the other members do. A certificate that they would reject is thereby reported in
 * the log of this node, before it is used. Immutable.
 *
 * @param own certificate and key of this node
 * @param authorities certificate authorities that the members trust
 */
record CertificateCheck(KeyAndChain own, X509Certificate[] authorities, TlsSettings settings) {
    private static final String ANY_KEY_EXCHANGE = "UNKNOWN";

    /**
     * @param host host at which the other members connect to this node
     * @throws ConfigException if they would reject the certificate
     */
    void check(String host) throws ConfigException {
        final List<String> names;
        try {
            for (TrustManager manager : trustManagers()) {
                final X509TrustManager trust = (X509TrustManager) manager;
                trust.checkServerTrusted(own.chainArray(), ANY_KEY_EXCHANGE);
                trust.checkClientTrusted(own.chainArray(), ANY_KEY_EXCHANGE);
            }
            new AllowedNames(settings::allowedNames).check(own.chain().get(0));
            names = AllowedNames.alternativeNames(
                    own.chain().get(0), isAddress(host) ? AllowedNames.IP_ADDRESS : AllowedNames.DNS_NAME);
        } catch (GeneralSecurityException | IOException e) {
            throw new ConfigException(
                    "the other members would reject the certificate in \"" + settings.certificate() + "\": "
                            + e.getMessage(),
                    "The certificate must be signed by an authority in pgraft.tls_ca_file, be valid for servers and"
                            + " clients, and have a name in pgraft.tls_allowed_names if that is set.");
        }
        if (names.stream().noneMatch(name -> matches(name, host))) {
            throw new ConfigException(
                    "the certificate in \"" + settings.certificate() + "\" is not valid for " + host
                            + ", where the other members connect to this node",
                    "It is valid for " + names + ". Create a new one with " + host
                            + " among its subject alternative names.");
        }
    }

    private TrustManager[] trustManagers() throws GeneralSecurityException, IOException {
        final KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        for (int i = 0; i < authorities.length; i++) {
            store.setCertificateEntry(Integer.toString(i), authorities[i]);
        }
        final TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        return factory.getTrustManagers();
    }

    /** Whether a name in a certificate matches a host (RFC 2818, section 3.1); the first label may be a wildcard. */
    private static boolean matches(String certified, String host) {
        final String expected = host.toLowerCase(Locale.ROOT);
        final String name = certified.toLowerCase(Locale.ROOT);
        if (name.equals(expected)) {
            return true;
        }
        if (name.startsWith("*.")) {
            final int dot = expected.indexOf('.');
            return dot > 0 && name.substring(1).equals(expected.substring(dot));
        }
        return isAddress(name) && isAddress(expected) && isSameAddress(name, expected);
    }

    /** Whether the text is an IP address, so that {@link InetAddress#getByName} does not query DNS. */
    private static boolean isAddress(String text) {
        return text.contains(":") || text.matches("[0-9.]+");
    }

    private static boolean isSameAddress(String one, String other) {
        try {
            return InetAddress.getByName(one).equals(InetAddress.getByName(other));
        } catch (IOException e) {
            return false;
        }
    }
}
