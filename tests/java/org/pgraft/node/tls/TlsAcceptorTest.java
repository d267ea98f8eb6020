package org.pgraft.node.tls;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import org.apache.ratis.thirdparty.io.netty.bootstrap.ServerBootstrap;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInitializer;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.Epoll;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollServerSocketChannel;
import org.apache.ratis.thirdparty.io.netty.channel.socket.nio.NioServerSocketChannel;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.peer.PeerChannels;
import org.pgraft.node.settings.TlsMode;

/** Rejected connections are logged with the reason. Clients that just close the connection are not. */
final class TlsAcceptorTest {
    private static final String HOST = "127.0.0.1";
    private static final int TIMEOUT_MILLIS = 20_000;
    private static final byte[] PLAINTEXT_CLOSE_NOTIFY = {21, 3, 3, 0, 2, 1, 0};
    private static final byte[] PLAINTEXT_PROTOCOL_VERSION = {21, 3, 3, 0, 2, 2, 70};

    @TempDir
    private Path root;

    private final EventLoopGroup threads = PeerChannels.eventLoop("tls-test");
    private final BlockingQueue<String> warnings = new LinkedBlockingQueue<>();
    private final BlockingQueue<Channel> closed = new LinkedBlockingQueue<>();
    private TestAuthority authority;
    private TestAuthority.Member other;
    private int port;

