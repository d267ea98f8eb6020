package org.pgraft.failover.service;

import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.pgraft.config.FailoverSettings;
import org.pgraft.failover.Desired;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.LeaderView;
import org.pgraft.failover.ServerReport;

/**
 * Runs a task regularly, and at once when something has changed.
 *
 * <p>Thread-safe. The task runs on one thread.
 */
final class Rounds {
    /** Milliseconds between two regular rounds. */
    static final long MILLIS = 50;

    /** The same if {@link #isRare}. */
    static final long RARE_MILLIS = 200;

    private final LongSupplier task;
    private final AtomicBoolean requested = new AtomicBoolean();

    /** Null before {@link #begin}. */
    private volatile ScheduledExecutorService thread;

    /** The next regular round; null while a round runs. Only the thread uses it. */
    private Future<?> next;

    /** @param task returns the milliseconds until its next run. It must not throw, because it would not run again */
    Rounds(LongSupplier task) {
        this.task = task;
    }

    /**
     * Whether regular rounds can be rare, because this server is a standby of a primary that serves clients. Everything
     * for which a failover waits then requests a round. With asynchronous replication, each node must always know how
     * much the primary has written, because it can become the leader.
     *
     * @param ledElsewhere whether another node is the Raft leader and can act as such
     */
    static boolean isRare(
            ServerReport own, Desired desired, FailoverState state, LeaderView seen, boolean ledElsewhere) {
        return ledElsewhere
                && seen.served()
                && desired.action() == Desired.Action.FOLLOW
                && own.upstream().receiving()
                && state.lossMax() == FailoverSettings.NO_LOSS;
    }

    void begin(ScheduledExecutorService executor) {
        thread = executor;
        request();
    }

    /** Requests a round. It sees everything that happened before this call. */
    void request() {
        final ScheduledExecutorService executor = thread;
        if (executor != null && requested.compareAndSet(false, true)) {
            executor.execute(() -> {
                requested.set(false);
                if (next != null) {
                    next.cancel(false);
                }
                run();
            });
        }
    }

    private void run() {
        // A task that cancels itself would lose its exception.
        next = null;
        next = thread.schedule(this::run, task.getAsLong(), TimeUnit.MILLISECONDS);
    }
}
