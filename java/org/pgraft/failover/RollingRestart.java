package org.pgraft.failover;

import java.util.HashSet;
import java.util.Set;

/**
 * The replicated state of a rolling restart. {@link RestartDecision} has the rules. Immutable.
 *
 * @param id the version of the state that has recorded the order; 0 if there is none
 * @param pendingOnly whether servers that need no restart are left out
 * @param servers node ids of the servers that have not finished
 * @param failed node id of the server at which the restart has stopped; 0 for none
 */
public record RollingRestart(
        long id, boolean pendingOnly, Set<Integer> servers, Prepared prepared, Turn turn, int failed) {
    /** No restart was ordered, or it has finished. */
    public static final RollingRestart NONE = begin(0, false, Set.of());

    /**
     * The primary is ready for the restart of the standbys.
     *
     * @param wal its epoch, and {@link ServerMaintenance#limitsWal}
     */
    public record Prepared(long configVersion, WalEnd wal) {}

    /** How a server restarts. */
    public enum Method {
        STANDBY,
        SWITCHOVER,
        /** No other server can become the primary, so clients wait for this one. */
        IN_PLACE
    }

    /**
     * The only server that may restart.
     *
     * @param start its {@link ServerMaintenance#start} before the restart
     */
    public record Turn(int node, long start, Method method) {
        static final Turn NONE = new Turn(0, 0, Method.STANDBY);
    }

    public RollingRestart {
        servers = Set.copyOf(servers);
    }

    static RollingRestart begin(long id, boolean pendingOnly, Set<Integer> servers) {
        return new RollingRestart(id, pendingOnly, servers, new Prepared(0, WalEnd.EMPTY), Turn.NONE, 0);
    }

    /** Whether servers are still to restart. */
    public boolean isActive() {
        return !servers.isEmpty();
    }

    /** Whether a server has restarted in its turn. */
    public boolean hasRestarted(int node, long start) {
        return turn.node() == node && turn.start() != start;
    }

    /** The word that operators see for a server; empty if the restart does not concern it. */
    public String word(int node) {
        return node == failed ? "failed" : node == turn.node() ? "restarting" : servers.contains(node) ? "waiting" : "";
    }

    RollingRestart with(Prepared next) {
        return new RollingRestart(id, pendingOnly, servers, next, turn, 0);
    }

    RollingRestart with(Turn next) {
        return new RollingRestart(id, pendingOnly, servers, prepared, next, 0);
    }

    RollingRestart with(int node) {
        final Set<Integer> more = new HashSet<>(servers);
        more.add(node);
        return new RollingRestart(id, pendingOnly, more, prepared, turn, 0);
    }

    RollingRestart without(int node) {
        final Set<Integer> others = new HashSet<>(servers);
        others.remove(node);
        return others.isEmpty()
                ? NONE
                : new RollingRestart(id, pendingOnly, others, prepared, turn.node() == node ? Turn.NONE : turn, 0);
    }

    RollingRestart stoppedAt(int node) {
        return new RollingRestart(id, pendingOnly, Set.of(), prepared, Turn.NONE, node);
    }
}
