package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.BalancedSession;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.Prometheus;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * Load balancers end the sessions of a server whose health check fails. So the check passes as long as its sessions
 * work.
 */
final class HealthCheckTest extends ClusterTest {
    @Test
    void when_the_leader_or_the_primary_changes_then_load_balancers_end_no_session_that_works() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        Map<TestNode, String> pages = Prometheus.enableMetrics(cluster.nodes());
        cluster.form();
        TestNode primary = cluster.primary();
        TestNode leader = cluster.standbys().get(0);
        TestNode standby = cluster.standbys().get(1);
        primary.rows("CREATE TABLE item (number int)");

        Await.until(
                "a standby is the leader",
                () -> leader.leads() || leader.truth("SELECT pgraft_transfer_leadership(?)", leader.number()));
        String writing = "http://" + pages.get(primary) + "/primary";
        String reading = "http://" + pages.get(standby) + "/replica?lag=10MB";
        try (BalancedSession writer = new BalancedSession(primary, writing, "INSERT INTO item VALUES (1)");
                BalancedSession reader = new BalancedSession(standby, reading, "SELECT count(*) FROM item")) {
            writer.awaitMore(10);
            reader.awaitMore(10);
            // the primary lease expires before there is another leader, and statements wait
            cluster.pause(leader);
            Await.until("another member is the leader", () -> primary.leads() || standby.leads());
            writer.awaitMore(10);
            cluster.resume(leader);
            cluster.awaitRecordedQuorum();

            cluster.primary().text("SELECT pgraft_switchover(?)", leader.name());
            Await.until(leader + " is the primary", () -> leader.equals(cluster.primary()));
            reader.awaitMore(10);
            writer.assertNotEndedEarly();
            reader.assertNotEndedEarly();
        }
    }

    @Test
    void when_a_standby_has_restarted_or_is_isolated_then_its_earlier_state_passes_no_check() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        Map<TestNode, String> pages = Prometheus.enableMetrics(cluster.nodes());
        cluster.form();
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        String page = "http://" + pages.get(standby);

        primary.host().closePort(primary.host().serverPort(), standby.host());
        standby.stop("fast");
        standby.startServer();
        Await.until(
                "it can be read, but does not stream",
                () -> standby.number("SELECT count(*) FROM pg_class") > 0
                        && status(page + "/ready") == 200
                        && standby.truth(
                                "SELECT state = 'connecting' FROM pgraft.failover_status WHERE name = ?",
                                standby.name()));
        for (String check : List.of("/readiness", "/replica", "/read-only-sync", "/async")) {
            assertEquals(503, status(page + check), check);
        }
        primary.host().heal();
        Await.until("it counts for commits", () -> status(page + "/read-only-sync") == 200);

        cluster.cluster().isolate(standby);
        Await.until("it no longer claims to count", () -> status(page + "/read-only-sync") == 503);
        assertEquals(200, status(page + "/replica"));
        cluster.cluster().heal();
        Await.until("it counts again", () -> status(page + "/read-only-sync") == 200);
    }

    private static int status(String page) throws IOException {
        HttpURLConnection request = (HttpURLConnection) URI.create(page).toURL().openConnection();
        try {
            return request.getResponseCode();
        } finally {
            request.disconnect();
        }
    }
}
