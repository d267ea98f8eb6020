package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.Ports;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.scenarios.ClusterTest;

/** The metrics page and the load balancer pages of real servers. */
public final class MetricsTest extends ClusterTest {
    @TempDir
    private Path root;

    @Test
    @Tag("ci")
    void when_a_leader_serves_metrics_then_they_match_the_sql_functions() throws Exception {
        int port = Ports.take();
        TestCluster cluster = cluster(1);
        TestNode node = withMetrics(cluster, port);
        for (int i = 0; i < 20; i++) {
            node.put("key/" + i, "value");
        }
        assertEquals("serving", node.text("SELECT metrics_state FROM pgraft_node_status()"));

        String where = "http://" + node.host().address() + ":" + port + "/metrics";
        String entries = "SELECT log_size FROM pgraft_log_get_stats()";
        Await.until(
                "SQL and the page show the last write",
                () -> node.number(entries) == read(where).get("pgraft_log_size")
                        && read(where).get("pgraft_store_keys") == 20);
        Map<String, Double> page =
                Await.value("the page shows the lease", () -> read(where), found -> found.get("pgraft_is_leader") == 1);
        assertEquals(node.number("SELECT pgraft_get_term()"), page.get("pgraft_term"));
        assertEquals(node.number(), page.get("pgraft_leader_id"));
        assertEquals(node.number(entries), page.get("pgraft_log_size"));
        assertEquals(node.number("SELECT commit_index FROM pgraft_log_get_stats()"), page.get("pgraft_commit_index"));
        assertEquals(node.number("SELECT pgraft_get_applied_index()"), page.get("pgraft_applied_index"));
        assertEquals(20, page.get("pgraft_store_keys"));
        assertTrue(page.get("pgraft_requests_total{result=\"ok\",}") >= 20);
        assertEquals(0, page.get("pgraft_requests_total{result=\"unknown\",}"));
        assertEquals(Double.NaN, page.get("pgraft_certificate_expiry_timestamp_seconds"));
        assertTrue(page.get("pgraft_log_commit_seconds_count") >= 20);
        assertTrue(page.get("pgraft_log_apply_seconds_count") >= 20);
        assertTrue(page.get("pgraft_log_fsync_seconds_count") >= 20);
        assertEquals(
                page.get("pgraft_log_fsync_seconds_count"), page.get("pgraft_log_fsync_seconds_bucket{le=\"+Inf\",}"));
        assertTrue(page.get("pgraft_log_fsync_seconds_sum") > 0);
        for (String family : List.of(
                "pgraft_queue_depth",
                "pgraft_snapshots_total",
                "pgraft_leader_elections_won_total",
                "jvm_memory_pool_bytes_used",
                "jvm_gc_collection_seconds_count",
                "jvm_threads_current")) {
            assertTrue(page.keySet().stream().anyMatch(name -> name.startsWith(family)), family + " is missing");
        }
        assertDescribed(page);
    }

    private static void assertDescribed(Map<String, Double> page) throws IOException {
        String reference = Files.readString(Path.of("docs/reference/metrics.md"));
        assertEquals(
                List.of(),
                page.keySet().stream()
                        .filter(name -> name.startsWith("pgraft_"))
                        .map(name -> name.replaceAll("(_bucket|_sum|_count|_created)?([{].*)?$", ""))
                        .filter(name -> !reference.contains("`" + name))
                        .distinct()
                        .toList(),
                "not described in docs/reference/metrics.md");
    }

    @Test
    @Tag("ci")
    void when_the_metrics_port_is_in_use_then_the_node_reports_it_and_works() throws Exception {
        TestCluster cluster = cluster(1);
        TestNode node = withMetrics(cluster, cluster.node(1).host().raftPort());
        Await.until("the log warns", () -> node.log().contains("could not open the metrics page"));
        assertEquals("failed", node.text("SELECT metrics_state FROM pgraft_node_status()"));
        node.awaitState("RUNNING");
        node.put("key", "value");
        assertEquals("value", node.get("key"));
    }

    @Test
    void when_the_worker_is_paused_then_the_pause_is_counted_and_logged() throws Exception {
        int port = Ports.take();
        TestNode node = withMetrics(cluster(1), port);
        String where = "http://" + node.host().address() + ":" + port + "/metrics";
        String fast = "pgraft_worker_pause_seconds_bucket{le=\"0.25\",}";
        String all = "pgraft_worker_pause_seconds_count";
        Await.until("rounds are counted", () -> read(where).get(all) > 10);
        Map<String, Double> before = read(where);
        long worker = node.number("SELECT worker_pid FROM pgraft_node_status()");
        node.signal(worker, "STOP");
        try {
            Thread.sleep(1500);
        } finally {
            node.signal(worker, "CONT");
        }
        Await.until("one more slow round is counted", () -> {
            Map<String, Double> page = read(where);
            return page.get(all) - page.get(fast) > before.get(all) - before.get(fast);
        });
        Await.until("the pause is logged", () -> node.log().contains("the worker could not run for "));
    }

