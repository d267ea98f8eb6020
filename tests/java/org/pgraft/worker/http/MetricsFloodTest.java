package org.pgraft.worker.http;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.prometheus.client.Collector;
import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.net.SocketFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.runtime.Latencies;
import org.pgraft.node.tls.HttpsCertificate;
import org.pgraft.node.tls.TestAuthority;

/** A flood of the metrics port neither uses up the file descriptors of the worker, nor delays health checks. */
class MetricsFloodTest {
    private static final int LIMIT = 20;
    private static final int FLOOD = 10 * LIMIT;
    private static final int TIMEOUT_MILLIS = 20_000;
    private static final String REQUEST = "GET /health HTTP/1.0\r\n\r\n";
    private static final String OK = "HTTP/1.1 200";

    /** The header of a TLS record, without its content. */
    private static final String INCOMPLETE_HANDSHAKE = "\026\003\001\001\000";

    private final List<AutoCloseable> opened = new ArrayList<>();
    private int port;

    @TempDir
    private Path root;

    private void start(Optional<SSLContext> tls) throws IOException {
        final Collector nothing = new Collector() {
            @Override
            public List<MetricFamilySamples> collect() {
                return List.of();
            }
        };
        final MetricsServer server = new MetricsServer(
                new MetricsServer.Access(new InetSocketAddress("127.0.0.1", 0), tls, () -> "secret", LIMIT),
                nothing,
                () -> new Health(1, true, true, 1, true, 7, true, Optional.empty()),
                () -> "{}",
                new Latencies());
        opened.add(server);
        port = server.port();
    }

    @AfterEach
    void closeAll() throws Exception {
        for (AutoCloseable each : opened) {
            each.close();
        }
    }

    private Socket connect(SocketFactory factory, String from) throws IOException {
        final Socket socket = factory.createSocket();
        opened.add(socket);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.bind(new InetSocketAddress(from, 0));
        socket.connect(new InetSocketAddress("127.0.0.1", port), TIMEOUT_MILLIS);
        return socket;
    }

    private Socket connect() throws IOException {
        return connect(SocketFactory.getDefault(), "127.0.0.1");
    }

    /** Opens many connections from another host. Each sends only this text. */
    private void flood(String start) throws IOException {
        for (int i = 0; i < FLOOD; i++) {
            connect(SocketFactory.getDefault(), "127.0.0.2")
                    .getOutputStream()
                    .write(start.getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Sends a request, and returns the start of the response. */
    private static String ask(Socket socket, String request) throws IOException {
        socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
        return new String(socket.getInputStream().readNBytes(OK.length()), StandardCharsets.UTF_8);
    }

    private static int descriptors() {
        return new File("/proc/self/fd").list().length;
    }

    @Test
    void when_connections_are_idle_then_the_server_keeps_only_few_of_them() throws Exception {
        start(Optional.empty());
        final int before = descriptors();
        flood("");
        assertEquals(OK, ask(connect(), REQUEST));
        // The clients are in this process, too.
        final int kept = descriptors() - before - FLOOD;
        assertTrue(kept < FLOOD / 2, kept + " connections are open");
    }

    @Test
    void when_requests_are_incomplete_then_health_checks_of_other_hosts_are_answered() throws Exception {
        start(Optional.empty());
        final Socket earlier = connect();
        flood("GET /health HTTP/1.1\r\nHost: ");
        assertEquals(OK, ask(connect(), REQUEST));
        assertEquals(OK, ask(earlier, REQUEST), "the oldest connection is not one of the flood");
    }

    @Test
    void when_handshakes_are_incomplete_then_health_checks_with_tls_are_answered() throws Exception {
        final TestAuthority authority = new TestAuthority(root.resolve("ca"));
        final TestAuthority.Member member = authority.sign("m", "IP:127.0.0.1");
        start(Optional.of(new HttpsCertificate(member.certificate(), member.key()).context()));
        flood(INCOMPLETE_HANDSHAKE);
        assertEquals(OK, ask(connect(authority.trusting().getSocketFactory(), "127.0.0.1"), REQUEST));
    }

    @Test
    void when_a_request_is_malformed_or_too_long_then_it_is_refused() throws Exception {
        start(Optional.empty());
        assertEquals("HTTP/1.1 400", ask(connect(), "GET /%zz HTTP/1.0\r\n\r\n"));
        assertEquals("HTTP/1.1 400", ask(connect(), "GET /health HTTP/1.0\r\nName: " + "x".repeat(9000)));
    }

    @Test
    void when_a_client_ends_its_output_then_it_receives_the_page_or_is_disconnected() throws Exception {
        start(Optional.empty());
        final Socket reader = connect();
        reader.getOutputStream()
                .write("GET /metrics HTTP/1.0\r\nAuthorization: Bearer secret\r\n\r\n"
                        .getBytes(StandardCharsets.UTF_8));
        reader.shutdownOutput();
        assertTrue(new String(reader.getInputStream().readAllBytes(), StandardCharsets.UTF_8).contains("jvm_threads"));
        final Socket silent = connect();
        silent.shutdownOutput();
        assertEquals(-1, silent.getInputStream().read());
    }
}
