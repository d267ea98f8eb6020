package org.pgraft.database.failover;

import java.util.Optional;
import java.util.function.LongSupplier;
import org.pgraft.database.cutover.CutoverService;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.HandOverWait;
import org.pgraft.database.lostmajority.NewGeneration;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.switchover.HandOver;
import org.pgraft.database.switchover.HandOverControl;
import org.pgraft.database.switchover.SuccessorCheck;

/**
 * The second phase of a round: decides what the server of this node shall do. Restarts and cutovers each say what they
 * want, and {@link ServerControl} combines that with the rules of failover. The features also propose their changes of
 * the replicated state here, and start work on files that the plan has to wait for.
 *
 * <p>Not thread-safe; the thread of the rounds.
 */
final class Planner {
    private final RoundContext context;
    private final ClusterKnowledge known;
    private final Observer observer;
    private final NewGeneration generation;
    private final PlannedRestarts restarts;
    private final ServerControl control;

    /** @param keptBytes how much WAL the primary keeps for a standby; negative for no limit */
    Planner(
            RoundContext context,
            Observer observer,
            PrimaryHost primaryHost,
            HandOverControl steps,
            FailoverReporter reporter,
            LongSupplier keptBytes) {
        this.context = context;
        this.known = context.known();
        this.observer = observer;
        final Rules rules = context.options().rules();
        final int self = context.self();
        generation = new NewGeneration(rules);
        restarts = new PlannedRestarts(context.server(), context.machine().config(), context.group(), known::propose);
        final HandOver handOver = new HandOver(
                context.options().settings().afterShutdown(),
                known::othersSuffice,
                known::isLedElsewhere,
                this::delayOf,
                new SuccessorCheck(rules, known::view, context.server()),
                steps::isDrained,
                context.group()::transferLeadership,
                context.clock());
        control = new ServerControl(
                context,
                primaryHost,
                handOver,
                steps,
                reporter,
                () -> known.isBehind(self) || observer.isReplayLate(),
                keptBytes);
    }

    /** Empty if the server shall continue with the last plan. */
    Optional<ServerPlan> decide(Observation seen) {
        if (seen.standing() != Observation.Standing.CURRENT || entersGeneration(seen)) {
            return Optional.empty();
        }
        final FailoverState current = withoutFinishedCopy(seen.state());
        final boolean restart = wantsRestart(seen);
        final CutoverService.Wish cutover = context.machine()
                .cutovers()
                .round(
                        seen.own(),
                        seen.state(),
                        seen.view(),
                        context.group().members(),
                        known.isLedElsewhere(),
                        known::propose,
                        context.clock().nanos());
        return Optional.of(control.plan(seen, current, restart, cutover));
    }

    /** The server follows a new generation only afterwards. With WAL of its timeline, it could not be checked. */
    private boolean entersGeneration(Observation seen) {
        final Optional<FailoverState> accepted = generation.accept(
                seen.state(),
                seen.own(),
                context.group().previousGeneration(),
                context.machine().rebuild().copied());
        accepted.ifPresent(known::propose);
        return accepted.isPresent();
    }

    /** The order to copy the primary is fulfilled when the copy was put in place. */
    private FailoverState withoutFinishedCopy(FailoverState state) {
        if (!context.machine().rebuild().copied() || !state.orders().copies().contains(context.self())) {
            return state;
        }
        final FailoverState fulfilled = state.withOrders(state.orders().withCopy(context.self(), false));
        known.propose(fulfilled);
        return fulfilled;
    }

    /** Without a leader, its last answer can be outdated. */
    private boolean wantsRestart(Observation seen) {
        return restarts.round(
                        seen.own(),
                        seen.state(),
                        seen.view(),
                        desired().action(),
                        context.clock().nanos())
                && (context.group().lease().isHeld() || known.isLedElsewhere());
    }

    /** Why the server of a node cannot take over yet. A shutdown cannot wait for a successor. */
    private HandOverWait delayOf(int node) {
        if (context.server().isStopping()) {
            return HandOverWait.NONE;
        }
        if (known.isAtSilentSite(node)) {
            return HandOverWait.SITE;
        }
        if (known.isBehind(node)) {
            return HandOverWait.REPLAY;
        }
        return observer.isWorkingPrimary() && context.machine().prewarmer().awaits(node)
                ? HandOverWait.PREWARM
                : HandOverWait.NONE;
    }

    /** The last decision of the rules. */
    Desired desired() {
        return control.desired();
    }

    /** Whether the server is prepared for a restart, and asks the leader for its turn. */
    boolean needsRestart() {
        return control.needsRestart();
    }

    /** Adds what a handover, a restart or a cutover waits for. */
    Condition explain(Condition condition, FailoverState state) {
        return context.machine()
                .cutovers()
                .explain(restarts.explain(control.explain(condition), context.self(), state));
    }
}