    @Test
    void when_leadership_is_transferred_then_the_leader_page_follows() throws Exception {
        int port = Ports.take();
        TestCluster cluster = closeAfterTest(TestCluster.prepared(
                3, Map.of("pgraft.metrics_enabled", "on", "pgraft.metrics_port", Integer.toString(port))));
        useOwnAddresses(cluster);
        cluster.startAll();
        TestNode leader = cluster.leader();
        TestNode other = cluster.others(leader).get(0);
        Await.until("all are ready", () -> statuses(cluster, port, "/ready").equals(List.of(200, 200, 200)));
        Await.until(
                "one is the leader",
                () -> status(leader, port, "/leader") == 200
                        && cluster.others(leader).stream().allMatch(node -> status(node, port, "/leader") == 503));
        assertEquals(503, status(leader, port, "/replica"));
        assertEquals(200, status(other, port, "/replica"));

        assertTrue(leader.truth("SELECT pgraft_transfer_leadership(?)", other.number()));
        Await.until(
                "the page follows the transfer",
                () -> status(other, port, "/leader") == 200 && status(leader, port, "/leader") == 503);

        cluster.others(other).forEach(TestNode::kill);
        Await.until(
                "without a majority there is no leader",
                () -> status(other, port, "/leader") == 503 && status(other, port, "/ready") == 503);
        assertEquals(200, status(other, port, "/live"));
    }

    @Test
    @Tag("ci")
    void when_the_primary_fails_then_load_balancers_find_the_next_one_and_the_metrics_show_the_outage()
            throws Exception {
        int port = Ports.take();
        FailoverCluster cluster = FailoverCluster.prepared(
                FailoverCluster.Data.SAME,
                Map.of("pgraft.metrics_enabled", "on", "pgraft.metrics_port", Integer.toString(port)));
        closeAfterTest(cluster.cluster());
        useOwnAddresses(cluster.cluster());
        cluster.form();
        TestNode first = cluster.primary();
        awaitPassing(cluster, port, "/", Set.of(first));
        awaitPassing(cluster, port, "/leader", Set.of(first));
        awaitPassing(cluster, port, "/replica?lag=100MB", Set.copyOf(cluster.standbys()));
        awaitPassing(cluster, port, "/synchronous", Set.copyOf(cluster.standbys()));
        awaitPassing(cluster, port, "/read-only", Set.copyOf(cluster.nodes()));

        cluster.kill(first);
        TestNode next = cluster.primary();
        assertNotEquals(first, next);
        awaitPassing(cluster, port, "/", Set.of(next));
        // commits do not wait for a standby that needs long to find the new primary
        Map<String, Double> page = Await.value(
                "the outage is recorded, and the last standby counts",
                () -> read("http://" + next.host().address() + ":" + port + "/metrics"),
                found -> found.get("pgraft_primary_outage_seconds") > 0
                        && found.get("pgraft_commit_copies") == 2
                        && found.get("pgraft_is_primary") == 1);
        assertEquals(
                next.number("SELECT max(epoch) FROM pgraft.failover_history"), page.get("pgraft_primary_timeline"));
        assertEquals(0, page.get("pgraft_failover_paused"));
        assertTrue(page.containsKey("pgraft_primary_elected_timestamp_seconds{reason=\"lost\",}"), page::toString);
        assertEquals(0, page.get("pgraft_poolers"));
        assertTrue(
                page.containsKey(
                        "pgraft_peer_reachable{node_id=\"" + first.number() + "\",member=\"" + first.name() + "\",}"),
                page::toString);
        assertDescribed(page);
        assertPoolersAreShown(next, "http://" + next.host().address() + ":" + port + "/metrics");
        cluster.start(first);
        awaitPassing(cluster, port, "/replica", Set.copyOf(cluster.cluster().others(next)));
        awaitPassing(cluster, port, "/leader", Set.of(next));
        Await.until(
                "the old primary has caught up",
                () -> read("http://" + first.host().address() + ":" + port + "/metrics")
                                .get("pgraft_standby_lag_bytes")
                        == 0);
    }

