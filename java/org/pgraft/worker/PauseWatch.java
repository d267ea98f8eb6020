package org.pgraft.worker;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import org.pgraft.node.runtime.Latencies;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures how long the worker could not run, because long pauses make a leader lose its lease. A round that starts
 * late shows any cause: garbage collection, the scheduler, or a suspended process or machine. Garbage collections are
 * also counted separately, because a larger heap may shorten them. Both have a histogram. Pauses of more than 100 ms
 * are logged at {@code debug}. A warning follows only for long ones, and rarely, because a busy machine has many.
 *
 * <p>The next round is due 100 ms after the last one, but a session may start it earlier. So a pause between rounds is
 * measured up to 100 ms too short. Collections that ended between two checks count as equally long.
 *
 * <p>Called by the worker's main thread. Times are in nanoseconds of one clock.
 */
final class PauseWatch {
    private static final Logger LOG = LoggerFactory.getLogger(PauseWatch.class);

    /** The longest time that the worker sleeps between two rounds (TICK_MS in worker.c). */
    static final long ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final long LOGGED_MILLIS = 100;

    /** After such a pause, a leader with the default settings has lost its lease. */
    private static final long LONG_MILLIS = 1000;

    private static final long WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(10);

    private final Latencies latencies;
    private final LongSupplier collections;
    private final LongSupplier collectionMillis;
    private long startedAt;
    private long endedAt;

    /** When the last warning was logged, 0 for never. */
    private long warnedAt;

    private long collectionsSeen;
    private long millisSeen;

    /**
     * @param latencies stores the histograms
     * @param collections the number of garbage collections so far
     * @param collectionMillis their total duration in milliseconds
     */
    PauseWatch(Latencies latencies, LongSupplier collections, LongSupplier collectionMillis) {
        this.latencies = latencies;
        this.collections = collections;
        this.collectionMillis = collectionMillis;
        this.collectionsSeen = collections.getAsLong();
        this.millisSeen = collectionMillis.getAsLong();
    }

    /** Measures the garbage collectors of this JVM. */
    static PauseWatch ofThisJvm(Latencies latencies) {
        final List<GarbageCollectorMXBean> collectors = ManagementFactory.getGarbageCollectorMXBeans();
        return new PauseWatch(
                latencies,
                () -> sum(collectors, GarbageCollectorMXBean::getCollectionCount),
                () -> sum(collectors, GarbageCollectorMXBean::getCollectionTime));
    }

    private static long sum(List<GarbageCollectorMXBean> collectors, ToLongFunction<GarbageCollectorMXBean> number) {
        return collectors.stream()
                .mapToLong(number)
                .map(known -> Math.max(0, known))
                .sum();
    }

    /** Called when a round starts. */
    void roundStarted(long now) {
        startedAt = now;
        final long late = now - endedAt - ROUND_NANOS;
        if (endedAt == 0 || late < 0) {
            return;
        }
        latencies.roundDelayed(late);
        log(late, now);
    }

    /** Called when a round ends. A round normally takes much less time than a logged pause. */
    void roundEnded(long now) {
        endedAt = now;
        final long took = now - startedAt;
        if (TimeUnit.NANOSECONDS.toMillis(took) > LOGGED_MILLIS) {
            latencies.roundDelayed(took);
            log(took, now);
        }
    }

    private void log(long nanos, long now) {
        final long millis = TimeUnit.NANOSECONDS.toMillis(nanos);
        if (isWarningDue(millis, now)) {
            LOG.warn("the worker could not run for {} ms, because the machine was overloaded or paused", millis);
        } else if (millis > LOGGED_MILLIS) {
            LOG.debug("the worker could not run for {} ms", millis);
        }
    }

    boolean isWarningDue(long millis, long now) {
        if (millis < LONG_MILLIS || (warnedAt != 0 && now - warnedAt < WARNING_INTERVAL_NANOS)) {
            return false;
        }
        warnedAt = now;
        return true;
    }

    /** Records the garbage collections since the last check. */
    void recordCollections() {
        final long count = collections.getAsLong() - collectionsSeen;
        if (count <= 0) {
            return;
        }
        final long millis = collectionMillis.getAsLong() - millisSeen;
        collectionsSeen += count;
        millisSeen += millis;
        for (long i = 0; i < count; i++) {
            latencies.collected(TimeUnit.MILLISECONDS.toNanos(millis) / count);
        }
        if (millis > LOGGED_MILLIS) {
            LOG.debug("Java garbage collection paused the worker for {} ms in {} collections", millis, count);
        }
    }
}
