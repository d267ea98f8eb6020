package org.pgraft.node.runtime;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.pgraft.shared.os.BusyDisk;

/**
 * Detects an engine that hangs without an error, for example because a thread is blocked or died in a library. The
 * worker then restarts the engine.
 *
 * <p>A health check passes if there is nothing to do, or if there was progress since the last call. A check that does
 * not pass for longer than the limit is overdue. A gap between two calls counts as one second at most, so a process
 * that was suspended is not mistaken for one that hangs. Nor is one that waits for a {@link BusyDisk}.
 *
 * <p>Called by one thread, the worker's main thread, several times a second. The checks run about once a second.
 */
public final class Watchdog {
    private static final long STEP_MAX_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Calls within this interval return the last result. */
    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(900);

    private static final long PROBE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final BootClock clock;
    private final BooleanSupplier isDiskBusy;
    private final List<Check> checks = new ArrayList<>();
    private volatile long limitNanos;
    private long calledNanos;
    private long watchedNanos;
    private Optional<String> lastResult = Optional.empty();

    /** A health check, and how long it has not passed. */
    private static final class Check {
        private final String message;
        private final BooleanSupplier passes;
        private long failedNanos;

        Check(String message, BooleanSupplier passes) {
            this.message = message;
            this.passes = passes;
        }
    }

    /**
     * @param clock measures the time
     * @param limitMillis how long a check may fail
     */
    public Watchdog(BootClock clock, long limitMillis, BooleanSupplier isDiskBusy) {
        this.isDiskBusy = isDiskBusy;
        this.clock = clock;
        setLimit(limitMillis);
        calledNanos = clock.nanos();
    }

    /** Changes how long a check may fail, in milliseconds. Any thread. */
    public void setLimit(long limitMillis) {
        limitNanos = TimeUnit.MILLISECONDS.toNanos(limitMillis);
    }

    /**
     * Adds a health check.
     *
     * @param message what is wrong if the check fails
     * @param passes whether there is nothing to do, or there was progress since the last call
     */
    public void add(String message, BooleanSupplier passes) {
        checks.add(new Check(message, passes));
    }

    /** Adds a check that an executor runs tasks. */
    public void addTasks(String message, Executor executor) {
        add(message, new Probe(executor));
    }

    /** Adds a check that a counter advances until it reaches another one. */
    public void addProgress(String message, LongSupplier done, LongSupplier due) {
        final AtomicLong seen = new AtomicLong(Long.MIN_VALUE);
        add(message, () -> {
            final long now = done.getAsLong();
            return seen.getAndSet(now) != now || now >= due.getAsLong();
        });
    }

    /** The messages of the overdue checks; empty if there are none. */
    public Optional<String> overdue() {
        final long now = clock.nanos();
        if (now - calledNanos < CHECK_NANOS) {
            return lastResult;
        }
        final long step = Math.min(now - calledNanos, STEP_MAX_NANOS);
        watchedNanos += step;
        calledNanos = now;
        final List<String> overdue = new ArrayList<>();
        for (Check check : checks) {
            check.failedNanos = check.passes.getAsBoolean() ? 0 : BusyDisk.count(check.failedNanos, step, isDiskBusy);
            if (check.failedNanos > limitNanos) {
                overdue.add(check.message);
            }
        }
        lastResult = overdue.isEmpty() ? Optional.empty() : Optional.of(String.join("; ", overdue));
        return lastResult;
    }

    /** Submits an empty task to an executor. The next one follows once it has run. */
    private final class Probe implements BooleanSupplier {
        private final Executor executor;
        private volatile boolean open;
        private long nextAt;

        Probe(Executor executor) {
            this.executor = executor;
        }

        @Override
        public boolean getAsBoolean() {
            if (open) {
                return false;
            }
            if (watchedNanos >= nextAt) {
                nextAt = watchedNanos + PROBE_NANOS;
                open = true;
                try {
                    executor.execute(() -> open = false);
                } catch (RejectedExecutionException e) {
                    // An error has ended its thread.
                    return false;
                }
            }
            return true;
        }
    }
}
