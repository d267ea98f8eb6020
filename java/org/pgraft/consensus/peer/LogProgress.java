package org.pgraft.consensus.peer;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.pgraft.node.runtime.EngineStatus.Health;

/**
 * Determines whether a responding member keeps up with the log: its log must contain what the leader had committed ten
 * seconds ago. The limit is a time, because the number of missing entries depends on the load.
 *
 * <p>Thread-safe.
 */
final class LogProgress {
    private static final long LAG_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long SAMPLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private record Sample(long nanos, long committed) {}

    /** The first sample is the newest one that is old enough, or the oldest one since this node became the leader. */
    private final Deque<Sample> samples = new ArrayDeque<>();

    /** Records the commit index of the leader. */
    synchronized void committed(long index, long nowNanos) {
        if (samples.isEmpty() || nowNanos - samples.getLast().nanos() >= SAMPLE_NANOS) {
            samples.addLast(new Sample(nowNanos, index));
        }
        while (samples.size() > 1 && nowNanos - second().nanos() >= LAG_NANOS) {
            samples.removeFirst();
        }
    }

    private Sample second() {
        return samples.stream().skip(1).findFirst().orElseThrow();
    }

    /**
     * Returns the health of a responding member.
     *
     * @param matchIndex highest index known to be in its log, -1 if there is none
     */
    synchronized Health of(long matchIndex, long nowNanos) {
        final Sample reference = samples.peekFirst();
        if (reference != null && matchIndex >= reference.committed()) {
            return Health.HEALTHY;
        }
        return reference != null && nowNanos - reference.nanos() >= LAG_NANOS ? Health.LAGGING : Health.UNKNOWN;
    }

    /** Called when this node is no longer the leader. */
    synchronized void clear() {
        samples.clear();
    }
}