    private static void assertPoolersAreShown(TestNode node, String where) throws Exception {
        String report = "SELECT pgraft_pooler_poll(?, version => ?, paused => ?, waiting_clients => ?::int)";
        try (Session old = node.connect();
                Session again = node.connect();
                Session strange = node.connect()) {
            old.run(report, "app", null, false, null);
            strange.run(report, "a\"b\\c\nd", null, null, null);
            Map<String, Double> page = Await.value(
                    "the latest report of a name counts",
                    () -> {
                        again.run(report, "app", "PgBouncer 1.24.1", true, 7);
                        return read(where);
                    },
                    found -> found.get("pgraft_pooler_up{pooler=\"app\",}") == 1);
            assertEquals(2, page.get("pgraft_poolers"));
            assertEquals(1, page.get("pgraft_pooler_paused{pooler=\"app\",}"));
            assertEquals(7, page.get("pgraft_pooler_waiting_clients{pooler=\"app\",}"));
            String escaped = "{pooler=\"a\\\"b\\\\c\\nd\",}";
            assertEquals(0, page.get("pgraft_pooler_up" + escaped));
            assertEquals(Double.NaN, page.get("pgraft_pooler_paused" + escaped));
            assertEquals(Double.NaN, page.get("pgraft_pooler_waiting_clients" + escaped));
            assertDescribed(page);
        }
        Await.until("the poolers have left", () -> read(where).get("pgraft_poolers") == 0);
    }

    @Test
    void when_the_primary_is_fenced_during_a_commit_then_the_commit_is_counted() throws Exception {
        int port = Ports.take();
        FailoverCluster cluster = FailoverCluster.prepared(
                FailoverCluster.Data.SAME,
                Map.of(
                        "pgraft.metrics_enabled",
                        "on",
                        "pgraft.metrics_port",
                        Integer.toString(port),
                        "pgraft.standby_timeout",
                        "5min"));
        closeAfterTest(cluster.cluster());
        useOwnAddresses(cluster.cluster());
        cluster.form();
        TestNode primary = cluster.primary();
        String where = "http://" + primary.host().address() + ":" + port + "/metrics";
        primary.rows("CREATE TABLE item (number int)");
        assertEquals(0, read(where).get("pgraft_fenced_commits_total"));

        PausedReceivers.of(cluster);
        CompletableFuture<SQLException> commit = CompletableFuture.supplyAsync(
                () -> assertThrows(SQLException.class, () -> primary.rows("INSERT INTO item VALUES (1)")));
        Await.until(
                "the commit waits",
                () -> primary.truth("SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"));
        cluster.cluster().others(primary).forEach(cluster::pause);
        commit.get();
        Await.until("the commit is counted", () -> read(where).get("pgraft_fenced_commits_total") == 1);
        cluster.repair();
    }

    /** Waits until exactly these nodes pass a health check. */
    private static void awaitPassing(FailoverCluster cluster, int port, String path, Set<TestNode> wanted)
            throws Exception {
        Await.value(
                path + " is 200 on " + wanted,
                () -> cluster.nodes().stream()
                        .filter(node -> status(node, port, path) == 200)
                        .collect(Collectors.toSet()),
                wanted::equals);
    }

    /** All nodes use the same port for metrics, so each needs its own address. */
    private static void useOwnAddresses(TestCluster cluster) {
        cluster.nodes()
                .forEach(node -> node.set("pgraft.metrics_address", node.host().address()));
    }

    @Test
    void when_a_standby_accepts_no_connections_then_it_is_not_ready() throws Exception {
        int port = Ports.take();
        TestNode node = withMetrics(cluster(1), port);
        Await.until("the node is ready", () -> states(node, port).equals(List.of(200, 200, 200, 200)));

        node.stop("fast");
        node.write(node.data() + "/standby.signal", "");
        node.set("hot_standby", "off");
        node.startServer();
        Await.until("the node leads its cluster", () -> leads(node, port));
        assertEquals(List.of(200, 200, 503, 503), states(node, port));

        node.stop("fast");
        node.set("hot_standby", "on");
        node.startServer();
        Await.until(
                "a hot standby accepts connections", () -> states(node, port).equals(List.of(200, 200, 200, 200)));
        assertTrue(node.truth("SELECT pg_is_in_recovery()"));
        node.put("key", "written on a standby");
    }

