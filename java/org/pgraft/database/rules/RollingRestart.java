package org.pgraft.database.rules;

import java.util.HashSet;
import java.util.Set;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The replicated state of a rolling restart. {@link RestartDecision} has the rules. Immutable.
 *
 * @param id the version of the state that has recorded the order; 0 if there is none
 * @param pendingOnly whether servers that need no restart are left out
 * @param acceptSlotLoss whether the next primary may lack logical slots
 * @param servers node ids of the servers that have not finished
 * @param result remains until the next order
 */
public record RollingRestart(
        long id,
        boolean pendingOnly,
        boolean acceptSlotLoss,
        Set<Integer> servers,
        Prepared prepared,
        Turn turn,
        Result result) {
    /** No restart was ordered. */
    public static final RollingRestart NONE = begin(0, false, Set.of());

    /**
     * The primary is ready for the restart of the standbys.
     *
     * @param wal its epoch, and {@code ServerMaintenance#limitsWal}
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
     * @param start its {@code ServerMaintenance#start} before the restart
     */
    public record Turn(int node, long start, Method method) {
        static final Turn NONE = new Turn(0, 0, Method.STANDBY);
    }

    /**
     * What the restart has done so far, by node ids.
     *
     * @param canceled the servers that had not finished when it was canceled or has stopped
     * @param failed the server at which it has stopped; 0 for none
     */
    public record Result(Set<Integer> restarted, Set<Integer> canceled, int failed) {
        public Result {
            restarted = Set.copyOf(restarted);
            canceled = Set.copyOf(canceled);
        }
    }

    public RollingRestart {
        servers = Set.copyOf(servers);
    }

    public static RollingRestart begin(long id, boolean pendingOnly, Set<Integer> servers) {
        final Result empty = new Result(Set.of(), Set.of(), 0);
        return new RollingRestart(id, pendingOnly, false, servers, new Prepared(0, WalEnd.EMPTY), Turn.NONE, empty);
    }

    /** An operator can also accept the loss later, but cannot withdraw that. */
    public RollingRestart withSlotLoss(boolean accepted) {
        return new RollingRestart(id, pendingOnly, acceptSlotLoss || accepted, servers, prepared, turn, result);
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
        return node == failed()
                ? "failed"
                : node == turn.node() ? "restarting" : servers.contains(node) ? "waiting" : "";
    }

    /** The result for a server; empty if it has not finished, was down, or has needed no restart. */
    public String resultWord(int node) {
        if (result.canceled().contains(node)) {
            return "canceled";
        }
        return result.restarted().contains(node) && !servers.contains(node) ? "restarted" : "";
    }

    /** See {@link Result#failed}. */
    public int failed() {
        return result.failed();
    }

    RollingRestart with(Prepared next) {
        return new RollingRestart(id, pendingOnly, acceptSlotLoss, servers, next, turn, result);
    }

    RollingRestart with(Turn next) {
        return new RollingRestart(id, pendingOnly, acceptSlotLoss, servers, prepared, next, result);
    }

    RollingRestart with(int node) {
        final Set<Integer> more = new HashSet<>(servers);
        more.add(node);
        return new RollingRestart(id, pendingOnly, acceptSlotLoss, more, prepared, turn, result);
    }

    RollingRestart without(int node) {
        final Set<Integer> others = new HashSet<>(servers);
        others.remove(node);
        return new RollingRestart(
                id, pendingOnly, acceptSlotLoss, others, prepared, turn.node() == node ? Turn.NONE : turn, result);
    }

    RollingRestart stoppedAt(int node) {
        final Result last = new Result(result.restarted(), isActive() ? servers : result.canceled(), node);
        return new RollingRestart(id, pendingOnly, acceptSlotLoss, Set.of(), prepared, Turn.NONE, last);
    }

    /** A server has restarted, and counts again. */
    RollingRestart finishedBy(int node) {
        final Set<Integer> restarted = new HashSet<>(result.restarted());
        restarted.add(node);
        final Result next = new Result(restarted, Set.of(), 0);
        return new RollingRestart(id, pendingOnly, acceptSlotLoss, servers, prepared, turn, next).without(node);
    }

    /** Also forgets a failure. It does not change a restart that has ended otherwise. */
    public RollingRestart canceled() {
        return stoppedAt(0);
    }
}