    @BeforeEach
    void listen() throws Exception {
        authority = new TestAuthority(root.resolve("ca"));
        other = authority.sign("n2", "IP:10.0.0.2");
        final Credentials credentials =
                Credentials.load(authority.settings(TlsMode.ON, authority.sign("n1", "IP:" + HOST)), HOST);
        final TlsAcceptor acceptor = new TlsAcceptor(credentials, warnings::add);
        final Channel listening = new ServerBootstrap()
                .group(threads)
                .channel(Epoll.isAvailable() ? EpollServerSocketChannel.class : NioServerSocketChannel.class)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel accepted) {
                        accepted.closeFuture().addListener(future -> closed.add(accepted));
                        acceptor.addTo(accepted);
                    }
                })
                .bind(new InetSocketAddress(InetAddress.getByName(HOST), 0))
                .sync()
                .channel();
        port = ((InetSocketAddress) listening.localAddress()).getPort();
    }

    @AfterEach
    void close() {
        threads.shutdownGracefully(0, TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    @Test
    void when_a_client_closes_the_connection_then_nothing_is_logged() throws Exception {
        try (Socket silent = connect()) {
            assertTrue(silent.isConnected());
        }
        awaitClosed();
        try (Socket duringHandshake = connect()) {
            duringHandshake.getOutputStream().write(clientHello());
            duringHandshake.getInputStream().read();
        }
        awaitClosed();
        try (Socket reset = connect()) {
            reset.getOutputStream().write(clientHello());
            reset.getInputStream().read();
            reset.setSoLinger(true, 0);
        }
        awaitClosed();
        final byte[] clientHello = clientHello();
        try (Socket truncated = connect()) {
            truncated.getOutputStream().write(clientHello, 0, clientHello.length / 2);
        }
        awaitClosed();
        assertEquals(List.of(), List.copyOf(warnings));
    }

    @Test
    void when_a_client_closes_the_session_before_its_keys_are_in_use_then_nothing_is_logged() throws Exception {
        try (Socket client = connect()) {
            client.getOutputStream().write(clientHello());
            client.getInputStream().read();
            client.getOutputStream().write(PLAINTEXT_CLOSE_NOTIFY);
            awaitClosed();
        }
        assertEquals(List.of(), List.copyOf(warnings));
    }

    @Test
    void when_a_client_closes_the_connection_after_the_handshake_then_nothing_is_logged() throws Exception {
        for (int i = 0; i < 5; i++) {
            connectAndClose("-tls1_3", other);
            connectAndClose("-tls1_2", other);
        }
        assertEquals(List.of(), List.copyOf(warnings));
    }

    @Test
    void when_the_client_has_no_certificate_then_it_is_logged() throws Exception {
        assertRejected("the client sent no certificate");
    }

    @Test
    void when_another_authority_signed_the_certificate_then_it_is_logged() throws Exception {
        final TestAuthority.Member foreign = new TestAuthority(root.resolve("elsewhere")).sign("n2", "IP:10.0.0.2");
        assertRejected(
                "the client's certificate is not signed by an authority in pgraft.tls_ca_file; "
                        + TlsAlerts.OTHER_AUTHORITY,
                foreign);
    }

    @Test
    void when_the_certificate_has_expired_then_it_is_logged() throws Exception {
        final Process client = client(options(authority.signExpired("old")));
        assertTrue(warning().contains("NotAfter: "));
        client.destroy();
    }

    @Test
    void when_the_client_does_not_use_tls_then_it_is_logged_without_the_data() throws Exception {
        try (Socket plaintext = connect()) {
            plaintext.getOutputStream().write("GET / HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            assertWarning("the client does not use TLS");
        }
    }

    @Test
    void when_the_client_does_not_trust_this_node_then_it_is_logged() throws Exception {
        try (SSLSocket client =
                (SSLSocket) SSLContext.getDefault().getSocketFactory().createSocket(HOST, port)) {
            assertThrows(SSLException.class, client::startHandshake);
        }
        assertWarning(
                "the client rejected the certificate of this node (certificate_unknown); " + TlsAlerts.OTHER_AUTHORITY);
    }

    @Test
    void when_the_client_aborts_the_handshake_for_another_reason_then_the_certificate_is_not_blamed() throws Exception {
        try (Socket client = connect()) {
            client.getOutputStream().write(PLAINTEXT_PROTOCOL_VERSION);
            assertWarning("the client aborted the TLS handshake (protocol_version)");
        }
    }

    private void assertWarning(String reason) throws InterruptedException {
        final String warning = warning();
        assertTrue(warning.startsWith("rejected a connection to the peer port from /" + HOST + ":"), warning);
        assertTrue(warning.endsWith(": " + reason), warning);
    }

    private String warning() throws InterruptedException {
        return String.valueOf(warnings.poll(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS));
    }

    private void awaitClosed() throws InterruptedException {
        assertTrue(closed.poll(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS) != null, "the connection is still open");
    }

    private Socket connect() throws IOException {
        final Socket socket = new Socket(HOST, port);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        return socket;
    }

    private static byte[] clientHello() throws Exception {
        final SSLEngine client = SSLContext.getDefault().createSSLEngine();
        client.setUseClientMode(true);
        final ByteBuffer hello = ByteBuffer.allocate(client.getSession().getPacketBufferSize());
        client.wrap(ByteBuffer.allocate(0), hello);
        final byte[] bytes = new byte[hello.flip().remaining()];
        hello.get(bytes);
        return bytes;
    }

    private void connectAndClose(String version, TestAuthority.Member as) throws Exception {
        final List<String> options = options(as);
        options.add(version);
        final Process client = client(options);
        client.getOutputStream().close();
        client.getInputStream().readAllBytes();
        client.waitFor();
        awaitClosed();
    }

    /** The client keeps the connection open. */
    private void assertRejected(String reason, TestAuthority.Member... as) throws Exception {
        final Process client = client(as.length == 0 ? List.of() : options(as[0]));
        assertWarning(reason);
        client.destroy();
    }

    private static List<String> options(TestAuthority.Member as) {
        return new ArrayList<>(
                List.of("-cert", as.certificate().toString(), "-key", as.key().toString()));
    }

    private Process client(List<String> options) throws IOException {
        final List<String> command = new ArrayList<>(List.of("openssl", "s_client", "-connect", HOST + ":" + port));
        command.addAll(options);
        return new ProcessBuilder(command).redirectErrorStream(true).start();
    }
}
