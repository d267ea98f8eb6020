package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Slow disks delay elections, but do not prevent them. The disks stay slow until each test ends. */
@Tag("timing")
final class SlowDiskTest extends ClusterTest {
    private static final Duration SLOW = Duration.ofMillis(400);
    private static final Duration VERY_SLOW = Duration.ofMillis(1200);
    private static final String HANDS_OVER = "another server is going to take over as the primary";

    private FailoverCluster cluster;

    private TestNode start() throws Exception {
        return start("1s");
    }

    /** Starts a cluster with one row, and returns its primary, which is also the leader. */
    private TestNode start(String electionTimeout) throws Exception {
        cluster = FailoverCluster.prepared(
                FailoverCluster.Data.SAME,
                Map.of("fsync", "on", "pgraft.log_level", "info", "pgraft.election_timeout", electionTimeout));
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            FaultyDisk.installForServer(node);
        }
        cluster.form();
        TestNode primary = cluster.primary();
        primary.rows("CREATE TABLE item AS SELECT 1 AS number");
        cluster.makeLeader(primary);
        cluster.awaitRecordedQuorum();
        checkpoint();
        return primary;
    }

    /** Each file that the next checkpoint has to sync would prolong the test. */
    private void checkpoint() throws Exception {
        cluster.primary().rows("CHECKPOINT");
        cluster.awaitReplay();
        for (TestNode standby : cluster.standbys()) {
            standby.rows("CHECKPOINT");
        }
    }

    private static void slowDown(List<TestNode> nodes, Duration fsync) {
        nodes.forEach(node -> FaultyDisk.of(node).slowDown(fsync));
    }

    /** The first standby requests votes first, so the election waits for the vote of the second one. */
    private TestNode slowDownVoter(Duration fsync) throws InterruptedException {
        TestNode voter = cluster.standbys().get(1);
        slowDown(List.of(voter), fsync);
        return voter;
    }

    /**
     * A commit needs one fsync of the WAL on each server, as without pgraft. The commits are spread over several
     * reports to the leader. A checkpoint or an election can disturb an attempt, but an additional fsync shows in all
     * of them.
     */
    private void assertCommitsSyncOnlyTheWal(TestNode primary) throws InterruptedException {
        int commits = 10;
        Await.value(
                "each server syncs only its WAL, at most once for each commit",
                () -> {
                    slowDown(cluster.nodes(), Duration.ZERO);
                    for (int i = 0; i < commits; i++) {
                        primary.rows("INSERT INTO item SELECT 1 FROM pg_sleep(0.05)");
                    }
                    return cluster.nodes().stream()
                            .map(node -> FaultyDisk.of(node).affectedCalls())
                            .toList();
                },
                servers -> servers.stream()
                        .allMatch(fsyncs -> !fsyncs.isEmpty()
                                && fsyncs.size() <= commits
                                && fsyncs.stream().allMatch(fsync -> fsync.contains("/pg_wal/"))));
        cluster.nodes().forEach(node -> FaultyDisk.of(node).repair());
    }

    private void assertReplaced(TestNode former) throws Exception {
        cluster.successorOf(former);
        Await.value(
                "the new primary has the row, and commits",
                () -> {
                    try (Session session = cluster.connect(30)) {
                        return session.number("INSERT INTO item SELECT count(*) FROM item RETURNING number");
                    }
                },
                rows -> rows > 0);
    }

    @Test
    void when_the_disk_of_one_standby_is_slow_and_the_primary_is_killed_then_a_standby_takes_over() throws Exception {
        TestNode primary = start();
        assertCommitsSyncOnlyTheWal(primary);
        slowDownVoter(SLOW);

        cluster.kill(primary);

        assertReplaced(primary);
    }

    @Test
    void when_one_disk_is_very_slow_and_the_primary_is_killed_then_it_is_named_and_a_standby_takes_over()
            throws Exception {
        TestNode primary = start();
        TestNode fast = cluster.standbys().get(0);
        TestNode slow = slowDownVoter(VERY_SLOW);

        try (Session operator = fast.connect()) {
            cluster.kill(primary);
            Await.value(
                    "the other standby names the disk",
                    () -> operator.text("SHOW pgraft.problem"),
                    problem -> problem.contains("slow disk on " + slow.name()));
        }

        assertReplaced(primary);
    }

    @Test
    void when_all_disks_are_very_slow_and_the_primary_is_killed_then_a_standby_takes_over() throws Exception {
        TestNode primary = start();
        slowDown(cluster.nodes(), VERY_SLOW);

        cluster.kill(primary);

        assertReplaced(primary);
    }

    @Test
    void when_all_disks_are_slow_then_the_primary_stops_for_a_switchover_only_under_another_leader() throws Exception {
        switchOverWith(SLOW);
    }

    @Test
    void when_all_disks_are_very_slow_then_a_switchover_succeeds_while_clients_commit() throws Exception {
        switchOverWith(VERY_SLOW);
    }

    private void switchOverWith(Duration fsync) throws Exception {
        TestNode primary = start();
        List<TestNode> standbys = cluster.standbys();
        long leaders = leaders(standbys);

        TableLoad.during(cluster, 3, 20, new TableLoad.Timeouts(2, 30), load -> {
                    checkpoint();
                    slowDown(cluster.nodes(), fsync);
                    primary.rows("SELECT pgraft_switchover(?)", standbys.get(0).name());

                    Await.until("the primary begins to hand over", () -> primary.logged(HANDS_OVER) > 0);
                    assertTrue(leaders(standbys) > leaders, "a standby has become the leader");
                    assertEquals(standbys.get(0), cluster.successorOf(primary));
                    load.awaitMore(1);
                })
                .assertKept();
    }

    /** How often these nodes have become the leader. */
    private static long leaders(List<TestNode> nodes) {
        return nodes.stream()
                .mapToLong(node -> node.logged("this node is the leader in term"))
                .sum();
    }

    private void writeAndHandOverTo(List<TestNode> standbys) throws InterruptedException {
        Await.until("a standby is the leader", () -> {
            standbys.get(0).put("key", "value");
            standbys.get(0)
                    .rows(
                            "SELECT pgraft_transfer_leadership(?)",
                            standbys.get(0).id());
            return standbys.get(0).leads() || standbys.get(1).leads();
        });
    }

    @Test
    void when_the_disk_of_the_primary_is_very_slow_then_its_node_stays_the_leader() throws Exception {
        TestNode primary = start();
        long epoch = cluster.epoch();
        long term = primary.number("SELECT pgraft_get_term()");
        slowDown(List.of(primary), VERY_SLOW);

        for (int i = 0; i < 5; i++) {
            primary.put("key", "value");
        }

        assertEquals(term, primary.number("SELECT pgraft_get_term()"), "a new leader would interrupt the reads");
        assertEquals(epoch, cluster.epoch());
    }

    @Test
    void when_a_slow_primary_has_handed_over_the_leadership_then_that_returns_only_after_the_disk_has_recovered()
            throws Exception {
        TestNode primary = start();
        List<TestNode> standbys = cluster.standbys();
        long epoch = cluster.epoch();
        long led = leaders(List.of(primary));
        slowDown(List.of(primary), VERY_SLOW);
        writeAndHandOverTo(standbys);

        // longer than a return takes; there is nothing to wait for if nothing happens
        standbys.get(0).rows("SELECT pg_sleep(35)");
        assertEquals(led, leaders(List.of(primary)));
        assertEquals(epoch, cluster.epoch());

        FaultyDisk.of(primary).repair();
        Await.until("the primary is the leader again", primary::leads);
    }

    @Test
    void when_puts_wait_for_the_very_slow_disk_of_the_primary_then_reads_wait_much_less() throws Exception {
        TestNode primary = start();
        slowDown(List.of(primary), VERY_SLOW);
        int count = 8;
        FutureTask<Long> puts = new FutureTask<>(() -> {
            long begun = System.nanoTime();
            for (int i = 0; i < count; i++) {
                primary.put("key", "value");
            }
            return (System.nanoTime() - begun) / count;
        });

        long longestRead = 0;
        try (Session reader = primary.connect()) {
            new Thread(puts).start();
            while (!puts.isDone()) {
                long begun = System.nanoTime();
                reader.run("SELECT pgraft_kv_get('key'), pg_sleep(0.01) FROM item");
                longestRead = Math.max(longestRead, System.nanoTime() - begun);
            }
        }

        System.out.printf("longest read: %.2f s, average put: %.2f s%n", longestRead / 1e9, puts.get() / 1e9);
        assertTrue(longestRead < puts.get() / 2);
    }
}
