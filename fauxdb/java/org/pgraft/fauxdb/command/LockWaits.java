package org.pgraft.fauxdb.command;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Limits how long writes outside transactions wait for locks, and how many of them do.
 *
 * <p>The first attempt of a write waits only briefly. Then it rolls back, frees its thread and its connection, and
 * queues for one of a few other threads. There it tries again, as often as necessary. So a deadlock ends at once, and
 * blocked writers cannot occupy all connections.
 *
 * <p>Repeated batches of one user on one collection take turns. Otherwise they would deadlock again. Other writes can
 * take any time, so a write that gets no turn or no permit still makes a short attempt.
 *
 * <p>Thread-safe.
 */
final class LockWaits {
    /** A batch holds locks while it waits, so it can be part of a deadlock. */
    private static final Duration FIRST_OF_BATCH = Duration.ofMillis(20);

    /** Long enough for the commits of some other writers of the same document. */
    private static final Duration FIRST_OF_SINGLE_WRITE = Duration.ofMillis(100);

    private static final Duration LATER = Duration.ofMillis(250);

    /** Ends an attempt that has had no effect, and must be repeated. */
    static final class Blocked extends RuntimeException {
        private static final long serialVersionUID = 1;

        /** How long the next attempt may wait for each lock. */
        final Duration patience;

        /** @param worked a longer wait than this would cost more than to do the work again */
        Blocked(Duration worked) {
            super(null, null, false, false);
            patience = worked.compareTo(LATER) > 0 ? worked : LATER;
        }
    }

    private final Semaphore waiting;
    private final Map<List<Object>, Semaphore> turns = new ConcurrentHashMap<>();

    /** @param limit how many writes may wait for longer than a first attempt */
    LockWaits(int limit) {
        waiting = new Semaphore(limit, true);
    }

    /**
     * Runs an attempt of a write, which gets its limit for each lock.
     *
     * @param patience that of the last {@link Blocked}; null in the first attempt
     * @throws Blocked if the write must be repeated
     */
    <T> T attempt(String user, Request request, boolean single, Duration patience, Function<Duration, T> write) {
        Duration first = single ? FIRST_OF_SINGLE_WRITE : FIRST_OF_BATCH;
        if (patience == null) {
            return write.apply(first);
        } else if (single) {
            return repeat(first, patience, write);
        }
        // Anybody can name a collection, so users do not share turns.
        List<Object> collection =
                Arrays.asList(user, request.database(), request.body().get(request.name()));
        Semaphore turn = turns.computeIfAbsent(collection, name -> new Semaphore(1, true));
        if (!acquire(turn)) {
            return write.apply(first);
        }
        try {
            return repeat(first, patience, write);
        } finally {
            // A race here costs at most one more deadlock.
            if (!turn.hasQueuedThreads()) {
                turns.remove(collection, turn);
            }
            turn.release();
        }
    }

    private <T> T repeat(Duration first, Duration patience, Function<Duration, T> write) {
        if (!acquire(waiting)) {
            return write.apply(first);
        }
        try {
            return write.apply(patience);
        } finally {
            waiting.release();
        }
    }

    private static boolean acquire(Semaphore semaphore) {
        try {
            return semaphore.tryAcquire(LATER.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }
}
