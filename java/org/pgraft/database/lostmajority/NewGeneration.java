package org.pgraft.database.lostmajority;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PreviousGeneration;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The state of failover in a new generation of the cluster. It begins with an election that only the founder can win.
 * All other servers are {@link PreviousGeneration pending}. Immutable.
 */
public record NewGeneration(Rules rules) {
    /**
     * The old generation can still elect primaries. With this gap, both use different files in a shared WAL archive for
     * as many elections. Each skipped number costs a history file.
     */
    public static final int TIMELINES_SKIPPED = 20;

    /**
     * Returns the first state.
     *
     * @param old the last state that the founder knows
     * @param generation the generation of this state
     * @param latest the latest epoch or timeline that any survivor knows
     */
    public FailoverState begin(FailoverState old, long generation, int founder, Set<Integer> members, long latest) {
        final long epoch = Math.max(old.epoch(), latest) + TIMELINES_SKIPPED;
        final Map<Integer, Long> pending = new HashMap<>();
        // A server that is pending already has WAL of a still earlier generation.
        members.forEach(node -> pending.put(node, old.orders().recovery().isPending(node) ? 0 : epoch));
        pending.remove(founder);
        final Orders before = old.orders();
        final Cutover cutover = before.cutover();
        final Orders orders = before.withSuccessor(founder, true)
                .withRestart(before.restart().canceled())
                .with(cutover.phase().isOpen() ? cutover.in(Cutover.Phase.CANCELED) : cutover)
                .with(before.sites().withTarget(""))
                .with(new PreviousGeneration(generation, epoch, pending));
        return new FailoverState(
                old.version() + 1,
                epoch,
                Optional.of(Promotion.Reason.FORCED),
                "",
                Set.of(CommitQuorum.of(Set.of(founder), 0)),
                old.promotions(),
                old.systemId(),
                old.firstWal(),
                false,
                orders,
                old.lossMax(),
                old.origin());
    }

    /**
     * Returns the next state if a pending server can follow the primary with its present files.
     *
     * @param previous the generation that its node has left
     * @param copied whether the files are a new copy of the primary
     */
    public Optional<FailoverState> accept(FailoverState state, ServerReport server, long previous, boolean copied) {
        final PreviousGeneration recovery = state.orders().recovery();
        return recovery.isPending(server.node())
                        && (copied || server.member().isWitness() || isContained(state, server, previous))
                ? Optional.of(state.withOrders(state.orders().with(recovery.without(server.node()))))
                : Optional.empty();
    }

    /** The files of an incomplete copy can have changes from after the end of its WAL. */
    private boolean isContained(FailoverState state, ServerReport server, long previous) {
        final PreviousGeneration recovery = state.orders().recovery();
        return state.primary() != 0
                && server.role() == ServerReport.Role.STANDBY
                && server.ready()
                && server.promised() == state.epoch()
                && server.promotable()
                && state.isCopy(server)
                && rules.mayTrustGeneration(previous, recovery.previous())
                && rules.mayTrustTimeline(
                        server.end().epoch(), recovery.pending().get(server.node()))
                && state.contains(server.end());
    }

    /** Where the WAL of a pending server leaves that of the primary; empty if that is not known. */
    public static Optional<WalEnd> fork(FailoverState state, ServerReport server) {
        final PreviousGeneration recovery = state.orders().recovery();
        return state.promotions().stream()
                .filter(promotion -> promotion.epoch() >= recovery.epoch())
                .limit(1)
                .filter(promotion -> recovery.pending().getOrDefault(server.node(), 0L) != 0)
                .map(Promotion::start)
                .filter(start -> start.epoch() <= server.end().epoch())
                .findFirst();
    }
}
