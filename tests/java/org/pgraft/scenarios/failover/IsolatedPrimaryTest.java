package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.sql.SQLException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Sessions wait for the primary lease, unless the other members do not respond and can replace the primary. */
final class IsolatedPrimaryTest extends ClusterTest {
    /**
     * How sessions of a fenced primary end: a commit without an answer, an idle session, and a statement that waits.
     */
    private static final Set<String> FENCED = Set.of("08006", "57P01", "57P03");

    /** No test waits that long. */
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of("pgraft.fence_wait", "1h"));

    /** Repeats a query until it fails. */
    private static SQLException endOf(Session session) {
        while (true) {
            try {
                session.run("TABLE item");
            } catch (SQLException e) {
                return e;
            }
        }
    }

    private static void assertFenced(SQLException error) {
        assertTrue(FENCED.contains(error.getSQLState()), () -> error.getSQLState() + " " + error.getMessage());
    }

    @Test
    void when_the_primary_is_isolated_then_its_sessions_end_before_fence_wait_has_passed(FailoverCluster cluster)
            throws Exception {
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        TestNode isolated = cluster.primary();
        isolated.rows("CREATE TABLE item (number int)");
        // otherwise no standby could take over
        cluster.awaitRecordedQuorum();
        // Another test restarts this engine, which decides nothing before it has applied the log. A put waits for that.
        isolated.put("applied", "yes");
        try (Session idle = isolated.connect();
                Session reader = isolated.connect();
                Session writer = isolated.connect()) {
            cluster.cluster().isolate(isolated);
            CompletableFuture<SQLException> write =
                    CompletableFuture.supplyAsync(() -> writer.failure("INSERT INTO item VALUES (1)"));
            CompletableFuture<SQLException> read = CompletableFuture.supplyAsync(() -> endOf(reader));
            Await.until(
                    "the server ends its sessions",
                    () -> isolated.truth("SELECT count(*) > 0 FROM pgraft.events WHERE kind = 'primary_fenced'"));
            assertFenced(write.get());
            assertFenced(read.get());
            assertFenced(idle.failure("TABLE item"));
        }
        assertNotEquals(isolated, cluster.primary());
    }

    @Test
    void when_only_the_engine_of_the_primary_crashes_then_its_sessions_wait_until_it_runs_again(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        Await.until("the leader is on the node of the primary", () -> {
            primary.rows("SELECT pgraft_transfer_leadership(?)", primary.number());
            return primary.leads();
        });
        try (Session session = primary.connect()) {
            session.run("CREATE TABLE item (number int)");
            long worker = primary.worker();
            primary.signal(worker, "STOP");
            // then the primary lease has expired, too
            TestCluster.leaderAmong(cluster.cluster().others(primary));
            primary.signal(worker, "ABRT");
            primary.signal(worker, "CONT");
            session.run("INSERT INTO item VALUES (1)");
        }
        assertEquals(primary, cluster.primary());
    }

    @Test
    void when_failover_is_paused_then_the_sessions_of_an_isolated_primary_wait_for_the_network(FailoverCluster cluster)
            throws Exception {
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        TestNode isolated = cluster.primary();
        try (Session session = isolated.connect()) {
            session.run("CREATE TABLE item (number int)");
            session.run("SELECT pgraft_failover_pause()");
            // if another node leads, this one may not know of the pause yet
            session.run("SELECT pgraft_log_sync_with_leader()");
            cluster.cluster().isolate(isolated);
            Await.until(
                    "the primary notices it",
                    () -> session.truth(
                            "SELECT state = 'waiting' FROM pgraft.failover_status WHERE name = ?", isolated.name()));
            // A fenced server still shows its log.
            session.run("SELECT pgraft_log_get_entry(pgraft_get_applied_index())");
            cluster.cluster().heal();
            session.run("INSERT INTO item VALUES (1)");
            session.run("SELECT pgraft_failover_resume()");
        }
        assertEquals(isolated, cluster.primary());
    }
}
