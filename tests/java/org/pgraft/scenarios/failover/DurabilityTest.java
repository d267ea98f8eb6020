package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.Standby;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.WaitingCommit;
import org.pgraft.scenarios.ClusterTest;

/** An acknowledged commit is on a majority of the servers. */
final class DurabilityTest extends ClusterTest {
    @Test
    void when_durability_is_strict_and_too_few_standbys_are_available_then_commits_wait() throws Exception {
        FailoverCluster cluster =
                FailoverCluster.started(Map.of("pgraft.durability", "strict", "pgraft.standby_timeout", "1s"));
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        primary.rows("CREATE TABLE item (number int)");

        PausedReceivers receivers = PausedReceivers.of(cluster);
        CompletableFuture<?> commit = WaitingCommit.begin(primary, "INSERT INTO item VALUES (1)");
        Await.until(
                "the standbys no longer count",
                () -> primary.text("SHOW synchronous_standby_names").equals("ANY 1 (pgraft_none)"));
        WaitingCommit.await(primary);
        assertEquals(0, primary.number("SELECT count(*) FROM item"));
        String reason = "commits wait for more standbys, because pgraft.durability is \"strict\"";
        Await.value(
                "the status explains it",
                () -> primary.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", primary.name()),
                reason::equals);
        Await.until("the log explains it", () -> primary.log().contains(reason));

        receivers.resume();
        commit.get();
        cluster.assertSameData();
    }

    @Test
    void when_durability_is_strict_and_the_primary_restarts_alone_then_clients_wait() throws Exception {
        FailoverCluster cluster =
                FailoverCluster.started(Map.of("pgraft.durability", "strict", "pgraft.standby_timeout", "1s"));
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        PausedReceivers receivers = PausedReceivers.of(cluster);
        awaitNoStandbyCounts(standby);

        // all processes of the server restart
        primary.signal(primary.number("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"), "KILL");

        Await.value(
                "the status explains it",
                () -> standby.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", primary.name()),
                "clients wait for more standbys, because pgraft.durability is \"strict\""::equals);
        receivers.resume();
        assertEquals(primary, cluster.primary());

        // the way out if nobody can wait for the standbys
        cluster.awaitRecordedQuorum();
        receivers = PausedReceivers.of(cluster);
        awaitNoStandbyCounts(standby);
        primary.set("pgraft.durability", "quorum");
        cluster.stop(primary, "fast");
        cluster.start(primary);
        assertEquals(primary, cluster.primary());
        receivers.resume();
    }

    private static void awaitNoStandbyCounts(TestNode node) throws InterruptedException {
        Await.until(
                "the standbys no longer count",
                () -> node.truth("SELECT coalesce(NOT bool_or(synchronous), false) FROM pgraft.failover_status"));
        Await.until("elections do not need the standbys, so the Raft log no longer grows", () -> {
            String last = "SELECT last_log_index FROM pgraft_node_status()";
            long before = node.number(last);
            Thread.sleep(1000);
            return before == node.number(last);
        });
    }

