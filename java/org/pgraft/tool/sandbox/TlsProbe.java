package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedKeyManager;
import org.pgraft.credentials.CertifiedKey;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Sandbox.Node;

/**
 * Connects to the peer port of a node with the node's own certificate, to see which files it has loaded. It is a key
 * manager, because only that receives the names of the authorities that a server accepts.
 */
final class TlsProbe extends X509ExtendedKeyManager {
    private static final String ALIAS = "node";

    private final Node node;
    private final X509Certificate certificate;
    private final PrivateKey key;
    private final TrustManagerFactory trust;
    private final Set<Principal> authorities = new HashSet<>();
    private Set<Principal> accepted = Set.of();

    TlsProbe(Node node) throws IOException {
        final Path data = node.server().data();
        this.node = node;
        certificate = CertifiedKey.parse(Files.readString(data.resolve(NodeCertificates.CERTIFICATE)));
        try (InputStream file = Files.newInputStream(data.resolve(NodeCertificates.AUTHORITIES))) {
            final String encoded =
                    Files.readString(data.resolve(NodeCertificates.KEY)).replaceAll("-----.*-----", "");
            key = KeyFactory.getInstance("EC")
                    .generatePrivate(
                            new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(encoded)));
            final KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (Certificate authority : CertificateFactory.getInstance("X.509").generateCertificates(file)) {
                final Principal name = ((X509Certificate) authority).getSubjectX500Principal();
                authorities.add(name);
                store.setCertificateEntry(name.getName(), authority);
            }
            trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(store);
        } catch (GeneralSecurityException e) {
            throw new IOException("invalid certificates in " + data + ": " + e.getMessage(), e);
        }
    }

    /** Whether the node presents the certificate in its directory, and accepts exactly the authorities there. */
    boolean usesItsFiles() {
        try {
            // A new context cannot resume an earlier session.
            final SSLContext context = SSLContext.getInstance("TLS");
            context.init(new KeyManager[] {this}, trust.getTrustManagers(), null);
            try (SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket(Nodes.HOST, node.peerPort())) {
                final SSLParameters parameters = socket.getSSLParameters();
                parameters.setApplicationProtocols(new String[] {"h2"});
                socket.setSSLParameters(parameters);
                socket.setSoTimeout(5000);
                socket.startHandshake();
                return socket.getSession().getPeerCertificates()[0].equals(certificate) && accepted.equals(authorities);
            }
        } catch (IOException | GeneralSecurityException e) {
            throw ToolException.unknown("could not check the certificates of " + node.name(), Nodes.seeLog(node))
                    .withDetail(e.getMessage());
        }
    }

    @Override
    public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
        accepted = issuers == null ? Set.of() : Set.copyOf(List.of(issuers));
        return ALIAS;
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
        return new X509Certificate[] {certificate};
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
        return key;
    }

    @Override
    public String[] getClientAliases(String type, Principal[] issuers) {
        return new String[] {ALIAS};
    }

    @Override
    public String[] getServerAliases(String type, Principal[] issuers) {
        return null;
    }

    @Override
    public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
        return null;
    }
}
