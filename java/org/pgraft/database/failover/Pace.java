package org.pgraft.database.failover;

import java.util.concurrent.TimeUnit;
import org.pgraft.database.leader.FailoverLeader;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.settings.FailoverSettings;

/**
 * How often the regular {@link Rounds} of failover run. Everything for which a failover waits requests an additional
 * round, so a slow pace does not delay it.
 */
enum Pace {
    /** The server or the cluster is changing its state, or each round renews the primary lease. */
    FAST(50),
    /** The cluster works normally. Rounds notice timeouts. New WAL causes one in every second tick. */
    STEADY(250),
    /** Rounds only report the status of the node. */
    WITHOUT_FAILOVER(1000),
    /** The cluster works normally, and nothing is written. */
    IDLE(FailoverLeader.REPORT_MILLIS_MAX);

    /** A node is not idle while the leader or one of its standbys is silent for longer than this. */
    static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(700);

    /** The time between two rounds. */
    final long millis;

    Pace(long millis) {
        this.millis = millis;
    }

    /**
     * The slowest pace that a server may have. With asynchronous replication, each node must always know how much the
     * primary has written, because it can become the leader.
     *
     * @param leads whether this node has the leader lease
     * @param ledElsewhere whether another node is the Raft leader and can act as such
     */
    static Pace slowest(
            ServerReport own,
            Desired desired,
            FailoverState state,
            LeaderView seen,
            boolean leads,
            boolean ledElsewhere,
            long nowNanos) {
        if (awaitsFiles(own, state)) {
            return STEADY;
        }
        if (state.lossMax() != FailoverSettings.NO_LOSS
                || !state.orders().sites().target().isEmpty()) {
            return FAST;
        }
        final Pace changing = leads || !onlyWaits(own, desired, state) ? FAST : STEADY;
        if (!seen.served()) {
            return changing;
        }
        if (own.leads(state.epoch())) {
            return leads && desired.action() == Desired.Action.NONE ? ofPrimary(own, state, nowNanos) : FAST;
        }
        if (!ledElsewhere) {
            return changing;
        }
        if (own.member().isWitness()) {
            // It receives no WAL, so only the leader's answers show that clients write again.
            return STEADY;
        }
        return desired.action() == Desired.Action.FOLLOW && own.upstream().receiving() ? IDLE : changing;
    }

    /** Whether this standby only reacts to the leader. Its rounds would take CPU time from the election. */
    private static boolean onlyWaits(ServerReport own, Desired desired, FailoverState state) {
        return own.role() == ServerReport.Role.STANDBY
                && state.primary() != own.node()
                && (desired.action() == Desired.Action.NONE || desired.action() == Desired.Action.FOLLOW);
    }

    /** In the pause of a cutover, frequent rounds would only take CPU time from the work for which clients wait. */
    private static boolean awaitsFiles(ServerReport own, FailoverState state) {
        return state.primary() == 0
                && own.ready()
                && own.promised() == state.epoch()
                && (state.orders().cutover().phase().isFrozen()
                        || state.origin().supersedes(own));
    }

    private static Pace ofPrimary(ServerReport own, FailoverState state, long nowNanos) {
        if (state.quorums().size() > 1 || state.orders().successor() != 0) {
            return FAST;
        }
        for (ServerReport.Standby standby : own.serving().standbys().values()) {
            // A commit can wait until this standby no longer counts.
            if (standby.flushed() < own.flushed().position() || nowNanos - standby.heardNanos() > LATE_NANOS) {
                return STEADY;
            }
        }
        return IDLE;
    }
}
