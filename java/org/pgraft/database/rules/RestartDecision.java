package org.pgraft.database.rules;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.rules.RollingRestart.Method;
import org.pgraft.database.rules.RollingRestart.Prepared;
import org.pgraft.database.rules.RollingRestart.Turn;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Decides the next step of one server in a rolling restart. There is no coordinator: a server takes the turn by a
 * change of the replicated state, and releases it when it has restarted and counts again. The primary goes last.
 *
 * <p>Immutable; any thread.
 *
 * @param seen the last answer of the leader
 */
public record RestartDecision(
        FailoverState state,
        LeaderView seen,
        Set<Integer> members,
        Set<Integer> voters,
        ServerReport own,
        Local local) {

    /**
     * What only the server itself knows; see {@code ServerMaintenance}.
     *
     * @param configVersion the version of the configuration that it has tried last
     * @param reconfigured whether it has received a change since its start
     * @param stalled whether the restart has made no progress for very long
     * @param failed whether it has not started with that version, or would not start
     * @param delayed whether it has a {@code recovery_min_apply_delay}
     */
    public record Local(
            long start,
            long configVersion,
            boolean needsRestart,
            boolean reconfigured,
            boolean failed,
            boolean delayed,
            boolean stalled,
            long limitsWal) {}

    /**
     * What to do.
     *
     * @param change the orders to propose
     * @param restart whether the server shall restart now. A switchover does not need this
     * @param waitsFor for operators; empty unless the server delays the others
     */
    public record Step(Optional<Orders> change, boolean restart, String waitsFor) {
        /** Nothing. */
        public static final Step NONE = new Step(Optional.empty(), false, "");

        private static final Step RESTART = new Step(Optional.empty(), true, "");

        private static Step propose(Orders orders) {
            return new Step(Optional.of(orders), false, "");
        }

        private static Step waitFor(String what) {
            return new Step(Optional.empty(), false, what);
        }
    }

    /** Whether a majority remains without a node. A single member has no other way to restart. */
    public static boolean canSpare(int node, Set<Integer> voters, IntPredicate counts) {
        return voters.equals(Set.of(node))
                || voters.stream()
                                .filter(other -> other != node && counts.test(other))
                                .count()
                        > voters.size() / 2;
    }

    /** Whether a primary serves clients, and a majority of the members works without this node. */
    public static boolean canSpare(int node, Set<Integer> voters, LeaderView seen) {
        return seen.served() && canSpare(node, voters, other -> works(other, seen));
    }

    private static boolean works(int node, LeaderView seen) {
        return seen.servers().containsKey(node) && stateOf(node, seen).works();
    }

    private static ServerState stateOf(int node, LeaderView seen) {
        return seen.states().containsKey(node) ? seen.states().get(node).state() : ServerState.UNKNOWN;
    }

    /** Ends the current turn, and cancels its switchover. */
    public static Orders end(FailoverState state, RollingRestart next) {
        final Orders orders = state.orders();
        final Turn turn = orders.restart().turn();
        final boolean switching =
                turn.method() == Method.SWITCHOVER && turn.node() == state.primary() && !orders.acceptLoss();
        return (switching ? orders.withSuccessor(0, false) : orders).withRestart(next);
    }

    /** The next step of this server. */
    public Step next() {
        final int self = own.node();
        final Optional<Integer> removed = order().servers().stream()
                .filter(node -> !members.contains(node))
                .findAny();
        if (removed.isPresent()) {
            return propose(order().without(removed.get()));
        }
        if (order().servers().contains(self) && local.failed()) {
            return stop();
        }
        if (order().hasRestarted(self, local.start())) {
            return counts() ? propose(order().finishedBy(self)) : Step.NONE;
        }
        final Optional<Integer> distant =
                order().servers().stream().filter(this::isLeftBehind).findAny();
        if (isPrimary() && distant.isPresent()) {
            return propose(order().without(distant.get()));
        }
        if (order().isActive() && isPrimary() && local.stalled()) {
            // Operators no longer expect a restart.
            return Step.propose(end(
                    state,
                    order().stoppedAt(
                                    order().turn().node() != 0
                                            ? order().turn().node()
                                            : Collections.min(order().servers()))));
        }
        if (order().isActive() && isPrimary() && !isPrepared() && local.limitsWal() != Long.MAX_VALUE) {
            return propose(
                    order().with(new Prepared(local.configVersion(), new WalEnd(state.epoch(), local.limitsWal()))));
        }
        if (!order().servers().contains(self)) {
            // Otherwise the only server without the latest change could become the primary.
            final boolean again = order().isActive() && local.reconfigured() && local.needsRestart() && !local.failed();
            return again ? propose(order().with(self)) : Step.NONE;
        }
        if (order().pendingOnly() && !local.needsRestart() && order().turn().node() != self) {
            return propose(order().without(self));
        }
        if (order().turn().node() != 0 && order().turn().node() != self) {
            return Step.NONE;
        }
        if (isPrimary()) {
            return order().turn().node() == self ? primaryInTurn() : primary();
        }
        return own.role() == Role.PRIMARY || state.primary() == self ? Step.NONE : standby();
    }

    /**
     * The voters do not wait for a server that has not rejoined since a recovery, or for one of another site that is
     * disconnected, far behind, or without usable data.
     */
    private boolean isLeftBehind(int node) {
        final boolean unusable = Set.of(ServerState.FAILED, ServerState.COPYING).contains(stateOf(node, seen))
                && order().turn().node() != node;
        if (state.orders().recovery().isPending(node) || (state.isPassive(node) && unusable)) {
            return true;
        }
        final LeaderView.Server server = seen.servers().get(node);
        final long primaryEnd = own.end().position();
        return state.isPassive(node)
                && (server == null
                        ? stateOf(node, seen) == ServerState.UNREACHABLE
                        : stateOf(node, seen) == ServerState.STREAMING && ReplayLag.isFar(server.end(), primaryEnd));
    }

    private Step standby() {
        if (state.primary() == 0 || state.orders().successor() != 0 || !isPrepared()) {
            return Step.NONE;
        }
        // A restart would interrupt a copy, for example.
        if (!works(own.node(), seen) || !hasLimits()) {
            return Step.waitFor("this server to catch up with the primary");
        }
        if (!canSpare(own.node(), voters, seen)) {
            return Step.waitFor("other members, which the majority needs");
        }
        return order().turn().node() == own.node() ? Step.RESTART : Step.propose(take(Method.STANDBY));
    }

    /** A delayed standby could need hours, so it keeps the higher limits. */
    private boolean hasLimits() {
        final long needed = order().prepared().wal().position();
        return own.member().isWitness() || local.delayed() || own.end().position() >= needed;
    }

    private Step primary() {
        if (order().servers().size() > 1 || state.orders().successor() != 0 || !isPrepared()) {
            return Step.NONE;
        }
        if (!canSpare(own.node(), voters, seen)) {
            return Step.waitFor("other members, which the majority needs");
        }
        final List<Integer> candidates = voters.stream()
                .filter(node -> node != own.node()
                        && (!seen.servers().containsKey(node)
                                || seen.servers().get(node).priority() > 0))
                .toList();
        if (candidates.isEmpty()) {
            return Step.propose(take(Method.IN_PLACE));
        }
        if (!order().acceptSlotLoss() && candidates.stream().allMatch(this::wouldLoseSlots)) {
            // Waiting does not help. The next order is refused, with the remedy.
            return propose(order().canceled());
        }
        final List<Integer> ready =
                candidates.stream().filter(this::canTakeOver).toList();
        final List<Integer> withSlots = ready.stream()
                .filter(node -> order().acceptSlotLoss() || slots(node).replaces(own.slots()))
                .toList();
        if (withSlots.isEmpty() && !ready.isEmpty()) {
            return Step.waitFor("a standby with copies of all logical replication slots; see pgraft doctor, start the"
                    + " subscribers, and run SELECT pg_log_standby_snapshot() on the primary; to lose the slots"
                    + " instead, run pgraft restart --accept-slot-loss");
        }
        return withSlots.stream()
                .filter(node -> seen.servers()
                        .get(node)
                        .lacks()
                        .beyond(own.serving().lacks())
                        .isEmpty())
                .max(Comparator.comparing(
                                (Integer node) -> seen.servers().get(node).lacks(), Lacks.PREFERENCE)
                        .thenComparing(node -> slots(node).hasCopiesOf(own.slots()))
                        .thenComparingInt(node -> seen.servers().get(node).priority())
                        .thenComparingInt(node -> -node))
                .map(successor -> Step.propose(take(Method.SWITCHOVER).withSuccessor(successor, false)))
                .orElse(Step.waitFor(
                        ready.isEmpty()
                                ? "a standby that can take over"
                                : "a standby that has the locales and libraries of the databases"));
    }

    private boolean wouldLoseSlots(int node) {
        return seen.servers().containsKey(node) && !slots(node).canReplace(own.slots());
    }

    private LogicalSlots slots(int node) {
        return seen.servers().get(node).lacks().slots();
    }

    private Step primaryInTurn() {
        // A new leader has no reports at first, but knows the states.
        final boolean majority = canSpare(own.node(), voters, node -> stateOf(node, seen) != ServerState.UNREACHABLE);
        final int successor = state.orders().successor();
        if (!majority
                || order().turn().method() == Method.STANDBY
                || stateOf(successor, seen) == ServerState.UNREACHABLE) {
            return Step.propose(end(state, order().with(Turn.NONE)));
        }
        if (order().turn().method() == Method.IN_PLACE) {
            return Step.RESTART;
        }
        // The leader cancels a switchover that takes too long.
        return successor == 0 ? stop() : Step.NONE;
    }

    private boolean counts() {
        if (own.member().priority() <= 0 || isPrimary()) {
            return works(own.node(), seen)
                    && (isPrimary()
                            || own.member().isWitness()
                            || local.delayed()
                            || own.upstream().receiving());
        }
        return own.upstream().receiving() && own.promotable() && canTakeOver(own.node());
    }

    private boolean canTakeOver(int node) {
        final LeaderView.Server primary = seen.servers().get(state.primary());
        final LeaderView.Server standby = seen.servers().get(node);
        return primary != null
                && works(node, seen)
                && standby.promotable()
                && !ReplayLag.isFar(standby.end(), primary.end())
                && (state.isSynchronous(node) || state.lossMax() != FailoverSettings.NO_LOSS);
    }

    private boolean isPrimary() {
        return state.primary() == own.node() && own.leads(state.epoch());
    }

    private boolean isPrepared() {
        return order().prepared().configVersion() == local.configVersion()
                && order().prepared().wal().epoch() == state.epoch();
    }

    private RollingRestart order() {
        return state.orders().restart();
    }

    private Orders take(Method method) {
        return state.orders().withRestart(order().with(new Turn(own.node(), local.start(), method)));
    }

    private Step propose(RollingRestart next) {
        return Step.propose(state.orders().withRestart(next));
    }

    private Step stop() {
        return Step.propose(end(state, order().stoppedAt(own.node())));
    }
}
