package org.pgraft.worker.http;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.prometheus.client.Collector;
import io.prometheus.client.GaugeMetricFamily;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.health.status.ServerHealth.Use;
import org.pgraft.node.runtime.Latencies;
import org.pgraft.node.tls.HttpsCertificate;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.shared.health.ServerState;

/** The metrics page, the health check pages and the status page. */
class MetricsServerTest {
    private final Latencies latencies = new Latencies();
    private volatile double term = 7;
    private volatile Health health = new Health(1, true, true, 1, true, 7, true, Optional.empty());
    private volatile String status = "{}";

    @TempDir
    private Path root;

    private final Collector engine = new Collector() {
        @Override
        public List<MetricFamilySamples> collect() {
            return List.of(new GaugeMetricFamily("pgraft_term", "Current Raft term.", term));
        }
    };

    /** Plain text, without a token. */
    private static MetricsServer.Access open(InetSocketAddress address) {
        return new MetricsServer.Access(address, Optional.empty(), () -> "", 128);
    }

    private MetricsServer server(MetricsServer.Access access) throws IOException {
        return new MetricsServer(access, engine, () -> health, () -> status, latencies);
    }

    private static String page(int port) throws Exception {
        final HttpResponse<String> response = HttpClient.newHttpClient()
                .send(
                        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/metrics"))
                                .build(),
                        HttpResponse.BodyHandlers.ofString());
        assertEquals(200, response.statusCode());
        return response.body();
    }

    @Test
    void when_the_page_is_read_then_it_contains_the_documented_metrics_with_current_values() throws Exception {
        try (MetricsServer server = server(open(new InetSocketAddress("127.0.0.1", 0)))) {
            final String first = page(server.port());
            assertTrue(first.contains("\npgraft_term 7.0\n"), first);
            assertTrue(first.contains("jvm_memory_pool_bytes_used"), "no JVM metrics");

            term = 8;
            assertTrue(page(server.port()).contains("\npgraft_term 8.0\n"));
        }
    }

    @Test
    void when_a_duration_is_recorded_then_its_histogram_contains_it() throws Exception {
        try (MetricsServer server = server(open(new InetSocketAddress("127.0.0.1", 0)))) {
            latencies.committed(3_000_000);
            latencies.applied(20_000);
            final String page = page(server.port());
            assertTrue(page.contains("pgraft_log_commit_seconds_bucket{le=\"0.0025\",} 0.0\n"), page);
            assertTrue(page.contains("pgraft_log_commit_seconds_bucket{le=\"0.005\",} 1.0\n"), page);
            assertTrue(page.contains("pgraft_log_apply_seconds_count 1.0\n"), page);
        }
    }

    @Test
    void when_the_port_is_in_use_then_the_server_fails_to_start() throws IOException {
        try (ServerSocket taken = new ServerSocket(0)) {
            assertThrows(
                    IOException.class,
                    () -> server(open(new InetSocketAddress(taken.getInetAddress(), taken.getLocalPort()))));
        }
    }

    @Test
    void when_a_health_page_is_read_then_its_status_shows_the_current_state() throws Exception {
        try (MetricsServer server = server(open(new InetSocketAddress("127.0.0.1", 0)))) {
            health = new Health(1, true, true, 1, true, 7, true, Optional.empty());
            assertEquals(List.of(200, 200, 200, 200, 503), statuses(server, "GET"), "the leader");
            health = new Health(1, true, true, 2, false, 7, true, Optional.empty());
            assertEquals(List.of(200, 200, 200, 503, 200), statuses(server, "HEAD"), "a follower");
            health = new Health(1, true, true, 1, false, 7, true, Optional.empty());
            assertEquals(
                    List.of(200, 200, 200, 503, 200), statuses(server, "GET"), "an elected leader without a lease");
            health = new Health(1, true, true, 0, false, 7, true, Optional.empty());
            assertEquals(List.of(200, 200, 503, 503, 503), statuses(server, "OPTIONS"), "no leader");
            health = new Health(1, true, false, 2, false, 7, true, Optional.empty());
            assertEquals(List.of(200, 200, 503, 503, 503), statuses(server, "GET"), "the store is not open");
            health = new Health(1, false, false, 0, false, 0, true, Optional.empty());
            assertEquals(List.of(200, 503, 503, 503, 503), statuses(server, "GET"), "not a member");
            health = new Health(1, true, true, 1, true, 7, false, Optional.empty());
            assertEquals(
                    List.of(200, 200, 503, 503, 503),
                    statuses(server, "GET"),
                    "a leader whose server rejects connections");
            health = new Health(1, true, true, 2, false, 7, false, Optional.empty());
            assertEquals(
                    List.of(200, 200, 503, 503, 503),
                    statuses(server, "GET"),
                    "a follower whose server rejects connections");
        }
    }

