package org.pgraft.fauxdb.command;

import java.time.Duration;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.config.Share;

/**
 * Limits how long writes outside transactions wait for locks, and how many of them do.
 *
 * <p>The first attempt of a write waits only briefly. Then it rolls back, pauses without a thread and a connection, and
 * tries again, as often as necessary. So a deadlock ends at once, and blocked writers cannot occupy all connections.
 *
 * <p>A few repeated attempts may wait in PostgreSQL, so that they also get a lock that is never free for long. All
 * others only look whether the lock is free. So no write waits for the wait of another one.
 *
 * <p>Thread-safe.
 */
final class LockWaits {
    /** A batch holds locks while it waits, so it can be part of a deadlock. */
    private static final Duration FIRST_OF_BATCH = Duration.ofMillis(20);

    /** Long enough for the commits of some other writers of the same document. */
    private static final Duration FIRST_OF_SINGLE_WRITE = Duration.ofMillis(100);

    private static final Duration LATER = Duration.ofMillis(250);

    /** For a repeated attempt that may not wait, and has little work to lose. */
    private static final Duration LOOK = Duration.ofMillis(2);

    private static final Duration MAX_PAUSE = Duration.ofSeconds(1);

    private static final int MAX_HELD = 1000;

    /** Ends an attempt that has had no effect, and must be repeated. */
    static final class Blocked extends RuntimeException {
        private static final long serialVersionUID = 1;

        /** The time before the wait. A longer wait than this would cost more than to do the work again. */
        final Duration worked;

        Blocked(Duration worked) {
            super(null, null, false, false);
            this.worked = worked;
        }

        /** Whether the next attempt can keep its thread for longer than a wait does. */
        boolean isSlow() {
            return worked.compareTo(LATER) > 0;
        }
    }

    /**
     * What only one write at a time waits for in PostgreSQL. The writers of one document leave the other places free.
     * All batches on a collection have the same target, because they could deadlock again.
     *
     * @param user any user can name a collection, so users do not share targets
     * @param documents a hash, because a filter can be large. A collision only shortens a wait
     */
    private record Target(String user, int documents) {
        static Target of(String user, Request request, boolean single) {
            Object filter = single ? Writes.filterOfSingleWrite(request) : null;
            return new Target(
                    user, Objects.hash(request.database(), request.body().get(request.name()), filter));
        }
    }

    private final int limit;
    private final int userLimit;
    private final Set<Target> waiting = new HashSet<>();

    /**
     * The documents for which a first attempt has timed out, until a write of them succeeds. Their further writers skip
     * that wait. Together, they would occupy all threads of their user.
     */
    private final Set<Target> held = ConcurrentHashMap.newKeySet();

    private final AtomicInteger paused = new AtomicInteger();

    LockWaits(Settings settings) {
        limit = Share.WAITING_WRITES.of(settings.maxPostgresConnections());
        userLimit = Share.WAITING_WRITES.of(settings.maxUserConnections());
    }

    /**
     * Runs an attempt of a write, which gets its limit for each lock.
     *
     * @param worked that of the last {@link Blocked}; null in the first attempt
     * @throws Blocked if the write must be repeated
     */
    <T> T attempt(String user, Request request, boolean single, Duration worked, Function<Duration, T> write) {
        if (worked != null) {
            return repeat(Target.of(user, request, single), worked, write);
        } else if (!single) {
            return write.apply(FIRST_OF_BATCH);
        } else if (!held.isEmpty() && held.contains(Target.of(user, request, true))) {
            return repeat(Target.of(user, request, true), Duration.ZERO, write);
        }
        try {
            return write.apply(FIRST_OF_SINGLE_WRITE);
        } catch (Blocked e) {
            // An entry remains if all its writes have failed.
            if (held.size() >= MAX_HELD) {
                held.clear();
            }
            held.add(Target.of(user, request, true));
            throw e;
        }
    }

    private <T> T repeat(Target target, Duration worked, Function<Duration, T> write) {
        boolean waits = enter(target);
        try {
            // With only a look, a long batch would hardly ever get through a busy collection.
            T result = write.apply(waits ? longer(worked, LATER) : longer(shorter(worked, FIRST_OF_BATCH), LOOK));
            held.remove(target);
            return result;
        } finally {
            if (waits) {
                leave(target);
            }
        }
    }

    private static Duration longer(Duration a, Duration b) {
        return a.compareTo(b) > 0 ? a : b;
    }

    private static Duration shorter(Duration a, Duration b) {
        return a.compareTo(b) < 0 ? a : b;
    }

    private synchronized boolean enter(Target target) {
        long own = waiting.stream()
                .filter(other -> Objects.equals(other.user, target.user))
                .count();
        return waiting.size() < limit && own < userLimit && waiting.add(target);
    }

    private synchronized void leave(Target target) {
        waiting.remove(target);
    }

    /**
     * Completes when a write should try again. The pause is a quarter of its wait so far. Its limit grows with the
     * number of writes that pause, so that long waits together cause at most 500 attempts per second.
     */
    CompletableFuture<Void> pause(Duration waited) {
        long longest = MAX_PAUSE.toMillis() + 2L * paused.getAndIncrement();
        CompletableFuture<Void> end = new CompletableFuture<>();
        end.thenRun(paused::decrementAndGet);
        return end.completeOnTimeout(null, Math.min(waited.toMillis() / 4, longest), TimeUnit.MILLISECONDS);
    }
}