    private FailoverCluster asynchronousCluster() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(
                FailoverCluster.Data.SAME, Map.of("pgraft.durability", "async", "pgraft.max_failover_lag", "1MB"));
        closeAfterTest(cluster.cluster());
        cluster.startAll();
        cluster.primary().rows("CREATE EXTENSION pgraft");
        cluster.primary().rows("CREATE TABLE item (number int)");
        cluster.awaitReplay();
        return cluster;
    }

    @Test
    void when_a_failover_loses_commits_then_the_history_has_their_number() throws Exception {
        FailoverCluster cluster = asynchronousCluster();
        TestNode primary = cluster.primary();
        PausedReceivers receivers = PausedReceivers.of(cluster);
        for (int i = 0; i < 3; i++) {
            primary.rows("INSERT INTO item VALUES (1)");
        }
        cluster.kill(primary);
        receivers.end();

        TestNode successor = cluster.primary();
        assertEquals(0, successor.number("SELECT count(*) FROM item"));
        cluster.start(primary);
        Await.until(
                "the old primary has counted its commits",
                () -> successor.truth("SELECT count(*) = 1 FROM pgraft.failover_history WHERE lost_commits >= 3"));
        Await.until(
                "they are reported",
                () -> successor.truth("SELECT count(*) = 1 FROM pgraft.events WHERE kind = 'commits_lost'"));
        cluster.awaitReplay();
    }

    /** Kills the primary while the standbys lack more than pgraft.max_failover_lag, and awaits that status. */
    private static void killFarAhead(FailoverCluster cluster, TestNode primary, TestNode standby) throws Exception {
        PausedReceivers receivers = PausedReceivers.of(cluster);
        primary.rows("INSERT INTO item VALUES (1)");
        primary.rows("SELECT pg_logical_emit_message(true, 'test', repeat('x', 2000000))");
        Await.until(
                "the leader knows that the standbys are behind",
                () -> standby.truth(
                        "SELECT coalesce(min(lag_bytes), 0) > 2000000 FROM pgraft.failover_status WHERE role ="
                                + " 'standby'"));
        cluster.kill(primary);
        receivers.end();
        String reason =
                "no primary: waiting for " + primary.name() + "; the others may lack more than pgraft.max_failover_lag";
        Await.value(
                "no standby takes over",
                () -> standby.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", standby.name()),
                reason::equals);
    }

    @Test
    void when_commits_do_not_wait_then_only_a_server_that_lacks_little_takes_over() throws Exception {
        FailoverCluster cluster = asynchronousCluster();
        TestNode primary = cluster.primary();
        killFarAhead(cluster, primary, cluster.standbys().get(0));

        cluster.start(primary);
        assertEquals(primary, cluster.primary());
        assertEquals(1, primary.number("SELECT number FROM item"));
        cluster.awaitReplay();
        cluster.kill(primary);
        assertNotEquals(primary, cluster.primary());
        assertEquals(1, cluster.primary().number("SELECT number FROM item"));
    }

    @Test
    void when_two_of_five_servers_fail_then_the_only_standby_with_the_last_commit_takes_over() throws Exception {
        // all standbys count during the whole test
        FailoverCluster cluster = FailoverCluster.prepared(
                5, FailoverCluster.Data.SAME, Map.of("pgraft.standby_timeout", "1h"), Build.plain());
        cluster.form();
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        TestNode complete = standbys.get(3);
        primary.rows("CREATE TABLE item (number int)");
        // PostgreSQL alone admits a diverged standby only if its WAL ends in the file in which the timelines fork
        primary.rows("SELECT pg_switch_wal()");
        cluster.awaitReplay();

        PausedReceivers receivers = PausedReceivers.of(standbys.subList(0, 2));
        primary.rows("INSERT INTO item VALUES (1)");
        cluster.kill(standbys.get(2));
        PausedReceivers last = PausedReceivers.of(List.of(complete));
        WaitingCommit.begin(primary, "SELECT pg_logical_emit_message(true, 'test', repeat('x', 4000000))");
        cluster.kill(primary);
        last.end();
        receivers.end();

        assertEquals(complete, cluster.primary());
        assertEquals(1, complete.number("SELECT number FROM item"));
        assertDoesNotCount(primary, complete, standbys.subList(0, 2));
    }

    /**
     * The diverged server has a later position than the new primary. PostgreSQL alone would take it for a confirmation.
     */
    private static void assertDoesNotCount(TestNode diverged, TestNode primary, List<TestNode> standbys)
            throws Exception {
        // While this commit waits, the quorum cannot be replaced. So the diverged server is not rewound.
        PausedReceivers receivers = PausedReceivers.of(standbys.subList(0, 1));
        CompletableFuture<?> commit = WaitingCommit.begin(primary, "INSERT INTO item VALUES (2)");
        diverged.startServer();
        Await.value(
                "the diverged server is not admitted",
                () -> primary.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", diverged.name()),
                "waiting until it no longer counts for commits"::equals);
        Standby.awaitReplay(standbys.get(1), primary);
        // one standby has it, but two must confirm it
        WaitingCommit.await(primary);
        assertFalse(commit.isDone());
        receivers.resume();
        commit.get();
    }
}