    @Test
    void when_failover_is_on_then_the_pages_show_the_role_of_postgres() throws Exception {
        try (MetricsServer server = server(open(new InetSocketAddress("127.0.0.1", 0)))) {
            final Set<String> primary = Set.of("/", "/primary", "/read-write", "/master", "/leader");
            final Set<String> anyRole = Set.of("/read-only", "/readiness");
            final Set<String> orPrimary = Set.of("/read-only-sync", "/read-only-synchronous", "/read-only-quorum");
            final Set<String> running = Set.of("/health", "/live", "/liveness", "/ready");

            health = postgres(Use.WRITES, false, 0);
            assertEquals(union(primary, anyRole, orPrimary, running), passed(server));
            health = postgres(Use.READS, true, 0);
            assertEquals(
                    union(Set.of("/replica", "/synchronous", "/sync", "/quorum"), anyRole, orPrimary, running),
                    passed(server),
                    "the Raft leader can be a standby");
            health = postgres(Use.READS, false, 0);
            assertEquals(union(Set.of("/replica", "/asynchronous", "/async"), anyRole, running), passed(server));
            health = postgres(Use.NONE, false, -1);
            assertEquals(running, passed(server));
            health = new Health(1, true, true, 1, true, 7, false, health.server());
            assertEquals(Set.of("/live", "/liveness"), passed(server), "PostgreSQL accepts no connections");
            health = new Health(1, true, true, 1, true, 7, true, Optional.empty());
            assertEquals(union(anyRole, running, Set.of("/leader")), passed(server), "failover is off");
        }
    }

    @Test
    void when_a_load_balancer_limits_the_lag_then_only_standbys_above_it_fail() throws Exception {
        try (MetricsServer server = server(open(new InetSocketAddress("127.0.0.1", 0)))) {
            health = postgres(Use.READS, false, 1 << 20);
            for (String enough : List.of("1048576", "1024kB", "1MB", "1mb", "1M", "0.5GB", "99999999TB")) {
                assertEquals(
                        200, ask(server, "OPTIONS", "/replica?lag=" + enough).statusCode(), enough);
            }
            assertEquals(503, ask(server, "OPTIONS", "/replica?lag=1048575").statusCode());
            assertEquals(503, ask(server, "OPTIONS", "/async?x=y&lag=1023kB").statusCode());
            assertEquals(503, ask(server, "OPTIONS", "/read-only?lag=0").statusCode());
            assertEquals(200, ask(server, "OPTIONS", "/health?lag=0").statusCode());
            assertEquals(400, ask(server, "OPTIONS", "/replica?lag=low").statusCode());
            assertEquals(503, ask(server, "OPTIONS", "/replica?tag_zone=a").statusCode(), "there are no tags");
            assertEquals(
                    "{\"node_id\": 1, \"role\": \"replica\", \"state\": \"streaming\", \"synchronous\": false,"
                            + " \"lag_bytes\": 1048576, \"accepts_connections\": true}\n",
                    ask(server, "GET", "/replica?lag=1").body());

            health = postgres(Use.READS, false, -1);
            assertEquals(200, ask(server, "GET", "/replica").statusCode());
            assertEquals(503, ask(server, "GET", "/replica?lag=1GB").statusCode(), "the lag is unknown");
            health = postgres(Use.WRITES, false, 0);
            assertEquals(200, ask(server, "GET", "/read-only?lag=0").statusCode());
            assertEquals(200, ask(server, "GET", "/?tag_zone=a").statusCode());
            assertEquals(
                    503, ask(server, "GET", "/read-only?tag_zone=a").statusCode(), "the primary has no tags either");
        }
    }

    /** The Raft leader, with failover. */
    private static Health postgres(Use use, boolean synchronous, long lagBytes) {
        final ServerHealth server = new ServerHealth(
                true, ServerState.STREAMING, use, synchronous, 1, lagBytes, -1, false, Optional.empty());
        return new Health(1, true, true, 1, true, 7, true, Optional.of(server));
    }

