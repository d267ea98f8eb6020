package org.pgraft.database.leader;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;

/**
 * Remembers when this node has learned of each election. The times in the replicated state are those of other clocks,
 * which can be wrong. Every node does so, because it can become the leader.
 *
 * <p>Not thread-safe.
 */
final class ElectionTimes {
    private static final long UNKNOWN = -1;

    private final Map<Long, Long> nanos = new HashMap<>();

    /** The epoch of the last known election. */
    private long last = UNKNOWN;

    /**
     * Learns from a state. If there were several elections since the last one, only the time of the latest is known.
     */
    void see(FailoverState state, long nowNanos) {
        final List<Promotion> all = state.promotions();
        final long latest = all.isEmpty() ? 0 : all.getLast().epoch();
        if (latest > last) {
            // The elections before the start of this node can be old.
            if (last != UNKNOWN) {
                nanos.put(latest, nowNanos);
            }
            last = latest;
            nanos.keySet().retainAll(all.stream().map(Promotion::epoch).collect(Collectors.toSet()));
        }
    }

    /** How many milliseconds ago the primary of each epoch was elected, if that is known. */
    Map<Long, Long> ages(long nowNanos) {
        final Map<Long, Long> ages = new HashMap<>();
        nanos.forEach((epoch, seen) -> ages.put(epoch, TimeUnit.NANOSECONDS.toMillis(nowNanos - seen)));
        return ages;
    }
}
