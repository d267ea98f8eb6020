package org.pgraft.bench;

import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.node.runtime.EngineThreads;

/** Clients that update or read random rows of pgbench's largest table, on the server that is the primary. */
final class RandomRows {
    private static final int UPDATES_PER_SECOND = 1500;
    private static final int WRITERS = 16;
    private static final int READERS = 4;

    /** Many clients that connect at once would measure the CPU of this machine. */
    private static final long RECONNECT_MILLIS_PER_CLIENT = 50;

    private final LongAdder done = new LongAdder();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stopped;
    private volatile boolean paused;

    private RandomRows(FailoverCluster cluster, String statement, int clients, long intervalNanos) {
        for (int i = 0; i < clients; i++) {
            threads.add(EngineThreads.daemon("client " + i, () -> run(cluster, statement, clients, intervalNanos)));
        }
        threads.forEach(Thread::start);
    }

    static RandomRows update(FailoverCluster cluster) {
        return new RandomRows(
                cluster,
                "UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = ?",
                WRITERS,
                TimeUnit.SECONDS.toNanos(WRITERS) / UPDATES_PER_SECOND);
    }

    /** Reads without pauses. */
    static RandomRows read(FailoverCluster cluster) {
        return new RandomRows(cluster, "SELECT abalance FROM pgbench_accounts WHERE aid = ?", READERS, 0);
    }

    private void run(FailoverCluster cluster, String sql, int clients, long intervalNanos) {
        while (!stopped) {
            try (Session session = cluster.connect(120);
                    PreparedStatement statement = session.connection().prepareStatement(sql)) {
                int rows = (int) session.number("SELECT max(aid) FROM pgbench_accounts");
                for (long due = System.nanoTime();
                        !stopped;
                        due = Math.max(due + intervalNanos, System.nanoTime() - 10 * intervalNanos)) {
                    LockSupport.parkNanos(due - System.nanoTime());
                    if (paused) {
                        continue;
                    }
                    statement.setInt(1, 1 + ThreadLocalRandom.current().nextInt(rows));
                    statement.execute();
                    done.increment();
                }
            } catch (SQLException e) {
                // There is no primary. The rate shows that.
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RECONNECT_MILLIS_PER_CLIENT * clients));
            }
        }
    }

    /** Waits for some seconds, and returns the statements per second in them. */
    double rate(int seconds) throws InterruptedException {
        long before = done.sum();
        TimeUnit.SECONDS.sleep(seconds);
        return (double) (done.sum() - before) / seconds;
    }

    /** For updates only. */
    void setPaused(boolean paused) {
        this.paused = paused;
    }

    void stop() throws InterruptedException {
        stopped = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }
}