    @SafeVarargs
    private static Set<String> union(Set<String>... sets) {
        final Set<String> union = new HashSet<>();
        for (Set<String> set : sets) {
            union.addAll(set);
        }
        return union;
    }

    /** The health check pages that respond with status 200. */
    private static Set<String> passed(MetricsServer server) throws Exception {
        final Set<String> passed = new HashSet<>();
        for (String path : List.of(
                "/",
                "/primary",
                "/read-write",
                "/master",
                "/leader",
                "/replica",
                "/read-only",
                "/synchronous",
                "/sync",
                "/quorum",
                "/asynchronous",
                "/async",
                "/read-only-sync",
                "/read-only-synchronous",
                "/read-only-quorum",
                "/health",
                "/live",
                "/liveness",
                "/ready",
                "/readiness")) {
            if (ask(server, "OPTIONS", path).statusCode() == 200) {
                passed.add(path);
            }
        }
        return passed;
    }

    @Test
    void when_other_methods_are_used_then_only_get_has_a_body_and_only_three_are_allowed() throws Exception {
        try (MetricsServer server = server(open(new InetSocketAddress("127.0.0.1", 0)))) {
            health = new Health(3, true, true, 2, false, 7, true, Optional.empty());
            assertEquals(
                    "{\"node_id\": 3, \"role\": \"replica\", \"leader\": 2, \"term\": 7,"
                            + " \"accepts_connections\": true}\n",
                    ask(server, "GET", "/health").body());
            assertEquals("", ask(server, "HEAD", "/health").body());
            assertEquals("", ask(server, "OPTIONS", "/health").body());
            assertEquals(405, ask(server, "POST", "/leader").statusCode());
            assertEquals(
                    Optional.of("GET, HEAD, OPTIONS"),
                    ask(server, "DELETE", "/leader").headers().firstValue("Allow"));
            assertEquals(404, ask(server, "GET", "/leader/elsewhere").statusCode());
            assertEquals(404, ask(server, "GET", "/elsewhere").statusCode());
        }
    }

    @Test
    void when_a_token_is_set_then_only_the_metrics_page_requires_it() throws Exception {
        final AtomicReference<String> token = new AtomicReference<>("secret");
        final InetSocketAddress address = new InetSocketAddress("127.0.0.1", 0);
        try (MetricsServer server = server(new MetricsServer.Access(address, Optional.empty(), token::get, 128))) {
            assertEquals(401, ask(server, "GET", "/metrics").statusCode());
            assertEquals(
                    401,
                    ask(server, "GET", "/metrics", "Authorization", "Bearer secre")
                            .statusCode());
            assertEquals(
                    401,
                    ask(server, "GET", "/metrics", "Authorization", "Basic secret")
                            .statusCode());
            assertEquals(
                    200,
                    ask(server, "GET", "/metrics", "Authorization", "Bearer secret")
                            .statusCode());
            assertEquals(200, ask(server, "GET", "/leader").statusCode());

            token.set("renewed");
            assertEquals(
                    401,
                    ask(server, "GET", "/metrics", "Authorization", "Bearer secret")
                            .statusCode());
            assertEquals(
                    200,
                    ask(server, "GET", "/metrics", "Authorization", "Bearer renewed")
                            .statusCode());
        }
    }

    @Test
    void when_a_browser_shows_the_token_as_a_password_then_it_is_accepted() throws Exception {
        final InetSocketAddress address = new InetSocketAddress("127.0.0.1", 0);
        try (MetricsServer server = server(new MetricsServer.Access(address, Optional.empty(), () -> "secret", 128))) {
            final HttpResponse<String> refused = ask(server, "GET", "/status");
            assertEquals(401, refused.statusCode());
            assertTrue(
                    refused.headers().allValues("WWW-Authenticate").contains("Basic realm=\"pgraft\""),
                    "browsers ask for a password");
            assertEquals(401, ask(server, "GET", "/status.json").statusCode());
            assertEquals(
                    401,
                    ask(server, "GET", "/status", "Authorization", basic("secret:wrong"))
                            .statusCode());
            assertEquals(
                    401,
                    ask(server, "GET", "/status", "Authorization", "Basic ?").statusCode());
            assertEquals(
                    200,
                    ask(server, "GET", "/status", "Authorization", basic("anybody:secret"))
                            .statusCode());
            assertEquals(
                    200,
                    ask(server, "GET", "/status.json", "Authorization", "Bearer secret")
                            .statusCode());
        }
    }

