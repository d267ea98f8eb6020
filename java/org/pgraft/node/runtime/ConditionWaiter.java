package org.pgraft.node.runtime;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Waits until a condition holds or a deadline passes. Thread-safe; does not block a thread.
 *
 * @param scheduler evaluates the conditions
 */
public record ConditionWaiter(BootClock clock, ScheduledExecutorService scheduler) {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** Evaluates a condition every 10 ms. The result is false if the deadline passed first. */
    public CompletableFuture<Boolean> until(BooleanSupplier condition, long deadlineNanos) {
        final CompletableFuture<Boolean> outcome = new CompletableFuture<>();
        final Runnable poll = new Runnable() {
            @Override
            public void run() {
                if (condition.getAsBoolean()) {
                    outcome.complete(true);
                } else if (isExpired(deadlineNanos)) {
                    outcome.complete(false);
                } else {
                    scheduler.schedule(this, POLL_NANOS, TimeUnit.NANOSECONDS);
                }
            }
        };
        poll.run();
        return outcome;
    }

    /** Waits for an event. If the deadline passes first, the event is cancelled and the result is false. */
    public CompletableFuture<Boolean> until(CompletableFuture<Void> event, long deadlineNanos) {
        if (event.isDone()) {
            return CompletableFuture.completedFuture(true);
        }
        final CompletableFuture<Boolean> outcome = event.thenApply(nothing -> true);
        final Future<?> timer = scheduler.schedule(
                () -> {
                    outcome.complete(false);
                    event.cancel(false);
                },
                Math.max(0, deadlineNanos - clock.nanos()),
                TimeUnit.NANOSECONDS);
        event.thenRun(() -> timer.cancel(false));
        return outcome;
    }

    public boolean isExpired(long deadlineNanos) {
        return clock.nanos() >= deadlineNanos;
    }
}
