package org.pgraft.pooler;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.pooler.Console.Pool;

/**
 * Finds the pools whose logins the server refuses, for example because PgBouncer has the keys of an old password.
 * PgBouncer refuses new transactions of such a pool, but those that already wait would wait for two minutes.
 *
 * <p>PgBouncer does not show failed logins. But after a failed login, clients wait while their pool has no connection
 * and no login in progress. This class adds up that time. A slow login adds nothing.
 *
 * <p>No I/O, and the time is a parameter. Not thread-safe.
 */
final class RefusedPools {
    private static final long REFUSED_NANOS = Duration.ofSeconds(1).toNanos();

    /** The last observation of a pool that lacks connections, and the time that it has spent between logins. */
    private record Seen(long nanos, boolean loggingIn, long total) {}

    private Map<String, Seen> seen = Map.of();

    /** Records the present state of all pools. */
    void see(List<Pool> pools, long now) {
        final Map<String, Seen> next = new HashMap<>();
        for (Pool pool : pools) {
            if (pool.lacksConnections()) {
                final Seen last = seen.getOrDefault(pool.name(), new Seen(now, true, 0));
                final long added = last.loggingIn() || pool.loggingIn() ? 0 : now - last.nanos();
                next.put(pool.name(), new Seen(now, pool.loggingIn(), last.total() + added));
            }
        }
        seen = next;
    }

    /** Forgets all observations, because they were made with another server, or during a pause. */
    void clear() {
        seen = Map.of();
    }

    boolean contains(Pool pool) {
        return pool.lacksConnections()
                && seen.containsKey(pool.name())
                && seen.get(pool.name()).total() >= REFUSED_NANOS;
    }
}
