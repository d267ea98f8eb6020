package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** A standby takes over when the primary fails, and only then. */
final class FailoverTest extends ClusterTest {
    private static final int FENCE_WAIT_SECONDS = 10;

    /**
     * How sessions of a replaced primary end. It restarts as a standby, which closes the connections. The other errors
     * occur if sessions end before that: because the primary is isolated, or because pgraft.fence_wait expires on a
     * busy machine.
     */
    private static final String[] REPLACED = {"08006", "57P01", "57P03"};

    /** Sessions wait long enough for the election of a Raft leader on a busy machine. */
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of("pgraft.fence_wait", FENCE_WAIT_SECONDS + "s"));

    private interface Fault {
        void inject(FailoverCluster cluster, TestNode primary) throws Exception;
    }

    private enum Primary {
        /** A session can notice the end of the postmaster before it is killed itself. */
        KILLED(FailoverCluster::kill, "08006", "57P01"),
        WITHOUT_POSTMASTER(FailoverCluster::killPostmaster, "57P01"),
        HUNG(FailoverCluster::pause, REPLACED),
        ISOLATED((cluster, primary) -> cluster.cluster().isolate(primary), REPLACED);

        private final Fault fault;

        /** SQLSTATEs with which its sessions can end. */
        private final Set<String> errors;

        Primary(Fault fault, String... errors) {
            this.fault = fault;
            this.errors = Set.of(errors);
        }
    }

    @ParameterizedTest
    @EnumSource
    @Tag("core")
    void when_the_primary_fails_then_a_standby_takes_over_with_all_commits(Primary state, FailoverCluster cluster)
            throws Exception {
        assumeTrue(
                state != Primary.ISOLATED
                        || cluster.cluster().isolationObstacle().isEmpty(),
                "the network cannot be cut");
        TestNode failed = cluster.primary();
        Map<TestNode, String> starts = new HashMap<>();
        for (TestNode standby : cluster.standbys()) {
            starts.put(standby, startOf(standby));
        }

        TableLoad load = TableLoad.during(cluster, 4, running -> {
            running.awaitMore(200);
            Session old = failed.connect();
            state.fault.inject(cluster, failed);
            running.awaitMore(200);
            TestNode successor = cluster.primary();
            assertNotEquals(failed, successor);
            assertTrue(outageSeconds(failed, successor) > 0);
            CompletableFuture<SQLException> refused =
                    CompletableFuture.supplyAsync(() -> old.failure("SELECT count(*) FROM load"));
            running.slowDown();
            cluster.repair();
            String error = refused.get().getSQLState();
            assertTrue(state.errors.contains(error), () -> "a session of the old primary ended with " + error);
            cluster.awaitStreaming();
            running.awaitMore(100);
        });

        load.assertKept();
        for (TestNode standby : starts.keySet()) {
            assertEquals(starts.get(standby), startOf(standby), standby + " has restarted");
        }
    }

    @Test
    void when_a_test_forms_a_cluster_then_its_members_connect_as_after_init(FailoverCluster cluster) throws Exception {
        assertEquals(2, cluster.primary().number("""
            SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)
            WHERE ssl AND usename ^@ 'pgraft_member_'
            """));
        for (TestNode standby : cluster.standbys()) {
            assertTrue(standby.text("SELECT conninfo FROM pg_stat_wal_receiver").contains("channel_binding=require"));
            assertEquals("on", standby.text("SHOW pgraft.tls_enabled"));
            assertEquals("off", standby.text("SHOW pgraft.allow_insecure"));
        }
    }

    private static String startOf(TestNode node) throws Exception {
        return node.text("SELECT pg_postmaster_start_time()");
    }

    /** The duration is recorded after the new primary has admitted clients. */
    private static double outageSeconds(TestNode failed, TestNode successor) throws InterruptedException {
        return Double.parseDouble(Await.value(
                "the history has the duration of the outage",
                () -> successor.text("""
                    SELECT outage_seconds FROM pgraft.failover_history
                    WHERE old_primary = ? AND new_primary = ? AND reason = 'lost' ORDER BY epoch DESC LIMIT 1\
                    """, failed.name(), successor.name()),
                found -> true));
    }

    /** The first request waits until the server has handed over. */
    @ParameterizedTest
    @ValueSource(strings = {"INT", "QUIT"})
    @Tag("ci")
    void when_a_second_request_stops_the_primary_while_it_hands_over_then_a_standby_takes_over_with_all_commits(
            String second, FailoverCluster cluster) throws Exception {
        TestNode stopped = cluster.primary();
        long postmaster = stopped.processes().get(0);
        long checkpointer = stopped.number("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
        String begin = "another server is going to take over as the primary";
        long before = stopped.logged(begin);
        // otherwise no server could take over; without its checkpointer, the server cannot change this
        cluster.awaitRecordedQuorum();

        TableLoad load = TableLoad.during(cluster, 4, running -> {
            running.awaitMore(100);
            // the server writes a checkpoint before it refuses clients
            stopped.signal(checkpointer, "STOP");
            stopped.signal(postmaster, "TERM");
            Await.until(stopped + " begins to hand over", () -> stopped.logged(begin) > before);
            stopped.signal(postmaster, second);
            stopped.signal(checkpointer, "CONT");
            Await.until(stopped + " has stopped", () -> !stopped.hasProcesses());
            running.awaitMore(100);
        });

        load.assertKept();
    }

    @Test
    void when_the_disk_of_the_primary_is_full_then_a_standby_takes_over_and_the_old_primary_follows_when_there_is_space(
            FailoverCluster cluster) throws Exception {
        TestNode failed = cluster.primary();
        TableLoad load = TableLoad.during(cluster, 4, running -> {
            running.awaitMore(100);
            // so the clients can write until all processes have the limit
            failed.rows("SELECT pg_switch_wal()");
            failed.expectFailure();
            try (Session session = failed.connect()) {
                limitFiles(failed, "1000000");
                session.failure("SELECT pg_logical_emit_message(false, 'fills', repeat('the disk', 2000000))");
            }
            Await.until("a standby takes over", () -> !failed.equals(cluster.primary()));
            running.awaitMore(100);
        });
        load.assertKept();
        TestNode successor = cluster.primary();
        Await.until(failed + " follows, although nobody has started it", () -> {
            // repeated, because a process can start others meanwhile
            limitFiles(failed, "unlimited");
            return successor.truth(
                    "SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = ? AND state = 'streaming'",
                    "pgraft_" + failed.name());
        });
    }

    /** Sets how many bytes a file can have when a process of this server writes to it. */
    private static void limitFiles(TestNode node, String limit) {
        node.host().run("sh", "-c", """
            for pid in $(find /proc -maxdepth 2 -name cwd -lname "$1" 2>/dev/null | cut -d / -f 3); do
              prlimit --pid "$pid" --fsize="$2": || [ ! -e "/proc/$pid" ] || exit 1
            done
            """, "sh", node.data(), limit).orFail("prlimit");
    }

    @Test
    void when_only_the_engine_of_the_primary_hangs_then_failover_waits_for_it_before_a_standby_takes_over(
            FailoverCluster cluster) throws Exception {
        TestNode failed = cluster.primary();
        failed.signal(failed.worker(), "STOP");
        TestNode successor = Await.value("a standby takes over", cluster::primary, found -> !found.equals(failed));
        double outage = outageSeconds(failed, successor);
        assertTrue(outage >= FENCE_WAIT_SECONDS, () -> "failover waited only " + outage + " s");
    }

    @Test
    void when_the_raft_leader_fails_then_the_primary_and_its_sessions_stay(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        TestNode leader = cluster.standbys().get(0);
        try (Session session = primary.connect()) {
            session.run("CREATE TABLE item (number int)");
            transferLeadership(leader);
            Await.value(
                    "the leadership moves to the node of the primary",
                    Await.SLOW_DEADLINE,
                    primary::leads,
                    leads -> leads);
            transferLeadership(leader);
            cluster.kill(leader);
            session.run("INSERT INTO item VALUES (1)");
            cluster.cluster().leader();
            session.run("INSERT INTO item VALUES (2)");
        }
        assertEquals(primary, cluster.primary());
    }

    @Test
    void when_only_a_standby_is_left_then_it_can_be_read_also_after_a_restart(FailoverCluster cluster)
            throws Exception {
        cluster.primary().rows("CREATE TABLE item AS SELECT 1 AS number");
        cluster.awaitReplay();
        TestNode left = cluster.standbys().get(0);
        TestNode primary = cluster.primary();
        // in this order, so that the remaining standby cannot take over
        cluster.kill(cluster.standbys().get(1));
        cluster.kill(primary);
        Await.until("there is no leader", () -> left.number("SELECT pgraft_get_leader()") == 0);
        assertEquals(1, left.number("SELECT number FROM item"));
        cluster.stop(left, "fast");
        cluster.start(left);
        assertEquals(1, left.number("SELECT number FROM item"));
    }

    private static void transferLeadership(TestNode node) throws InterruptedException {
        Await.until(node + " leads", () -> {
            node.rows("SELECT pgraft_transfer_leadership(?)", node.number());
            return node.leads();
        });
    }
}
