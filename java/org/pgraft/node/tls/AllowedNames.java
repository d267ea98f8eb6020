package org.pgraft.node.tls;

import java.net.Socket;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Supplier;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.net.ssl.SSLEngine;
import org.apache.ratis.thirdparty.io.grpc.util.AdvancedTlsX509TrustManager.SslSocketAndEnginePeerVerifier;

/**
 * Accepts a certificate only if it has one of the allowed names: a DNS name or IP address in its subject alternative
 * names, or its common name. The certificate chain is already verified.
 *
 * <p>Thread-safe; called during handshakes on Netty's threads.
 *
 * @param allowed returns the names that are currently allowed, or an empty list to allow all
 */
record AllowedNames(Supplier<List<String>> allowed) implements SslSocketAndEnginePeerVerifier {
    static final int DNS_NAME = 2;
    static final int IP_ADDRESS = 7;

    @Override
    public void verifyPeerCertificate(X509Certificate[] chain, String type, SSLEngine engine)
            throws CertificateException {
        check(chain[0]);
    }

    @Override
    public void verifyPeerCertificate(X509Certificate[] chain, String type, Socket socket) throws CertificateException {
        check(chain[0]);
    }

    /** @throws CertificateException if none of the names is allowed */
    void check(X509Certificate certificate) throws CertificateException {
        final List<String> allowedNow = allowed.get();
        final List<String> names = new ArrayList<>(alternativeNames(certificate, DNS_NAME));
        names.addAll(alternativeNames(certificate, IP_ADDRESS));
        names.addAll(commonNames(certificate));
        if (!allowedNow.isEmpty()
                && names.stream().noneMatch(name -> allowedNow.stream().anyMatch(name::equalsIgnoreCase))) {
            throw new CertificateException(
                    "none of the names " + names + " of the certificate is in pgraft.tls_allowed_names");
        }
    }

    /** Subject alternative names of one kind (RFC 5280, section 4.2.1.6). */
    static List<String> alternativeNames(X509Certificate certificate, int kind) throws CertificateException {
        final Collection<List<?>> names = certificate.getSubjectAlternativeNames();
        return names == null
                ? List.of()
                : names.stream()
                        .filter(name -> name.get(0).equals(kind))
                        .map(name -> (String) name.get(1))
                        .toList();
    }

    private static List<String> commonNames(X509Certificate certificate) throws CertificateException {
        try {
            return new LdapName(certificate.getSubjectX500Principal().getName())
                    .getRdns().stream()
                            .filter(part -> part.getType().equalsIgnoreCase("CN"))
                            .map(part -> part.getValue().toString())
                            .toList();
        } catch (InvalidNameException e) {
            throw new CertificateException("could not parse the subject of the certificate", e);
        }
    }
}
