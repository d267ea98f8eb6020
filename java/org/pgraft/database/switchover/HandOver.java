package org.pgraft.database.switchover;

import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.health.HandOverWait;
import org.pgraft.database.localserver.PostgresServer.Action;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Sites;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.settings.FailoverSettings;

/**
 * Decides when the primary of this node may hand over to another server. The engine stops with the server, so another
 * node must lead the Raft group first. Otherwise writers would also wait for the election of a leader. A switchover
 * waits for that leader until it is canceled. A shutdown cannot be refused, so it waits only briefly.
 *
 * <p>The standbys that are needed afterwards must first pass the {@link SuccessorCheck}.
 *
 * <p>A leader at another site renews the primary lease so late that commits can take seconds. So the poolers pause
 * before the leadership moves there.
 *
 * <p>Not thread-safe; the thread of the rounds of failover.
 */
public final class HandOver {
    private static final int ANY_MEMBER = 0;

    /** How long a switchover and a shutdown wait for members that are restarting. */
    private static final long SWITCHOVER_PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final long SHUTDOWN_PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(3);

    /**
     * How long a shutdown waits for another leader. In a switchover, the wait grows by this time with each transfer.
     */
    private static final long TRANSFER_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final boolean afterShutdown;
    private final BooleanSupplier othersSuffice;
    private final BooleanSupplier ledElsewhere;
    private final IntFunction<HandOverWait> delay;
    private final SuccessorCheck check;
    private final BooleanSupplier isDrained;
    private final IntConsumer transferLeadership;
    private final BootClock clock;

    private long epoch;
    private int successor;
    private long requestedNanos;
    private long transferNanos;
    private int transfers;
    private boolean begun;
    private HandOverWait waitsFor = HandOverWait.NONE;

    /**
     * @param afterShutdown whether another server takes over after a shutdown
     * @param othersSuffice whether the members that respond remain a majority without this node, or all of them respond
     * @param ledElsewhere whether another node is the Raft leader and can act as such
     * @param delay why the server of a node cannot take over yet
     * @param isDrained whether the poolers have paused
     * @param transferLeadership transfers the Raft leadership to a node
     */
    public HandOver(
            boolean afterShutdown,
            BooleanSupplier othersSuffice,
            BooleanSupplier ledElsewhere,
            IntFunction<HandOverWait> delay,
            SuccessorCheck check,
            BooleanSupplier isDrained,
            IntConsumer transferLeadership,
            BootClock clock) {
        this.afterShutdown = afterShutdown;
        this.othersSuffice = othersSuffice;
        this.ledElsewhere = ledElsewhere;
        this.delay = delay;
        this.check = check;
        this.isDrained = isDrained;
        this.transferLeadership = transferLeadership;
        this.clock = clock;
    }

    /** The standbys whose replay is needed after the planned stop of the primary. A restore needs none. */
    public static Set<Integer> successors(FailoverState state) {
        final Cutover cutover = state.orders().cutover();
        if (cutover.kind() == Cutover.Kind.UPGRADE && cutover.phase().isFrozen()) {
            return cutover.roles().needed().stream()
                    .filter(node -> node != cutover.roles().primary())
                    .collect(Collectors.toSet());
        }
        return state.orders().successor() == 0
                ? Set.of()
                : Set.of(state.orders().successor());
    }

    /** What the last decision waits for. */
    public HandOverWait waitsFor() {
        return waitsFor;
    }

    /** What the primary does after the order of a switchover. */
    public Action forSwitchover(FailoverState state) {
        final int wanted = state.orders().successor();
        if (!mayBegin(state, wanted, successors(state), SWITCHOVER_PATIENCE_NANOS)) {
            return Action.NONE;
        }
        if (ledElsewhere.getAsBoolean()) {
            return Action.HAND_OVER;
        }
        waitsFor = delay.apply(wanted);
        if (waitsFor != HandOverWait.NONE) {
            // It has failed during the transfer.
            begun = false;
            return Action.NONE;
        }
        final long now = clock.nanos();
        if (transfers == 0 && changesSite(state, wanted)) {
            if (!isDrained.getAsBoolean()) {
                return Action.DRAIN;
            }
            transfer(wanted, now);
        } else if (now - transferNanos > TRANSFER_NANOS * transfers) {
            // The last transfer may have failed because of the successor.
            transfer(ANY_MEMBER, now);
        }
        waitsFor = HandOverWait.LEADER;
        // The clients of poolers wait only for the first transfer.
        return transfers == 1 && changesSite(state, wanted) ? Action.DRAIN : Action.NONE;
    }

