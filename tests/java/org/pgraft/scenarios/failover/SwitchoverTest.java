package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** An operator makes another server the primary. */
final class SwitchoverTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    /** The server is handing over; it ends the session; it admits no clients; the connection has ended. */
    private static final Set<String> RETRYABLE = Set.of("40001", "57P01", "57P03", "08006");

    @Test
    @Tag("core")
    void when_a_switchover_is_ordered_then_the_target_takes_over_with_all_commits() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode old = cluster.primary();
        TestNode target = cluster.standbys().get(1);
        String epoch = "SELECT max(epoch) FROM pgraft.failover_history";
        long before = old.number(epoch);

        TableLoad load = TableLoad.during(cluster, 4, running -> {
            running.awaitMore(100);
            // the primary answers before it ends its sessions
            assertEquals(target.name(), old.text("SELECT pgraft_switchover(?)", target.name()));
            Await.value(
                    "the target is the primary",
                    cluster::elections,
                    elections -> elections.get(0).contains(target.name()));
            running.awaitMore(100);
            running.slowDown();
            cluster.awaitStreaming();
        });
        cluster.assertSameData();
        load.assertKept();
        assertEquals(before + 1, target.number(epoch), "elections");
        // PostgreSQL writes the position of the fork to the history file of the timeline
        List<String> last = Await.value(
                "the time without a primary is recorded", () -> target.rows("""
                    SELECT old_primary, new_primary, reason, (timeline = epoch)::text,
                      (outage_seconds BETWEEN 0 AND 60)::text,
                      (strpos(pg_read_file('pg_wal/' || lpad(upper(to_hex(timeline)), 8, '0') || '.history'),
                              fork_lsn::text) > 0)::text,
                      (happened_at BETWEEN pg_postmaster_start_time() AND now())::text
                    FROM pgraft.failover_history ORDER BY epoch DESC LIMIT 1\
                    """).get(0), row -> row.get(4) != null);
        assertEquals(List.of(old.name(), target.name(), "switchover", "true", "true", "true", "true"), last);
        assertTrue(target.truth("SELECT count(*) > 0 FROM pgraft.events WHERE kind = 'primary_elected'"));
        assertTrue(old.log().contains("received fast shutdown request"), "the old primary has restarted");
        assertFalse(old.log().contains("pg_rewind"), "the old primary has not diverged");
    }

    /** Like a session that is about to answer a commit, such a session is active, but has no snapshot. */
    @Test
    void when_sessions_wait_for_keys_events_or_locks_then_a_switchover_does_not_wait_for_them(FailoverCluster cluster)
            throws Exception {
        TestNode old = cluster.primary();
        try (Session holder = old.connect()) {
            holder.run("SELECT * FROM pgraft_lock('job', '1 hour')");
            List<FutureTask<SQLException>> waits = List.of(
                    repeat(old, session -> session.run("SELECT * FROM pgraft_kv_watch('key')")),
                    repeat(old, session -> session.run("SELECT * FROM pgraft_lock('job')")),
                    repeat(
                            old,
                            session -> session.run(
                                    "SELECT * FROM pgraft_wait_event(?, '1 hour')",
                                    session.number("SELECT max(id) FROM pgraft.events"))));
            Await.until(
                    "the sessions wait",
                    () -> old.truth(
                            "SELECT count(*) = 3 FROM pg_stat_activity WHERE backend_type = 'client backend' AND"
                                    + " wait_event_type = 'Extension'"));

            cluster.switchOver(old);
            for (FutureTask<SQLException> wait : waits) {
                String state = wait.get().getSQLState();
                assertTrue(RETRYABLE.contains(state), state);
            }
        }
        assertEquals(0, old.logged("may not have answered a commit"));
    }

    private interface Call {
        void run(Session session) throws SQLException;
    }

    /** Repeats a call in a new session, and returns the error that ends it. */
    private static FutureTask<SQLException> repeat(TestNode node, Call call) {
        FutureTask<SQLException> task = new FutureTask<>(() -> {
            try (Session session = node.connect()) {
                while (true) {
                    call.run(session);
                }
            } catch (SQLException e) {
                return e;
            }
        });
        new Thread(task, "waiting").start();
        return task;
    }

    /** For example, to install an update: the standbys first, the primary last. */
    @Test
    void when_the_servers_are_restarted_one_after_the_other_then_clients_can_write_while_each_of_them_is_stopped(
            FailoverCluster cluster) throws Exception {
        List<TestNode> order = new ArrayList<>(cluster.standbys());
        order.add(cluster.primary());

        TableLoad load = TableLoad.during(cluster, 4, running -> {
            for (TestNode node : order) {
                cluster.awaitRecordedQuorum();
                cluster.stop(node, "fast");
                running.awaitMore(100);
                cluster.start(node);
            }
        });

        load.assertKept();
        cluster.assertSameData();
    }

    /** The new primary would otherwise keep all row versions since the switchover. */
    @Test
    void when_standbys_report_their_oldest_transaction_then_a_former_primary_forgets_it() throws Exception {
        FailoverCluster cluster =
                FailoverCluster.started(Map.of("hot_standby_feedback", "on", "wal_receiver_status_interval", "1s"));
        closeAfterTest(cluster.cluster());
        TestNode old = cluster.primary();
        String kept = "SELECT count(xmin) FROM pg_replication_slots";
        Await.until("both standbys have reported", () -> old.number(kept) == 2);

        old.text("SELECT pgraft_switchover()");
        Await.until("the old primary is a standby", () -> old.truth("SELECT pg_is_in_recovery()"));
        Await.until("the old primary keeps no row versions", () -> old.number(kept) == 0);
        Await.until("both standbys have reported again", () -> cluster.primary().number(kept) == 2);
    }

    /** So each client knows the outcome, and can repeat what has failed. */
    @Test
    void when_many_clients_commit_during_switchovers_then_errors_mean_that_nothing_was_committed(
            FailoverCluster cluster) throws Exception {
        TableLoad load = TableLoad.during(cluster, 16, running -> {
            for (int i = 0; i < 3; i++) {
                running.slowDown();
                cluster.awaitRecordedQuorum();
                TestNode old = cluster.primary();
                running.awaitMore(100);
                old.text("SELECT pgraft_switchover()");
                Await.until("another server is the primary", () -> !old.equals(cluster.primary()));
                running.awaitMore(100);
            }
        });
        load.assertKept();
        load.assertNoEffectOfFailures(RETRYABLE);
    }

    @Test
    void when_failover_on_shutdown_is_off_then_a_stopped_primary_remains_the_primary() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of("pgraft.failover_on_shutdown", "off"));
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        cluster.stop(primary, "fast");
        // a failover would have begun by then
        Await.until(
                "the others miss the primary",
                () -> standby.truth(
                        "SELECT count(*) = 1 FROM pgraft.failover_status WHERE name = ? AND state = 'unreachable'",
                        primary.name()));
        assertNull(standby.text("SELECT pgraft_primary()"));
        cluster.start(primary);
        assertEquals(primary, cluster.primary());
        assertEquals(
                "restarted", primary.text("SELECT reason FROM pgraft.failover_history ORDER BY epoch DESC LIMIT 1"));
    }
}
