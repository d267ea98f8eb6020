package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.thirdparty.io.grpc.util.CertificateUtils;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContextBuilder;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.harness.Ports;
import org.pgraft.node.settings.TlsMode;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.TestAuthority;

/** Which clients the peer port accepts, depending on their certificates. */
@Tag("slow")
final class PeerTlsTest {
    private static final UUID CLUSTER = RaftGroup.idOf("tls");
    private static final long TIMEOUT_MILLIS = 20_000;
    private static final byte[] ANSWER = {42};
    private static final byte[] MESSAGE =
            new PeerMessage(PeerMessage.Kind.MEMBERS, CLUSTER, 2, ByteBuffer.allocate(0)).encode();

    @TempDir
    private Path root;

    private final List<AutoCloseable> open = new ArrayList<>();
    private final AtomicInteger served = new AtomicInteger();
    private TestAuthority authority;
    private TestAuthority.Member member;
    private TestAuthority.Member other;

    @BeforeEach
    void makeCertificates() throws IOException {
        authority = new TestAuthority(root.resolve("ca"));
        member = authority.sign("n1", "IP:127.0.0.1");
        other = authority.sign("n2", "IP:10.0.0.2");
    }

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable closeable : open) {
            closeable.close();
        }
    }

    @Test
    void when_both_certificates_are_valid_then_the_connection_succeeds() throws Exception {
        final int port = listen(credentials(TlsMode.ON, member));
        assertArrayEquals(ANSWER, ask(port, credentials(TlsMode.ON, other)));
    }

    @Test
    void when_a_client_has_no_certificate_then_it_is_rejected() throws Exception {
        final int port = listen(credentials(TlsMode.ON, member));
        refused(port, TestAuthority.none());
        assertInvalidClientsRejected(port);
    }

    @Test
    void when_the_servers_certificate_is_for_another_address_then_the_client_disconnects() throws Exception {
        final int port = listen(credentials(TlsMode.ON, other));
        refused(port, credentials(TlsMode.ON, member));
        assertEquals(0, served.get());
    }

    @Test
    void when_a_node_connects_to_itself_then_its_certificate_may_omit_the_listen_address() throws Exception {
        final int port = listen(credentials(TlsMode.ON, other));
        assertTrue(isServed(port, member, authority), "a client that does not check the address");
    }

    @Test
    void when_allowed_names_are_set_then_other_names_are_rejected() throws Exception {
        final int port = listen(Credentials.load(
                authority.settings(TlsMode.ON, member, "127.0.0.1", "10.0.0.2", "n9.example"), "127.0.0.1"));
        assertArrayEquals(ANSWER, ask(port, credentials(TlsMode.ON, other)));
        assertArrayEquals(ANSWER, ask(port, credentials(TlsMode.ON, authority.sign("n9", "DNS:N9.example"))));
        refused(port, credentials(TlsMode.ON, authority.sign("n3", "IP:10.0.0.3")));
        final int byCommonName =
                listen(Credentials.load(authority.settings(TlsMode.ON, member, "n1", "n2"), "127.0.0.1"));
        assertArrayEquals(ANSWER, ask(byCommonName, credentials(TlsMode.ON, other)));
    }

    @Test
    void when_the_cluster_migrates_to_tls_then_plain_and_encrypted_connections_are_accepted() throws Exception {
        for (TlsMode mode : List.of(TlsMode.ACCEPT, TlsMode.PREFER)) {
            final int port = listen(credentials(mode, member));
            assertArrayEquals(ANSWER, ask(port, TestAuthority.none()), "plain, by " + mode);
            assertArrayEquals(ANSWER, ask(port, credentials(TlsMode.ON, other)), "encrypted, by " + mode);
        }
    }

    @Test
    void when_the_cluster_migrates_to_tls_then_invalid_certificates_are_rejected() throws Exception {
        for (TlsMode mode : List.of(TlsMode.ACCEPT, TlsMode.PREFER)) {
            assertInvalidClientsRejected(listen(credentials(mode, member)));
        }
    }

    @Test
    void when_the_server_reloads_another_authority_then_connections_of_the_old_one_end() throws Exception {
        final Credentials listening = credentials(TlsMode.ON, member);
        final int port = listen(listening);
        final PeerClients standing = clients(credentials(TlsMode.ON, other));
        assertArrayEquals(ANSWER, ask(standing, port));

        // A new connection would fail, because this certificate is for another address.
        listening.reload(authority.settings(TlsMode.ON, other), "10.0.0.2");
        assertArrayEquals(ANSWER, ask(standing, port), "a new certificate ends no connection");

        // The client trusts both authorities, so only the server can reject the connection.
        final TestAuthority next = new TestAuthority(root.resolve("next"));
        final TestAuthority.Member renewed = next.sign("n2", "IP:127.0.0.1");
        listening.reload(next.settings(TlsMode.ON, next.sign("n1", "IP:127.0.0.1")), "127.0.0.1");
        TestEngine.await(
                "the end of the connection",
                () -> !standing.connected(new InetSocketAddress(InetAddress.getLoopbackAddress(), port)));
        assertFalse(isServed(port, other, authority, next), "the old certificate");
        assertTrue(isServed(port, renewed, authority, next), "the new certificate");
    }

    @Test
    void when_the_client_reloads_another_authority_then_it_closes_connections_to_the_old_one() throws Exception {
        final Credentials dialing = credentials(TlsMode.ON, other);
        final int port = listen(credentials(TlsMode.ON, member));
        final PeerClients standing = clients(dialing);
        assertArrayEquals(ANSWER, ask(standing, port));

        final TestAuthority next = new TestAuthority(root.resolve("next"));
        dialing.reload(next.settings(TlsMode.ON, next.sign("n2", "IP:127.0.0.1")), "127.0.0.1");
        TestEngine.await(
                "the end of the connection",
                () -> !standing.connected(new InetSocketAddress(InetAddress.getLoopbackAddress(), port)));
    }

    @Test
    void when_the_clients_certificate_is_reloaded_then_its_next_connection_uses_it() throws Exception {
        final TestAuthority next = new TestAuthority(root.resolve("next"));
        final Credentials dialing = credentials(TlsMode.ON, other);
        final int before = listen(credentials(TlsMode.ON, member));
        final int after =
                listen(Credentials.load(next.settings(TlsMode.ON, next.sign("n1", "IP:127.0.0.1")), "127.0.0.1"));
        assertArrayEquals(ANSWER, ask(before, dialing));
        refused(after, dialing);
        dialing.reload(next.settings(TlsMode.ON, next.sign("n2", "IP:127.0.0.1")), "127.0.0.1");
        assertArrayEquals(ANSWER, ask(after, dialing));
        TimeUnit.SECONDS.sleep(2);
        refused(before, dialing);
    }

    @Test
    void when_a_client_supports_only_an_old_tls_version_then_the_handshake_fails() throws Exception {
        final int port = listen(credentials(TlsMode.ON, member));
        assertFalse(handshake(port, "-tls1_1").contains("New, TLS"));
        assertTrue(handshake(port, "-tls1_2").contains("New, TLSv1.2"));
        assertTrue(handshake(port, "-tls1_3").contains("New, TLSv1.3"));
    }

    @Test
    void when_a_client_prefers_aes_then_the_member_still_selects_the_faster_chacha20() throws Exception {
        final int port = listen(credentials(TlsMode.ON, member));
        assertTrue(handshake(port, "-tls1_3").contains("Cipher is TLS_CHACHA20_POLY1305_SHA256"));
    }

    /**
     * Clients without a valid certificate of a member are rejected. They trust the server, so only the server can
     * reject them.
     */
    private void assertInvalidClientsRejected(int port) throws Exception {
        final TestAuthority elsewhere = new TestAuthority(root.resolve("elsewhere" + port));
        assertFalse(isServed(port, null, authority), "no certificate");
        assertFalse(
                isServed(port, elsewhere.sign("n2", "IP:10.0.0.2"), authority), "a certificate of another authority");
        assertFalse(isServed(port, authority.signExpired("old"), authority), "an expired certificate");
        assertEquals(0, served.get());
        assertTrue(isServed(port, other, authority), "a member's certificate");
        served.set(0);
    }

    /** Whether the server responds to a client with any certificate that trusts the given authorities. */
    private boolean isServed(int port, TestAuthority.Member shown, TestAuthority... believed) throws Exception {
        final X509Certificate[] trusted = new X509Certificate[believed.length];
        for (int i = 0; i < believed.length; i++) {
            try (InputStream in = Files.newInputStream(believed[i].certificate())) {
                trusted[i] = CertificateUtils.getX509Certificates(in)[0];
            }
        }
        final SslContextBuilder tls = SslContextBuilder.forClient().trustManager(trusted);
        if (shown != null) {
            tls.keyManager(shown.certificate().toFile(), shown.key().toFile());
        }
        tls.sslProvider(SslProvider.JDK).endpointIdentificationAlgorithm(null);
        try (PeerClients clients = new PeerClients(Optional.of(tls.build()))) {
            ask(clients, port);
            return true;
        } catch (ExecutionException e) {
            assertFalse(e.getCause() instanceof TimeoutException, e::toString);
            return false;
        }
    }

    private String handshake(int port, String version) throws Exception {
        final Process client = new ProcessBuilder(
                        "openssl",
                        "s_client",
                        version,
                        "-cipher",
                        "DEFAULT:@SECLEVEL=0",
                        "-connect",
                        "127.0.0.1:" + port,
                        "-cert",
                        other.certificate().toString(),
                        "-key",
                        other.key().toString(),
                        "-alpn",
                        "h2")
                .redirectErrorStream(true)
                .start();
        client.getOutputStream().close();
        final String output = new String(client.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        client.waitFor();
        return output;
    }

    private Credentials credentials(TlsMode mode, TestAuthority.Member shown) throws Exception {
        return Credentials.load(authority.settings(mode, shown), shown.host());
    }

    private int listen(Credentials credentials) throws IOException {
        final TestPort server = TestPort.open(Ports.take(), credentials, (request, timeout) -> {
            served.incrementAndGet();
            return CompletableFuture.completedFuture(ANSWER);
        });
        open.add(server);
        return server.number();
    }

    private PeerClients clients(Credentials credentials) {
        final PeerClients clients = new PeerClients(credentials.clientContext());
        open.add(clients);
        return clients;
    }

    private byte[] ask(int port, Credentials credentials) throws Exception {
        return ask(clients(credentials), port);
    }

    private static byte[] ask(PeerClients clients, int port) throws Exception {
        return clients.call(
                        new InetSocketAddress("127.0.0.1", port),
                        MESSAGE,
                        TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS))
                .get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    private void refused(int port, Credentials credentials) {
        assertThrows(ExecutionException.class, () -> ask(port, credentials));
    }
}