    @Test
    void when_a_smart_shutdown_waits_for_sessions_then_the_node_is_not_ready() throws Exception {
        int port = Ports.take();
        TestNode node = withMetrics(cluster(1), port);
        Await.until("the node is ready", () -> states(node, port).equals(List.of(200, 200, 200, 200)));
        try (Session last = node.connect()) {
            node.host()
                    .run(node.host().binaries() + "/pg_ctl", "-D", node.data(), "-m", "smart", "-W", "stop")
                    .orFail("pg_ctl stop");
            Await.until(
                    "the server accepts no new sessions",
                    () -> states(node, port).equals(List.of(200, 200, 503, 503)));
            Await.until("the existing session still works", () -> last.truth("SELECT pgraft_is_leader()"));
        }
    }

    /** Status codes of the load balancer pages /live, /health, /ready and /leader. */
    private static List<Integer> states(TestNode node, int port) {
        return List.of("/live", "/health", "/ready", "/leader").stream()
                .map(page -> status(node, port, page))
                .toList();
    }

    /** Whether the node leads, read from the metrics because the server accepts no connections. */
    private static boolean leads(TestNode node, int port) throws Exception {
        return status(node, port, "/live") == 200
                && read("http://" + node.host().address() + ":" + port + "/metrics")
                                .get("pgraft_is_leader")
                        == 1;
    }

    @Test
    void when_metrics_need_a_token_then_requests_without_it_are_rejected() throws Exception {
        int port = Ports.take();
        TestAuthority authority = new TestAuthority(root.resolve("ca"));
        TestCluster cluster = cluster(1);
        TestNode node = cluster.node(1);
        TestAuthority.Member member =
                authority.sign("metrics", "IP:" + node.host().address());
        node.write(node.data() + "/metrics.crt", Files.readString(member.certificate()));
        node.write(node.data() + "/metrics.key", Files.readString(member.key()));
        node.write(node.data() + "/metrics.token", "secret\n");
        node.host()
                .run("chmod", "600", node.data() + "/metrics.key", node.data() + "/metrics.token")
                .orFail("chmod");
        node.set("pgraft.metrics_tls_cert_file", "metrics.crt");
        node.set("pgraft.metrics_tls_key_file", "metrics.key");
        node.set("pgraft.metrics_token_file", "metrics.token");
        withMetrics(cluster, port);

        HttpClient client =
                HttpClient.newBuilder().sslContext(authority.trusting()).build();
        URI page = URI.create("https://" + node.host().address() + ":" + port + "/metrics");
        assertEquals(
                401,
                client.send(HttpRequest.newBuilder(page).build(), HttpResponse.BodyHandlers.ofString())
                        .statusCode());
        Await.until("a request with the token succeeds", () -> statusWithToken(client, page, "secret") == 200);
        assertThrows(IOException.class, () -> read("http://" + node.host().address() + ":" + port + "/metrics"));

        node.write(node.data() + "/metrics.token", "renewed\n");
        node.reload();
        Await.until("the new token is valid after a reload", () -> statusWithToken(client, page, "renewed") == 200);
        assertEquals(401, statusWithToken(client, page, "secret"));
    }

    private static int statusWithToken(HttpClient client, URI page, String token) throws Exception {
        return client.send(
                        HttpRequest.newBuilder(page)
                                .header("Authorization", "Bearer " + token)
                                .build(),
                        HttpResponse.BodyHandlers.ofString())
                .statusCode();
    }

    private static List<Integer> statuses(TestCluster cluster, int port, String path) {
        return cluster.nodes().stream().map(node -> status(node, port, path)).toList();
    }

    /** Status code of a page, 0 if there is no response. */
    private static int status(TestNode node, int port, String path) {
        URI page = URI.create("http://" + node.host().address() + ":" + port + path);
        try {
            return HttpClient.newHttpClient()
                    .send(HttpRequest.newBuilder(page).build(), HttpResponse.BodyHandlers.discarding())
                    .statusCode();
        } catch (IOException | InterruptedException e) {
            return 0;
        }
    }

    private static TestNode withMetrics(TestCluster cluster, int port) throws Exception {
        TestNode node = cluster.node(1);
        node.set("pgraft.metrics_enabled", "on");
        node.set("pgraft.metrics_address", node.host().address());
        node.set("pgraft.metrics_port", Integer.toString(port));
        node.restart();
        return cluster.leader();
    }

    /** Samples by name and labels. */
    public static Map<String, Double> read(String url) throws Exception {
        HttpResponse<String> response = HttpClient.newHttpClient()
                .send(HttpRequest.newBuilder(URI.create(url)).build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(200, response.statusCode());
        return response.body()
                .lines()
                .filter(line -> !line.startsWith("#"))
                .collect(Collectors.toMap(
                        line -> line.substring(0, line.lastIndexOf(' ')),
                        line -> Double.valueOf(line.substring(line.lastIndexOf(' ') + 1))));
    }
}
