package org.pgraft.database.failover;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.pgraft.database.health.Condition;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.SlotName;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.switchover.HandOverControl;
import org.pgraft.database.switchover.StopGuard;

/**
 * The third phase of a round: runs the effects of the plan. Then it passes the plan to the server, together with what
 * the server must know about the cluster. On a primary, it also sets the quorum, and admits clients.
 *
 * <p>Not thread-safe; the thread of the rounds.
 */
final class Actor {
    private final RoundContext context;
    private final PostgresServer server;
    private final ClusterAccess group;
    private final HandOverControl steps;
    private final FailoverPrimary primary;
    private final String ownSlot;
    private final StopGuard stopGuard;

    Actor(RoundContext context, HandOverControl steps) {
        this.context = context;
        this.server = context.server();
        this.group = context.group();
        this.steps = steps;
        ownSlot = context.ownSlot();
        stopGuard = new StopGuard(context.timeouts().silenceNanos());
        primary = new FailoverPrimary(
                context.options().settings(), server, context.options().rules(), group.names(), context.clock());
    }

    /** @param desired the decision of the rules, on which the plan is based */
    void act(Observation seen, RoundPlan round, Desired desired) {
        final Optional<ServerPlan> plan = round.server();
        // First, because an effect can interrupt a task that the promotion must wait for.
        final boolean mayPromote = plan.filter(ServerPlan::promotes).isPresent() && preparePromotion(seen.state());
        round.effects().forEach(Runnable::run);
        protect(seen);
        steps.round(plan.map(ServerPlan::action));
        if (plan.isPresent()) {
            primary.see(seen.view());
            describeCluster(seen);
            order(plan.get(), mayPromote);
            maintainQuorum(seen, desired);
        }
        // Also without a plan: an isolated node may never receive the latest state.
        if (isPrimary(seen)) {
            primary.checkConnection(seen.state(), group.voters(), group.silent());
        }
    }

    private boolean isPrimary(Observation seen) {
        return seen.own().leads(seen.state().epoch()) && seen.state().primary() == context.self();
    }

    /** Returns true when no later start can replace the data of the primary. */
    private boolean preparePromotion(FailoverState state) {
        return context.machine().rebuild().cancel()
                && context.machine().restores().preparePromotion(state.epoch());
    }

    /** Sets whether the server may stop at once, and whether it may start without pgraft. */
    private void protect(Observation seen) {
        final FailoverState state = seen.state();
        server.neededUntil(stopGuard.neededUntil(
                context.self(),
                group.voters(),
                seen.view(),
                context.known().isAnswered(),
                context.clock().nanos()));
        if (seen.standing() == Observation.Standing.REMOVED) {
            server.leave();
        } else if (seen.standing() == Observation.Standing.CURRENT) {
            server.guard(state.epoch() != 0 && state.orders().mode() != Orders.Mode.DISABLED);
            context.machine().archive().report(state.epoch());
        }
    }

    private void describeCluster(Observation seen) {
        final LeaderView view = seen.view();
        server.compareRequirements(view, seen.state().primary());
        server.archived(
                view.unarchived(),
                context.machine().archive().latestAfter(seen.own().end().epoch()));
        // While this node leaves the group or stops, the members are unknown. Their slots must remain.
        final Set<Integer> members = group.members();
        if (members.isEmpty()) {
            return;
        }
        final List<PostgresServer.Peer> peers = new ArrayList<>();
        final Map<Integer, String> addresses = new HashMap<>();
        for (int node :
                members.stream().filter(member -> !primary.isWitness(member)).toList()) {
            final LeaderView.Server known = view.servers().get(node);
            addresses.put(node, known == null ? "" : known.address());
            if (node != context.self()) {
                peers.add(new PostgresServer.Peer(
                        node, SlotName.of(node, group.names().apply(node)), known == null ? 0 : known.end()));
            }
        }
        server.peers(ownSlot, peers);
        // Poolers compare the timelines of a generation, so the WAL of this server must belong to it.
        if (!seen.state().orders().recovery().isPending(context.self())) {
            server.announce(
                    new PostgresServer.Membership(group.generation(), context.self(), addresses, group.removed()));
        }
    }

    /** The action comes last, because the server can carry it out at once. */
    private void order(ServerPlan plan, boolean mayPromote) {
        plan.history().ifPresent(history -> {
            server.fork(history.fork());
            server.firstValidSlots(history.firstValidSlot(), history.firstValidLocalSlot());
            server.catchUp(history.catchesUp());
        });
        server.maintenance().analyzing(plan.analyzing());
        server.maintenance().restart(plan.restarts());
        final boolean waits = plan.action() == PostgresServer.Action.PROMOTE && !mayPromote;
        server.apply(plan.promised(), waits ? PostgresServer.Action.NONE : plan.action(), plan.upstream());
    }

    private void maintainQuorum(Observation seen, Desired desired) {
        final FailoverState state = seen.state();
        if (desired.action() == Desired.Action.PROMOTE) {
            primary.prepare(state, context.self(), group.voters());
        }
        if (isPrimary(seen)) {
            primary.next(state, seen.own(), seen.view(), group.voters())
                    .filter(context.known()::propose)
                    .ifPresent(primary::proposed);
        }
    }

    /** What a primary waits for. */
    Condition conditionOfPrimary() {
        return primary.condition();
    }
}
