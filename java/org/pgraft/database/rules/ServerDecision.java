package org.pgraft.database.rules;

import org.pgraft.database.health.Activity;
import org.pgraft.database.rules.Desired.Action;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;

/**
 * Decides what the PostgreSQL server of this node shall do in the current state.
 *
 * <p>Immutable; any thread.
 */
public record ServerDecision(Rules rules) {

    /**
     * Returns what a server shall do.
     *
     * @param tooOld whether the primary no longer has the WAL that the server needs next
     */
    public Desired next(FailoverState state, ServerReport server, boolean tooOld) {
        if (server.role() == Role.PRIMARY) {
            return primary(state, server);
        }
        if (server.role() == Role.FAILED) {
            return failed(state, server);
        }
        if (server.member().isWitness()) {
            return witness(state, server);
        }
        if (state.epoch() == 0) {
            return server.userData() == UserData.UNKNOWN
                    ? new Desired(FailoverState.BEFORE_FIRST_PRIMARY, Action.INSPECT, Activity.INSPECTING)
                    : new Desired(FailoverState.BEFORE_FIRST_PRIMARY, Action.NONE, Activity.AWAITING_FIRST_PRIMARY);
        }
        if (state.electing().isPresent()) {
            return new Desired(state.epoch(), Action.NONE, Activity.AWAITING_ELECTION);
        }
        if (server.promoting() != 0 && server.promoting() != state.epoch()) {
            // Its promotion took too long, and cannot be canceled otherwise.
            return new Desired(state.epoch(), Action.DEMOTE, Activity.DEMOTING);
        }
        return state.primary() == server.node() ? granted(state, server) : standby(state, server, tooOld);
    }

    private static Desired primary(FailoverState state, ServerReport server) {
        final int successor = state.orders().successor();
        if (state.primary() != server.node() || server.end().epoch() != state.epoch()) {
            return new Desired(server.promised(), Action.DEMOTE, Activity.DEMOTING);
        }
        return successor != 0 && successor != server.node()
                ? new Desired(server.promised(), Action.HAND_OVER, Activity.HANDING_OVER)
                : new Desired(server.promised(), Action.NONE, Activity.RUNNING);
    }

    /**
     * The cause can be temporary, and the server can have the only copy of a commit. So only an operator replaces its
     * data.
     */
    private Desired failed(FailoverState state, ServerReport server) {
        final boolean ordered =
                state.orders().copies().contains(server.node()) && state.systemId() == server.systemId();
        final boolean copy = (ordered || state.origin().supersedes(server))
                && state.primary() != 0
                && state.primary() != server.node()
                && rules.mayRebuild(state.quorums(), server.node());
        final long promised = Math.max(state.epoch(), FailoverState.BEFORE_FIRST_PRIMARY);
        return copy
                ? new Desired(promised, Action.COPY, Activity.COPYING)
                : new Desired(promised, Action.RECOVER, Activity.RECOVERY_FAILED);
    }

    /** A server that only votes may have been set up by mistake, so operators learn whether it has data. */
    private static Desired witness(FailoverState state, ServerReport server) {
        if (state.epoch() == 0) {
            // Servers with user data can be read before the first primary, but not this one.
            return new Desired(FailoverState.BEFORE_FIRST_PRIMARY, Action.WAIT_DIVERGED, Activity.VOTING);
        }
        return server.userData() == UserData.UNKNOWN
                ? new Desired(state.epoch(), Action.INSPECT, Activity.VOTING)
                : new Desired(
                        state.epoch(),
                        Action.WAIT_DIVERGED,
                        server.userData() == UserData.PRESENT ? Activity.VOTING_WITH_DATA : Activity.VOTING);
    }

    /**
     * The server needs a new election if it has restarted since its promotion, or if its data was replaced or its
     * priority was set to 0 since the election. After a restore, it can have the same data as before its promotion.
     */
    private Desired granted(FailoverState state, ServerReport server) {
        final Promotion promotion = state.promotion(state.epoch()).orElseThrow();
        final boolean current =
                !server.outdated() || (promotion.reason() == Promotion.Reason.FORCED && !promotion.hasServed());
        return server.ready()
                        && current
                        && state.isElected(server)
                        && rules.mayLead(server.member().priority())
                        && rules.mayPromote(state.epoch(), server.promised(), server.end())
                ? new Desired(state.epoch(), Action.PROMOTE, Activity.PROMOTING)
                : new Desired(state.epoch(), Action.NONE, Activity.AWAITING_PROMOTION);
    }

    private Desired standby(FailoverState state, ServerReport server, boolean tooOld) {
        if (server.promised() != state.epoch() || !server.ready()) {
            // Until then, the end of the WAL is unknown, and so is whether the server has diverged.
            return new Desired(state.epoch(), Action.NONE, Activity.REPLAYING);
        }
        final boolean copyOfCluster = state.isCopy(server);
        if (!copyOfCluster && !state.origin().supersedes(server) && server.userData() != UserData.NONE) {
            return server.userData() == UserData.UNKNOWN
                    ? new Desired(state.epoch(), Action.INSPECT, Activity.INSPECTING)
                    : new Desired(state.epoch(), Action.NONE, Activity.OTHER_DATA);
        }
        final boolean diverged = !copyOfCluster || !state.contains(server);
        final boolean ordered = state.orders().copies().contains(server.node());
        if (copyOfCluster && state.orders().recovery().isPending(server.node()) && !ordered) {
            return new Desired(state.epoch(), Action.WAIT_DIVERGED, Activity.OLD_GENERATION);
        }
        final boolean mayRebuild = rules.mayRebuild(state.quorums(), server.node());
        if (rules.mayFollow(diverged) && !(mayRebuild && (tooOld || ordered))) {
            return new Desired(state.epoch(), Action.FOLLOW, Activity.STREAMING);
        }
        if (!mayRebuild) {
            return new Desired(state.epoch(), Action.WAIT_DIVERGED, Activity.STILL_COUNTING);
        }
        final boolean canRewind =
                copyOfCluster && !state.hasOwnTimeline(server) && !state.mayLackCommitsOf(server.end());
        return canRewind && server.promotable() && !tooOld && !ordered
                ? new Desired(state.epoch(), Action.REWIND, Activity.REWINDING)
                : new Desired(state.epoch(), Action.COPY, Activity.COPYING);
    }
}
