package org.pgraft.fauxdb.wire;

import java.util.HashMap;
import java.util.Map;

/**
 * Limits the bytes of large messages that are in memory at the same time. Small ones are bounded by max_connections.
 * One connection may exceed the limit, so that half-received messages cannot wait for each other. Thread-safe.
 */
final class Budget {
    static final int SMALL = 16 << 10;

    private final Map<Connection, Integer> reserved = new HashMap<>();
    private long free;
    private Connection exceeding;

    Budget(long bytes) {
        free = bytes;
    }

    /** Raises the reservation of a connection to so many bytes, if possible. */
    synchronized boolean reserve(Connection connection, int bytes) {
        int more = bytes <= SMALL ? 0 : bytes - reserved.getOrDefault(connection, 0);
        if (more > 0 && more > free) {
            if (exceeding != null && exceeding != connection) {
                return false;
            }
            exceeding = connection;
        }
        if (more > 0) {
            reserved.put(connection, bytes);
            free -= more;
        }
        return true;
    }

    synchronized void release(Connection connection) {
        free += reserved.getOrDefault(connection, 0);
        reserved.remove(connection);
        exceeding = exceeding == connection ? null : exceeding;
    }
}
