package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Load;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** A node that needs entries which are no longer in the log gets a snapshot. Writes continue meanwhile. */
final class SnapshotCatchUpTest extends ClusterTest {
    private static final int STORED_MEGABYTES = 40;

    /**
     * Longest allowed time without an acknowledged write: longer than an election, shorter than a snapshot transfer.
     */
    private static final long MAX_PAUSE_NANOS = 15_000_000_000L;

    @Test
    void when_a_node_catches_up_by_snapshot_then_writes_continue() throws Exception {
        TestCluster cluster = cluster(
                3,
                Map.of(
                        "pgraft.snapshot_interval",
                        "100",
                        "pgraft.max_log_entries",
                        "10",
                        "pgraft.command_timeout",
                        "30s"));
        TestNode leader = cluster.leader();
        TestNode down = cluster.follower();
        List<TestNode> running = cluster.others(down);
        for (int i = 0; i < 50; i++) {
            leader.put("before/" + i, "value " + i);
        }
        long lastIndex = down.number("SELECT coalesce(last_log_index, 0) FROM pgraft_node_status()");
        down.kill();
        try (Session session = leader.connect()) {
            for (int i = 0; i < STORED_MEGABYTES; i++) {
                session.run("SELECT pgraft_kv_put(?, repeat('v', 1000000))", "large/" + i);
            }
            session.run("SELECT pgraft_snapshot()");
        }
        Await.until(
                "the entries that " + down + " needs are purged",
                () -> leader.number("SELECT first_log_index FROM pgraft_node_status()") > lastIndex + 1);

        List<Integer> perSecond = new ArrayList<>();
        Load load = Load.during(running, 4, writing -> {
            writing.awaitMore(50);
            Progress progress = Progress.watch(writing);
            down.start();
            Await.until(down + " has caught up", () -> down.truth("SELECT pgraft_log_sync_with_leader()"));
            perSecond.addAll(progress.end());
            assertTrue(
                    progress.longestPauseNanos() < MAX_PAUSE_NANOS,
                    () -> "no write was acknowledged for " + progress.longestPauseNanos() / 1_000_000 + " ms");
            Await.until(
                    "the node has a snapshot",
                    () -> down.number("SELECT coalesce(snapshot_index, 0) FROM pgraft_node_status()") > lastIndex);
            writing.awaitMore(50);
        });
        System.out.println("writes acknowledged in each second while " + down + " caught up: " + perSecond);
        assertEquals(0, load.errors(), "no write failed");
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
    }

    /** Counts acknowledged writes per second in its own thread. */
    private static final class Progress {
        private final Load load;
        private final List<Integer> perSecond = new ArrayList<>();
        private final Thread thread = new Thread(this::count, "progress");
        private volatile boolean ended;
        private long pauseNanos;

        private Progress(Load load) {
            this.load = load;
        }

        static Progress watch(Load load) {
            Progress progress = new Progress(load);
            progress.thread.start();
            return progress;
        }

        List<Integer> end() throws InterruptedException {
            ended = true;
            thread.join();
            return perSecond;
        }

        /** Longest time without an acknowledged write. Valid after {@link #end}. */
        long longestPauseNanos() {
            return pauseNanos;
        }

        private void count() {
            int seen = load.count();
            int countBefore = seen;
            long second = System.nanoTime();
            long lastWrite = second;
            while (!ended) {
                try {
                    Thread.sleep(20);
                } catch (InterruptedException e) {
                    return;
                }
                long now = System.nanoTime();
                int count = load.count();
                pauseNanos = Math.max(pauseNanos, now - lastWrite);
                if (count > seen) {
                    seen = count;
                    lastWrite = now;
                }
                if (now - second >= 1_000_000_000L) {
                    perSecond.add(count - countBefore);
                    countBefore = count;
                    second = now;
                }
            }
        }
    }
}
