package org.pgraft.fauxdb.config;

/**
 * The part of the connections to PostgreSQL that clients can keep for a long time. It applies to all connections, and
 * to those of each user. The rest is a reserve for short commands.
 */
public enum Share {
    TRANSACTIONS(2),
    /** In addition, for users who have no open transaction yet. */
    FIRST_TRANSACTIONS(16),
    CURSORS(4),
    /** Writes that wait for a lock. */
    WAITING_WRITES(8);

    private final int divisor;

    Share(int divisor) {
        this.divisor = divisor;
    }

    /** At least 1, except for cursors, which can do without a connection. */
    public int of(int connections) {
        return Math.max(this == CURSORS ? 0 : 1, connections / divisor);
    }
}
