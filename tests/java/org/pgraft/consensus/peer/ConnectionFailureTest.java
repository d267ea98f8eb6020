package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.harness.Await;
import org.pgraft.harness.Ports;
import org.pgraft.node.settings.TlsMode;
import org.pgraft.node.settings.TlsSettings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.HttpsCertificate;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.node.tls.TlsAlerts;

/** Explanations of failed connections. The failures are real where a test can produce them. */
@Tag("slow")
final class ConnectionFailureTest {
    private static final String HOST = "127.0.0.1";
    private static final long TIMEOUT_SECONDS = 2;

    @TempDir
    private Path root;

    private final List<AutoCloseable> open = new ArrayList<>();
    private TestAuthority authority;
    private TestAuthority otherAuthority;
    private Credentials leader;

    @BeforeEach
    void createCertificates() throws Exception {
        authority = new TestAuthority(root.resolve("ca"));
        otherAuthority = new TestAuthority(root.resolve("other"));
        leader = credentials(authority, authority.sign("n1", "IP:" + HOST));
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable closeable : open) {
            closeable.close();
        }
    }

    @Test
    void when_no_server_listens_then_the_hint_names_the_command_that_shows_the_reason() throws Exception {
        assertFailure(
                "pgraft does not listen there (connection refused)", "pgraft doctor", connect(Ports.take(), leader));
    }

    @Test
    void when_a_connection_fails_then_it_is_a_refusal_only_if_no_server_listens() throws Exception {
        assertTrue(connect(Ports.take(), leader).isRefusal());
        assertFalse(unavailable("Connection reset").isRefusal());
        assertFalse(unavailable("connection timed out after 1000 ms: /10.0.0.9:7001")
                .isRefusal());
        assertFalse(unavailable("Received fatal alert: handshake_failure").isRefusal());
    }

    @Test
    void when_the_server_does_not_respond_then_the_hint_names_firewalls() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getByName(HOST))) {
            assertFailure("the connection timed out", "firewall", call(silent.getLocalPort(), clients(leader)));
        }
    }

    @Test
    void when_only_one_side_uses_tls_then_the_hint_names_the_setting() throws Exception {
        assertFailure(
                "the server does not use TLS", "Set pgraft.tls_enabled", connect(listen(TestAuthority.none()), leader));
        assertFailure(
                "the server closed the connection",
                "pgraft.tls_enabled",
                connect(listen(leader), TestAuthority.none()));
    }

    @Test
    void when_another_program_listens_then_the_reason_says_that_it_closed_the_connection() throws Exception {
        try (ServerSocket listening = new ServerSocket(0, 50, InetAddress.getByName(HOST))) {
            closeConnectionsOf(listening);
            for (Credentials credentials : List.of(leader, TestAuthority.none())) {
                assertFailure(
                        "the server closed the connection",
                        "pgraft.tls_enabled",
                        connect(listening.getLocalPort(), credentials));
            }
        }
    }

    @Test
    void when_another_program_with_tls_listens_then_the_certificates_are_not_blamed() throws Exception {
        final TestAuthority.Member web = authority.sign("web", "IP:" + HOST);
        final SSLContext context = new HttpsCertificate(web.certificate(), web.key()).context();
        try (SSLServerSocket listening = (SSLServerSocket)
                context.getServerSocketFactory().createServerSocket(0, 50, InetAddress.getByName(HOST))) {
            final SSLParameters parameters = listening.getSSLParameters();
            parameters.setApplicationProtocols(new String[] {"http/1.1"});
            listening.setSSLParameters(parameters);
            closeConnectionsOf(listening);
            assertFailure(
                    "the server aborted the TLS handshake (no_application_protocol)",
                    "pgraft.tls_enabled",
                    connect(listening.getLocalPort(), leader));
        }
    }

    @Test
    void when_one_side_does_not_trust_the_other_then_the_reason_says_which() throws Exception {
        final Credentials foreign = credentials(otherAuthority, otherAuthority.sign("n2", "IP:" + HOST));
        assertFailure(
                "the certificate of the server is not signed by an authority in pgraft.tls_ca_file; "
                        + TlsAlerts.OTHER_AUTHORITY,
                TlsAlerts.OTHER_AUTHORITY_HINT,
                connect(listen(foreign), leader));

        final Path both = root.resolve("both.crt");
        Files.writeString(
                both, Files.readString(authority.certificate()) + Files.readString(otherAuthority.certificate()));
        final TestAuthority.Member n3 = otherAuthority.sign("n3", "IP:" + HOST);
        final Credentials trusting =
                Credentials.load(new TlsSettings(TlsMode.ON, n3.certificate(), n3.key(), both, List.of()), HOST);
        assertFailure(
                "the server rejected the certificate that it received (certificate_unknown); "
                        + TlsAlerts.OTHER_AUTHORITY,
                TlsAlerts.OTHER_AUTHORITY_HINT,
                connect(listen(leader), trusting));
    }

    @Test
    void when_the_certificate_is_for_another_address_then_the_hint_names_the_alternative_names() throws Exception {
        final TestAuthority.Member other = authority.sign("n4", "IP:10.0.0.4");
        assertFailure(
                "the certificate of the server is not valid for the address",
                "subject alternative names",
                connect(listen(Credentials.load(authority.settings(TlsMode.ON, other), "10.0.0.4")), leader));
    }

    @ParameterizedTest
    @ValueSource(strings = {"certificate_expired", "bad_certificate", "unsupported_certificate", "access_denied"})
    void when_an_alert_rejects_the_certificate_then_the_hint_names_the_authorities(String alert) {
        assertFailure(
                "the server rejected the certificate that it received (" + alert + ")",
                "pgraft.tls_ca_file",
                unavailable("Received fatal alert: " + alert));
    }

    @ParameterizedTest
    @ValueSource(strings = {"handshake_failure", "protocol_version", "internal_error"})
    void when_another_alert_ends_the_handshake_then_the_hint_names_the_tls_mode(String alert) {
        assertFailure(
                "the server aborted the TLS handshake (" + alert + ")",
                "pgraft.tls_enabled",
                unavailable("Received fatal alert: " + alert));
    }

    /** Texts of failures that this test cannot produce. */
    @Test
    void when_netty_reports_a_network_problem_then_it_is_explained() {
        assertFailure(
                "there is no route to the address",
                "firewall",
                unavailable("AbstractChannel$AnnotatedNoRouteToHostException: null: /255.255.255.255:7001"));
        assertFailure(
                "the connection timed out",
                "firewall",
                unavailable("connection timed out after 1000 ms: /10.0.0.9:7001"));
        assertFailure(
                "the host name \"nowhere.invalid\" cannot be resolved",
                "all members can resolve",
                unavailable("java.net.UnknownHostException: nowhere.invalid"));
        assertFailure(
                "the certificate of the server is not valid now (NotAfter: Fri Nov 27 10:00:00 UTC 2026)",
                "clocks",
                unavailable("PKIX path validation failed: java.security.cert.CertPathValidatorException: validity check"
                        + " failed\n"
                        + "Caused by: java.security.cert.CertificateExpiredException: NotAfter: Fri Nov 27"
                        + " 10:00:00 UTC 2026\n"
                        + "\tat"));
    }

    @Test
    void when_the_cause_is_unknown_then_the_reason_is_the_first_line_of_the_message() {
        assertEquals(
                "the connection failed: strange",
                unavailable("strange\n\tat somewhere").reason());
        assertEquals(
                "the connection failed: IllegalStateException",
                ConnectionFailure.of(new IllegalStateException()).reason());
    }

    private static ConnectionFailure unavailable(String description) {
        return ConnectionFailure.of(new IOException(description));
    }

    private static void assertFailure(String reason, String hint, ConnectionFailure failure) {
        assertEquals(reason, failure.reason());
        assertTrue(failure.hint().contains(hint), failure::hint);
    }

    /** Reads a byte from each connection and closes it, on a separate thread. */
    private static void closeConnectionsOf(ServerSocket listening) {
        final Thread thread = new Thread(() -> {
            try {
                while (true) {
                    try (Socket accepted = listening.accept()) {
                        accepted.getInputStream().read();
                    } catch (SSLException e) {
                        // The client receives an alert.
                    }
                }
            } catch (IOException e) {
                // The test has closed the socket.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private static Credentials credentials(TestAuthority by, TestAuthority.Member member) throws Exception {
        return Credentials.load(by.settings(TlsMode.ON, member), HOST);
    }

    /** On a busy machine, the first attempt to connect can take longer than the timeout of the call. */
    private ConnectionFailure connect(int port, Credentials credentials) {
        final PeerClients clients = clients(credentials);
        final InetSocketAddress address = InetSocketAddress.createUnresolved(HOST, port);
        assertThrows(ExecutionException.class, clients.call(address, new byte[0], Await.DEADLINE.toNanos())::get);
        return call(port, clients);
    }

    private PeerClients clients(Credentials credentials) {
        final PeerClients clients = new PeerClients(credentials.clientContext());
        open.add(clients);
        return clients;
    }

    private static ConnectionFailure call(int port, PeerClients clients) {
        final byte[] message =
                new PeerMessage(PeerMessage.Kind.MEMBERS, RaftGroup.idOf("test"), 2, ByteBuffer.allocate(0)).encode();
        final CompletableFuture<byte[]> answer = clients.callWhenReachable(
                InetSocketAddress.createUnresolved(HOST, port), message, TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS));
        return ConnectionFailure.of(
                assertThrows(ExecutionException.class, answer::get).getCause());
    }

    private int listen(Credentials credentials) throws IOException {
        final TestPort server = TestPort.open(Ports.take(), credentials, TestPort.ECHO);
        open.add(server);
        return server.number();
    }
}
