package org.pgraft.worker.engine;

import java.util.ArrayDeque;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * Records the newest revision at intervals, to find the revisions that are older than a given age. etcd's periodic
 * compaction does the same. Revisions from before the first record count as old as that record.
 *
 * <p>Not thread-safe.
 */
final class RevisionHistory {
    /** Records per age. History is kept up to one such interval too long. */
    private static final int SAMPLES = 10;

    /**
     * @param nanos the time of the record
     * @param revision the newest revision at that time
     */
    private record Sample(long nanos, long revision) {}

    private final ArrayDeque<Sample> samples = new ArrayDeque<>();

    /** Drops all records. */
    void clear() {
        samples.clear();
    }

    /**
     * Records the current revision.
     *
     * @param ageMillis how long old revisions must stay readable
     * @return the oldest revision that must stay readable; empty if it is not known yet
     */
    OptionalLong oldestNeeded(long now, long revision, long ageMillis) {
        final long age = TimeUnit.MILLISECONDS.toNanos(ageMillis);
        if (samples.isEmpty() || now - samples.peekLast().nanos() >= age / SAMPLES) {
            samples.addLast(new Sample(now, revision));
        }
        OptionalLong oldest = OptionalLong.empty();
        while (!samples.isEmpty() && now - samples.peekFirst().nanos() >= age) {
            oldest = OptionalLong.of(samples.removeFirst().revision());
        }
        return oldest;
    }
}
