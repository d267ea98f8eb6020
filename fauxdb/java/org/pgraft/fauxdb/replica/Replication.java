package org.pgraft.fauxdb.replica;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Waits until standbys have a commit. One query serves all waits, so a wait needs neither a thread nor a connection.
 *
 * <p>Thread-safe, but only one thread may call {@link #poll}.
 */
public final class Replication {
    private static final long INTERVAL_NANOS = Duration.ofMillis(100).toNanos();

    private static final class Wait {
        final CompletableFuture<Boolean> result = new CompletableFuture<>();
        final int standbys;
        final long version;
        /** The position of the primary in the first query after the commit; 0 until then. */
        long position;

        Wait(int standbys, long version) {
            this.standbys = standbys;
            this.version = version;
        }
    }

    private final Monitor monitor;
    private final Set<Wait> waits = ConcurrentHashMap.newKeySet();
    private final Semaphore arrivals = new Semaphore(0);
    private volatile int synchronous;
    private long arrivalNanos = System.nanoTime();
    private long markNanos = System.nanoTime();
    private long markPosition;

    public Replication(Monitor monitor) {
        this.monitor = monitor;
    }

    /** The number of standbys that have a commit when it returns, according to the last query. */
    public int synchronous() {
        return synchronous;
    }

    public int waiting() {
        return waits.size();
    }

    /**
     * Completes with true when so many standbys have flushed all commits that have returned. Canceling it ends the
     * wait.
     *
     * @param version the version of the status before the commit; the result is false if the server has not been the
     *     primary since then
     */
    public CompletableFuture<Boolean> await(int standbys, long version) {
        Wait wait = new Wait(standbys, version);
        waits.add(wait);
        wait.result.whenComplete((result, canceled) -> waits.remove(wait));
        arrivals.release();
        return wait.result;
    }

    /**
     * Sleeps until a query is due, and ends the waits that it decides. The pause grows with the age of the latest wait.
     */
    public void poll() {
        long pause =
                waits.isEmpty() ? INTERVAL_NANOS : Math.min(INTERVAL_NANOS, (System.nanoTime() - arrivalNanos) / 4);
        try {
            if (arrivals.tryAcquire(pause, TimeUnit.NANOSECONDS)) {
                arrivals.drainPermits();
                arrivalNanos = System.nanoTime();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        // The position in the result may be before the commit of a wait that arrives during the query.
        List<Wait> earlier = List.copyOf(waits);
        Standbys standbys = monitor.standbys();
        updateSynchronous(standbys);
        for (Wait wait : earlier) {
            if (standbys == null || standbys.version() != wait.version) {
                wait.result.complete(false);
            } else {
                wait.position = wait.position == 0 ? standbys.primaryPosition() : wait.position;
                if (standbys.countAt(wait.position) >= wait.standbys) {
                    wait.result.complete(true);
                }
            }
        }
    }

    /**
     * If standbys stop confirming, pgraft stops waiting for them, and the blocked commits return before the next query.
     * So a standby counts only while it is less than an interval behind.
     */
    private void updateSynchronous(Standbys standbys) {
        if (standbys == null) {
            synchronous = 0;
        } else if (System.nanoTime() - markNanos >= INTERVAL_NANOS) {
            synchronous = Math.min(standbys.synchronous(), standbys.countAt(markPosition));
            markPosition = standbys.primaryPosition();
            markNanos = System.nanoTime();
        }
    }
}
