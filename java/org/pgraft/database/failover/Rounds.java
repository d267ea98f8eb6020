package org.pgraft.database.failover;

import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.pgraft.node.runtime.BootClock;

/**
 * Runs a task regularly, and at once on request. The task chooses the {@link Pace}.
 *
 * <p>Thread-safe. The task runs on one thread.
 */
final class Rounds {
    /** After a change, so many rounds are not idle. The effects of a change reach all nodes within a few rounds. */
    private static final int ROUNDS_AFTER_CHANGE = 2;

    /** Between one and two ticks of the worker. */
    private static final long SPACING_NANOS = TimeUnit.MILLISECONDS.toNanos(150);

    private final Supplier<Pace> task;
    private final BootClock clock;
    private final AtomicLong sinceChange = new AtomicLong();
    private final AtomicBoolean requested = new AtomicBoolean();

    /** Null before {@link #begin}. */
    private volatile ScheduledExecutorService thread;

    /** The next regular round; null while a round runs. Only the thread uses it. */
    private Future<?> next;

    /** The pace before the current round. Only the thread uses it. */
    private Pace pace = Pace.FAST;

    /** When a tick has last requested a round. Only the worker's main thread uses it. */
    private long tickNanos = -SPACING_NANOS;

    /** @param task returns the slowest pace that it permits. It must not throw, because it would not run again */
    Rounds(Supplier<Pace> task, BootClock clock) {
        this.clock = clock;
        this.task = task;
    }

    /** How long the task had to wait for the current round at most, if the machine was not overloaded. */
    long plannedMillis() {
        return pace.millis;
    }

    /** Ends the idle pace. Unlike {@link #request}, frequent calls cause no additional rounds. */
    void changed() {
        if (sinceChange.getAndSet(0) > ROUNDS_AFTER_CHANGE) {
            request();
        }
    }

    /**
     * Called in a tick that has found a change of the server. A round that follows a tick records the current end of
     * the WAL; a regular one could record an older end.
     *
     * @return false if it is too early for a round, so that the next tick must call again
     */
    boolean serverChanged() {
        final long now = clock.nanos();
        if (now - tickNanos < SPACING_NANOS) {
            return false;
        }
        tickNanos = now;
        request();
        return true;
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
                sinceChange.set(0);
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
        pace = task.get();
        if (pace != Pace.IDLE) {
            sinceChange.set(0);
        } else if (sinceChange.incrementAndGet() <= ROUNDS_AFTER_CHANGE) {
            pace = Pace.STEADY;
        }
        next = thread.schedule(this::run, pace.millis, TimeUnit.MILLISECONDS);
    }
}
