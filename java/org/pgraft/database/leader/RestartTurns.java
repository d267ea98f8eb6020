package org.pgraft.database.leader;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Lets servers that have rebuilt their data restart one after the other, so that a majority of the members keeps
 * running.
 *
 * <p>Not thread-safe.
 */
final class RestartTurns {
    /** A report that arrives earlier is from before the restart. */
    private static final long RESTART_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A server that needs longer does not delay the others. */
    private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(30);

    /**
     * With too few other members, a restart interrupts writes. So the server first gives the missing member time to
     * return. It must restart in the end, because it cannot take over before.
     */
    private static final long PATIENCE_NANOS = TURN_NANOS;

    private final Map<Integer, Long> waitingSince = new HashMap<>();
    private int current;
    private long currentNanos;

    /**
     * Returns whether a server may restart now.
     *
     * @param restart whether it needs to
     * @param running the members that respond
     */
    boolean mayRestart(int node, boolean restart, Set<Integer> running, Set<Integer> members, long now) {
        if (!restart) {
            waitingSince.remove(node);
            if (current == node && now - currentNanos > RESTART_NANOS) {
                current = 0;
            }
            return false;
        }
        final long since = waitingSince.computeIfAbsent(node, none -> now);
        final boolean free = current == 0 || current == node || now - currentNanos > TURN_NANOS;
        final long others = running.stream()
                .filter(other -> other != node && members.contains(other))
                .count();
        if (!free || (others <= members.size() / 2 && now - since < PATIENCE_NANOS)) {
            return false;
        }
        if (current != node) {
            current = node;
            currentNanos = now;
        }
        return true;
    }
}