    private static boolean changesSite(FailoverState state, int wanted) {
        final Sites sites = state.orders().sites();
        return !sites.target().isEmpty() && sites.target().equals(sites.of(wanted));
    }

    /**
     * Whether the primary may stop for a cutover. The best leader is a member that does not restart during the pause.
     */
    public boolean forCutover(FailoverState state, Set<Integer> responding) {
        final Set<Integer> first = state.orders().cutover().roles().first();
        final int best = responding.stream()
                .filter(node -> !state.isPassive(node))
                .filter(node -> node != state.primary() && !first.contains(node))
                .filter(node -> delay.apply(node) == HandOverWait.NONE)
                .min(Integer::compare)
                .orElse(ANY_MEMBER);
        return (begun && epoch == state.epoch()) || mayBegin(state, best, successors(state), 0);
    }

    private void transfer(int node, long now) {
        transferNanos = now;
        transfers++;
        transferLeadership.accept(node);
    }

    /** What the primary does if somebody stops it. */
    public Action forShutdown(FailoverState state) {
        if (!afterShutdown || state.orders().paused() || !othersCount(state)) {
            return Action.STOP;
        }
        return mayBegin(state, ANY_MEMBER, Set.of(), SHUTDOWN_PATIENCE_NANOS) ? Action.HAND_OVER : Action.NONE;
    }

    /** Whether another server can be elected while this one is down. */
    private static boolean othersCount(FailoverState state) {
        return state.lossMax() != FailoverSettings.NO_LOSS
                || state.quorums().stream().allMatch(quorum -> quorum.servers().size() > 1);
    }

    /** The server stays the primary. Another handover transfers the leadership again. */
    public void cancel() {
        epoch = 0;
        begun = false;
        waitsFor = HandOverWait.NONE;
    }

    /** @param wanted the member that shall lead the Raft group */
    private boolean mayBegin(FailoverState state, int wanted, Set<Integer> needed, long patienceNanos) {
        // A new leader does not know the other members at first. That must not interrupt the handover.
        final boolean continues = begun && epoch == state.epoch() && successor == wanted && !check.hasFaulty(needed);
        waitsFor = continues ? HandOverWait.NONE : prepare(state, wanted, needed, patienceNanos);
        begun = waitsFor == HandOverWait.NONE;
        return begun;
    }

    private HandOverWait prepare(FailoverState state, int wanted, Set<Integer> needed, long patienceNanos) {
        final long now = clock.nanos();
        if (epoch != state.epoch() || successor != wanted) {
            epoch = state.epoch();
            successor = wanted;
            requestedNanos = now;
            transfers = 0;
            check.forget();
        }
        final HandOverWait unfit = check.hasFaulty(needed)
                ? HandOverWait.SUCCESSOR_FAULT
                : wanted == ANY_MEMBER ? HandOverWait.NONE : delay.apply(wanted);
        if (unfit != HandOverWait.NONE) {
            requestedNanos = now;
            check.forget();
            return unfit;
        }
        // Otherwise no server can take over before another member, or this one, has returned.
        if (!(othersSuffice.getAsBoolean() && othersCount(state)) && now - requestedNanos < patienceNanos) {
            return HandOverWait.MEMBERS;
        }
        if (!check.haveReplayed(needed)) {
            return HandOverWait.REPLAY;
        }
        if (ledElsewhere.getAsBoolean() || (transfers == 0 && changesSite(state, wanted))) {
            return HandOverWait.NONE;
        }
        if (transfers == 0) {
            transfer(wanted, now);
        }
        return now - transferNanos > TRANSFER_NANOS ? HandOverWait.NONE : HandOverWait.LEADER;
    }
}
