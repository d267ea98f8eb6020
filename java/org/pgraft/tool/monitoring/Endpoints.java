package org.pgraft.tool.monitoring;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.config.ClusterConfig;
import org.pgraft.tool.sql.Session;

/**
 * What a client of the metrics needs.
 *
 * @param port that of the cluster; 0 if monitoring is off
 * @param authority the root certificates, in PEM format
 * @param token the password of the pages
 */
record Endpoints(
        List<MemberStatus> members, int port, CredentialsDirectory credentials, String authority, String token) {
    static final String SETTING = "pgraft.monitoring_port";

    private static final int TIMEOUT_MILLIS = 5000;

    /** @throws ToolException unless pgraft manages the credentials of this cluster */
    static Endpoints read(Session session) {
        if (!session.isSuperuser()) {
            throw ToolException.failed("this command needs a superuser", "Run it as root on a member.");
        }
        final String port = ClusterConfig.read(session).values().getOrDefault(SETTING, "0");
        final String directory = session.text("SHOW pgraft.credentials_dir");
        if (directory.isEmpty()) {
            throw ToolException.failed(
                    "this cluster does not have the credentials of pgraft init",
                    "Set pgraft.metrics_enabled on each member; see the guide \"Set up and operate by settings\".");
        }
        final CredentialsDirectory credentials = new CredentialsDirectory(Path.of(directory));
        return new Endpoints(
                Members.read(session).all(),
                Integer.decode(port),
                credentials,
                session.text("SELECT pg_read_file($1)", credentials.root()),
                session.text("SELECT pg_read_file($1)", credentials.statusToken())
                        .strip());
    }

    Endpoints at(int otherPort) {
        return new Endpoints(members, otherPort, credentials, authority, token);
    }

    String address(MemberStatus member) {
        return HostPort.format(member.host(), port);
    }

    /** Reads the metrics of a member, and returns why that fails; empty if it works. */
    Optional<String> failure(MemberStatus member) {
        try {
            final HttpsURLConnection request =
                    (HttpsURLConnection) URI.create("https://" + address(member) + "/metrics")
                            .toURL()
                            .openConnection(Proxy.NO_PROXY);
            request.setSSLSocketFactory(tls().getSocketFactory());
            request.setConnectTimeout(TIMEOUT_MILLIS);
            request.setReadTimeout(TIMEOUT_MILLIS);
            request.setRequestProperty("Authorization", "Bearer " + token);
            final int status = request.getResponseCode();
            request.disconnect();
            return status == HttpURLConnection.HTTP_OK ? Optional.empty() : Optional.of("HTTP status " + status);
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private SSLContext tls() throws IOException, GeneralSecurityException {
        final KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        for (Certificate root : CertificateFactory.getInstance("X.509")
                .generateCertificates(new ByteArrayInputStream(authority.getBytes(StandardCharsets.US_ASCII)))) {
            store.setCertificateEntry(Integer.toString(store.size()), root);
        }
        final TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        final SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }
}
