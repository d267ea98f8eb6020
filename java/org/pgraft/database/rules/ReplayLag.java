package org.pgraft.database.rules;

/** How far a standby may be behind if it shall take over. Stateless. */
public final class ReplayLag {
    /**
     * A switchover waits until the target has replayed all WAL. With more than this, the gap for writers would be long.
     */
    private static final long BYTES_MAX = 32L << 20;

    private ReplayLag() {}

    /** Whether a position in the WAL is too far behind another one for a switchover. */
    public static boolean isFar(long position, long end) {
        return end - position > BYTES_MAX;
    }
}
