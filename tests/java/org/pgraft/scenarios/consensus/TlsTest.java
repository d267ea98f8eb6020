package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.Certificates;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Ports;
import org.pgraft.harness.Session;
import org.pgraft.harness.SetUpBySettings;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.harness.UnknownClient;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.scenarios.ClusterTest;

/** TLS between members: a new cluster, a rolling change to TLS, and certificate renewal. */
@SetUpBySettings
final class TlsTest extends ClusterTest {
    @TempDir
    private Path root;

    private TestAuthority authority;

    @BeforeEach
    void createAuthority() throws Exception {
        authority = new TestAuthority(root.resolve("ca"));
    }

    @Test
    void when_a_machine_has_another_authority_then_the_logs_and_its_clients_learn_it() throws Exception {
        String reason = "have different certificate authorities";
        FailoverCluster cluster =
                FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of("pgraft.fence_wait", "1s"));
        closeAfterTest(cluster.cluster());
        TestNode wrong = cluster.nodes().get(0);
        for (TestNode node : cluster.nodes()) {
            Certificates.enableTls(node, node == wrong ? new TestAuthority(root.resolve("wrong")) : authority, "on");
        }
        cluster.startAll();
        Await.until(
                "its log says what it waits for",
                () -> wrong.log()
                        .lines()
                        .anyMatch(line -> line.contains("the node waits for all members") && line.contains(reason)));
        Await.until("the others log it", () -> cluster.nodes().get(1).log().contains(reason));
        Await.value(
                "a client learns it",
                () -> {
                    try (Session session = wrong.connect()) {
                        return session.failure("SELECT count(*) FROM pg_class").getMessage();
                    }
                },
                message -> message.contains(reason));
    }

    @Test
    void when_failover_lacks_tls_then_the_servers_form_their_cluster_only_after_it_is_on() throws Exception {
        FailoverCluster cluster =
                FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of("pgraft.allow_insecure", "off"));
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            node.startServer();
            Await.until(node + " names the remedy", () -> node.log().contains("Set pgraft.tls_enabled to on"));
            node.stop("fast");
            Certificates.enableTls(node, authority, "on");
        }

        cluster.form();

        cluster.assertSameData();
    }

    @Test
    void when_tls_is_on_then_nodes_without_a_valid_certificate_are_rejected() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of("pgraft.command_timeout", "30s")));
        for (TestNode node : cluster.nodes()) {
            Certificates.enableTls(node, authority, "on");
        }
        cluster.bootstrap().put("key", "value");
        for (TestNode node : cluster.nodes()) {
            assertEquals("value", node.get("key"));
        }

        try (UnknownClient client = new UnknownClient(cluster.leader())) {
            client.sendPreface();
            assertTrue(client.isDisconnected(), "a plain text connection is closed");
        }
        TestNode plain = cluster.addWaitingNode();
        assertNotAdded(cluster.node(1), plain);
        TestNode foreign = cluster.addWaitingNode();
        foreign.stop("fast");
        Certificates.enableTls(foreign, new TestAuthority(root.resolve("elsewhere")), "on");
        foreign.start();
        assertNotAdded(cluster.node(1), foreign);

        foreign.stop("fast");
        Certificates.enableTls(foreign, authority, "on");
        foreign.start();
        assertTrue(cluster.node(1).truth("SELECT pgraft_add_node(" + foreign.sqlArguments() + ")"));
        assertEquals("value", foreign.get("key"));
    }

    @Test
    void when_a_cluster_changes_to_tls_node_by_node_then_it_stays_available() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        List<String> written = new ArrayList<>();
        for (String mode : List.of("accept", "prefer", "on")) {
            for (TestNode node : cluster.nodes()) {
                TestNode other = cluster.others(node).get(0);
                node.stop("fast");
                Certificates.enableTls(node, authority, mode);
                other.put("while " + node + " changes to " + mode, "1");
                written.add("while " + node + " changes to " + mode);
                node.start();
                Await.until(
                        node + " is connected with tls_enabled " + mode,
                        () -> node.get("while " + node + " changes to " + mode) != null);
            }
        }
        for (TestNode node : cluster.nodes()) {
            for (String key : written) {
                assertEquals("1", node.get(key), () -> key + " on " + node);
            }
        }
        try (UnknownClient client = new UnknownClient(cluster.leader())) {
            client.sendPreface();
            assertTrue(client.isDisconnected(), "a plain text connection is closed");
        }
    }

    @Test
    void when_certificates_and_their_authority_are_renewed_then_no_restart_is_needed() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of("pgraft.command_timeout", "30s")));
        for (TestNode node : cluster.nodes()) {
            Certificates.enableTls(node, authority, "on");
        }
        cluster.bootstrap().put("key", "value");
        List<String> workers = workers(cluster);
        TestAuthority next = new TestAuthority(root.resolve("next"));

        String both = Files.readString(authority.certificate()) + Files.readString(next.certificate());
        for (TestNode node : cluster.nodes()) {
            node.write(node.data() + "/ca.crt", both);
            node.reload();
        }
        awaitReloads(cluster, 1);
        for (TestNode node : cluster.nodes()) {
            Certificates.replace(node, next);
            node.reload();
        }
        awaitReloads(cluster, 2);
        for (TestNode node : cluster.nodes()) {
            node.write(node.data() + "/ca.crt", Files.readString(next.certificate()));
            node.reload();
        }
        awaitReloads(cluster, 3);
        cluster.leader().put("key", "renewed");
        assertEquals(workers, workers(cluster));

        // A restarted node has only new connections and does not know the old authority.
        TestNode restarted = cluster.follower();
        restarted.restart();
        Await.until(restarted + " is connected again", () -> "renewed".equals(restarted.get("key")));
    }

    /** Two reloads in quick succession could count as one. */
    private static void awaitReloads(TestCluster cluster, int count) throws InterruptedException {
        for (TestNode node : cluster.nodes()) {
            Await.value(
                    node + " has reloaded its certificates",
                    () -> node.number("SELECT count(*) FROM pgraft.events WHERE kind = 'certificates_reloaded'"
                            + " AND detail LIKE 'this node''s is valid until 20%'"),
                    found -> found == count);
        }
    }

    @Test
    void when_the_new_certificate_is_invalid_then_the_old_one_stays_in_use() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of()));
        TestNode node = cluster.node(1);
        Certificates.enableTls(node, authority, "on");
        cluster.startAll();
        cluster.leader();
        node.write(node.data() + "/node.crt", "no certificate");
        node.reload();
        Await.until("the error is logged", () -> node.log().contains("node.crt\" contains no valid certificate"));
        node.put("still", "there");
        assertTrue(node.text("SELECT detail FROM pgraft.events WHERE kind = 'certificates_refused'")
                .contains("node.crt\" contains no valid certificate"));
        Await.until(
                "the status shows the error",
                () -> String.valueOf(node.text("SELECT message FROM pgraft_node_status()"))
                        .contains("node.crt\" contains no valid certificate"));
        assertEquals("STOPPED", stopped(node), "the certificate error is not the reason for the stop");

        node.restart();
        Await.until(
                "the worker reports the error",
                () -> node.text("SELECT message FROM pgraft_node_status()")
                        .contains("node.crt\" contains no valid certificate"));
        Await.until(
                "an event reports it, too",
                () -> node.truth("SELECT count(*) = 1 FROM pgraft.events WHERE kind = 'engine_failed' AND detail LIKE"
                        + " '%node.crt\" contains no valid certificate%'"));
        Certificates.replace(node, authority);
        node.reload();
        Await.until("the node recovers after a reload", () -> "there".equals(node.get("still")));
        assertEquals(
                "restart to apply new settings or a recovery",
                node.text("SELECT detail FROM pgraft.events WHERE kind = 'worker_stopped'"));
    }

    @Test
    void when_only_the_certificate_is_renewed_then_status_doctor_and_metrics_report_the_old_key() throws Exception {
        int port = Ports.take();
        TestCluster cluster = closeAfterTest(TestCluster.prepared(
                1,
                Map.of(
                        "pgraft.metrics_enabled",
                        "on",
                        "pgraft.metrics_port",
                        Integer.toString(port),
                        "pgraft.metrics_tls_cert_file",
                        "node.crt",
                        "pgraft.metrics_tls_key_file",
                        "node.key")));
        TestNode node = cluster.node(1);
        node.set("pgraft.metrics_address", node.host().address());
        Certificates.enableTls(node, authority, "on");
        cluster.startAll();
        cluster.leader();
        Tool tool = Tool.through(node);
        assertEquals("[]", tool.json(".findings", "doctor"));

        TestAuthority.Member renewed =
                authority.sign(node.name(), "IP:" + node.host().address());
        node.write(node.data() + "/node.crt", Files.readString(renewed.certificate()));
        node.reload();
        String reason = "some settings were not applied: private key file \"" + node.data()
                + "/node.key\" does not match certificate file \"" + node.data() + "/node.crt\"."
                + " Install a certificate and a key that were created together.";
        Await.value(
                "the status shows the reason",
                () -> node.text("SELECT message FROM pgraft_node_status()"),
                reason::equals);
        assertEquals("RUNNING", node.text("SELECT pgraft_get_worker_state()"));
        node.put("goes", "on");
        assertEquals(
                2,
                node.log().split("some settings were not applied", -1).length,
                "logged once, although peer port and metrics use the same files");
        assertEquals(
                "[\"n1: " + reason.replace("\"", "\\\"") + "\"]",
                Tool.jq("[.findings[].problem]", tool.run("doctor", "--json").text()));
        assertTrue(metrics(node, port).contains("\npgraft_settings_refused 1.0\n"));

        node.write(node.data() + "/node.key", Files.readString(renewed.key()));
        node.reload();
        Await.until("the status shows no error", () -> node.text("SELECT message FROM pgraft_node_status()") == null);
        assertEquals("[]", tool.json(".findings", "doctor"));
        assertTrue(metrics(node, port).contains("\npgraft_settings_refused 0.0\n"));
    }

    /** Stops the worker of a node. Returns its state and message before the postmaster restarts it. */
    private static String stopped(TestNode node) throws Exception {
        long worker = node.worker();
        long postmaster = node.processes().get(0);
        try (Session session = node.connect()) {
            node.signal(postmaster, "STOP");
            node.signal(worker, "TERM");
            return Await.value(
                    "the worker has ended",
                    () -> session.text("SELECT concat_ws(': ', worker_state, message) FROM pgraft_node_status()"),
                    state -> state.startsWith("STOPPED"));
        } finally {
            node.signal(postmaster, "CONT");
        }
    }

    private String metrics(TestNode node, int port) throws Exception {
        URI page = URI.create("https://" + node.host().address() + ":" + port + "/metrics");
        return HttpClient.newBuilder()
                .sslContext(authority.trusting())
                .build()
                .send(HttpRequest.newBuilder(page).build(), HttpResponse.BodyHandlers.ofString())
                .body();
    }

    private static List<String> workers(TestCluster cluster) throws SQLException {
        List<String> pids = new ArrayList<>();
        for (TestNode node : cluster.nodes()) {
            pids.add(node.text("SELECT worker_pid FROM pgraft_node_status()"));
        }
        return pids;
    }

    private static void assertNotAdded(TestNode on, TestNode added) throws Exception {
        try (Session session = on.connect()) {
            session.run("SET pgraft.command_timeout = '3s'");
            SQLException failure = session.failure("SELECT pgraft_add_node(" + added.sqlArguments() + ")");
            assertEquals("08001", failure.getSQLState(), failure::getMessage);
        }
        assertEquals(3, on.number("SELECT count(*) FROM pgraft_get_nodes()"));
    }
}