    private static String basic(String pair) {
        return "Basic " + Base64.getEncoder().encodeToString(pair.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void when_the_status_is_read_then_it_is_current_and_nothing_can_be_changed() throws Exception {
        try (MetricsServer server = server(open(new InetSocketAddress("127.0.0.1", 0)))) {
            status = "{\"primary\": \"n2\"}";
            assertEquals(status, ask(server, "GET", "/status.json").body());
            assertEquals("", ask(server, "HEAD", "/status.json").body());
            assertEquals(405, ask(server, "POST", "/status").statusCode());
            assertEquals(404, ask(server, "GET", "/status/elsewhere").statusCode());
            final HttpResponse<String> page = ask(server, "GET", "/status");
            assertEquals(Optional.of("text/html; charset=utf-8"), page.headers().firstValue("Content-Type"));
            assertTrue(page.body().startsWith("<!DOCTYPE html>"), page.body());
        }
    }

    @Test
    void when_many_readers_wait_for_the_status_then_health_checks_are_answered() throws Exception {
        final CountDownLatch answer = new CountDownLatch(1);
        final InetSocketAddress address = new InetSocketAddress("127.0.0.1", 0);
        final Supplier<String> slow = () -> {
            try {
                answer.await();
                return "{}";
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        };
        try (MetricsServer server = new MetricsServer(open(address), engine, () -> health, slow, latencies)) {
            final List<CompletableFuture<Integer>> readers = new ArrayList<>();
            for (int i = 0; i < MetricsServer.THREADS; i++) {
                final URI data = URI.create("http://127.0.0.1:" + server.port() + "/status.json");
                readers.add(HttpClient.newHttpClient()
                        .sendAsync(HttpRequest.newBuilder(data).build(), HttpResponse.BodyHandlers.discarding())
                        .thenApply(HttpResponse::statusCode));
            }
            assertEquals(
                    503,
                    CompletableFuture.anyOf(readers.toArray(CompletableFuture<?>[]::new))
                            .join());
            assertEquals(200, ask(server, "GET", "/live").statusCode());
            answer.countDown();
            assertTrue(readers.stream().anyMatch(reader -> reader.join() == 200), "no reader was answered");
        }
    }

    @Test
    void when_a_certificate_is_set_then_only_health_checks_are_served_without_tls() throws Exception {
        final TestAuthority authority = new TestAuthority(root.resolve("ca"));
        final TestAuthority.Member member = authority.sign("m", "IP:127.0.0.1");
        final SSLContext tls = new HttpsCertificate(member.certificate(), member.key()).context();
        final InetSocketAddress address = new InetSocketAddress("127.0.0.1", 0);
        try (MetricsServer server = server(new MetricsServer.Access(address, Optional.of(tls), () -> "", 128))) {
            final HttpResponse<String> page = HttpClient.newBuilder()
                    .sslContext(authority.trusting())
                    .build()
                    .send(
                            HttpRequest.newBuilder(URI.create("https://127.0.0.1:" + server.port() + "/metrics"))
                                    .build(),
                            HttpResponse.BodyHandlers.ofString());
            assertTrue(page.body().contains("\npgraft_term 7.0\n"));
            assertThrows(IOException.class, () -> ask(server, "GET", "/metrics"), "plain text");
            assertThrows(IOException.class, () -> ask(server, "GET", "/status.json"), "plain text");
            assertEquals(200, ask(server, "GET", "/live").statusCode());
        }
    }

    private static List<Integer> statuses(MetricsServer server, String method) throws Exception {
        final List<Integer> statuses = new ArrayList<>();
        for (String path : List.of("/live", "/health", "/ready", "/leader", "/replica")) {
            statuses.add(ask(server, method, path).statusCode());
        }
        return statuses;
    }

    private static HttpResponse<String> ask(MetricsServer server, String method, String path, String... headers)
            throws Exception {
        final HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + server.port() + path))
                .method(method, HttpRequest.BodyPublishers.noBody());
        if (headers.length > 0) {
            request.headers(headers);
        }
        return HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString());
    }
}
