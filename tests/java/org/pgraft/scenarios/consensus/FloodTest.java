package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.IdleConnections;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Ports;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Unauthenticated clients open idle connections to the ports of the servers. */
final class FloodTest extends ClusterTest {
    /**
     * The file descriptor limit of each server. The floods of the metrics port and of the peer port have more
     * connections.
     */
    private static final int FILES = 1024;

    private static final int TIMEOUT_MILLIS = 10_000;

    private static int status(TestNode node, int port, String path) throws IOException {
        URI page = URI.create("http://" + node.host().address() + ":" + port + path);
        HttpURLConnection connection = (HttpURLConnection) page.toURL().openConnection();
        connection.setConnectTimeout(TIMEOUT_MILLIS);
        connection.setReadTimeout(TIMEOUT_MILLIS);
        return connection.getResponseCode();
    }

    @Test
    void when_all_ports_of_the_standbys_are_flooded_then_one_takes_over_and_passes_its_health_check() throws Exception {
        int port = Ports.take();
        FailoverCluster cluster = FailoverCluster.prepared(
                FailoverCluster.Data.SAME,
                Map.of("pgraft.metrics_enabled", "on", "pgraft.metrics_port", Integer.toString(port)));
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            node.set("pgraft.metrics_address", node.host().address());
            node.setLauncher(List.of("prlimit", "--nofile=" + FILES));
        }
        cluster.form();
        TestNode failed = cluster.primary();
        List<TestNode> standbys = cluster.standbys();

        try (IdleConnections metrics = new IdleConnections(standbys, host -> port, 2 * (FILES + 100));
                IdleConnections peers = new IdleConnections(standbys, 2 * (FILES + 100));
                IdleConnections clients = new IdleConnections(standbys, NodeHost::serverPort, 2 * 150)) {
            for (IdleConnections flood : List.of(metrics, peers, clients)) {
                flood.awaitOpen();
            }
            for (TestNode standby : standbys) {
                Await.until(standby + " passes its health check", () -> status(standby, port, "/replica") == 200);
            }
            cluster.kill(failed);
            TestNode next = cluster.primary();
            assertNotEquals(failed, next);
            Await.until(next + " passes its health check", () -> status(next, port, "/primary") == 200);
        }
        for (TestNode standby : standbys) {
            assertEquals(0, standby.logged("oo many open files"));
        }
    }

    /** PostgreSQL refuses new clients then. Another server would have the same problem. */
    @Test
    void when_strangers_occupy_all_processes_of_the_primary_then_its_sessions_continue() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of("max_connections", "20"));
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        try (Session session = primary.connect();
                IdleConnections flood = new IdleConnections(List.of(primary), NodeHost::serverPort, 300)) {
            flood.awaitOpen();
            session.run("CREATE TABLE item AS SELECT 1 AS number");
            // longer than the time after which an unusable primary is replaced
            session.run("SELECT pg_sleep(10)");
            assertTrue(session.truth("SELECT max(epoch) = ? FROM pgraft.failover_history", epoch));
            assertEquals(
                    "53300", assertThrows(SQLException.class, primary::connect).getSQLState());
        }
    }
}
