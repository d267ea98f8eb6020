package org.pgraft.node.identity;

import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * The generation of the cluster to which a node belongs. Each recovery from a lost majority begins a later one, with
 * another Raft group. A node leaves its generation as soon as it learns of a later one, and never returns. Immutable.
 *
 * @param current 0 until the first recovery; see {@link #after}
 * @param previous the generation that the node has left last
 * @param changing whether the node has not yet put the files of that generation aside
 */
public record ClusterGeneration(long current, long previous, boolean changing) {
    /** The cluster was never recovered. */
    public static final ClusterGeneration FIRST = new ClusterGeneration(0, 0, false);

    private static final int NODE_BITS = 16;

    /**
     * The number of a new generation: the time, followed by the founder. So two recoveries that do not know of each
     * other have different numbers, and the later one wins.
     */
    public static long after(long known, int founder, long nowMillis) {
        return Math.max(nowMillis, (known >> NODE_BITS) + 1) << NODE_BITS | (founder & ((1 << NODE_BITS) - 1));
    }

    /** When a generation has begun, by the clock of its founder. */
    public static Instant time(long generation) {
        return Instant.ofEpochMilli(generation >> NODE_BITS).truncatedTo(ChronoUnit.SECONDS);
    }
}
