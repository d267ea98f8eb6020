package org.pgraft.database.rules;

import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Chooses the standbys that count for durability. Only the primary of the current epoch does so.
 *
 * <p>A change takes three steps. The new quorum is recorded in addition to the old one. Then the primary counts by it.
 * When the new quorum has everything that may have been acknowledged, the old one is removed.
 *
 * <p>Immutable; any thread.
 */
public record PrimaryQuorum(Rules rules) {
    /** Any recorded quorum is safe. But the order of a set differs between JVMs, and simulations must be repeatable. */
    private static final Comparator<CommitQuorum> FIRST = Comparator.comparingInt(
                    (CommitQuorum quorum) -> -quorum.servers().size())
            .thenComparingInt(CommitQuorum::copies)
            .thenComparing(quorum -> new TreeSet<>(quorum.servers()).toString());

    /**
     * The next step.
     *
     * @param change change of the replicated state to propose
     * @param countBy the quorum by which the primary shall count now
     * @param admit whether clients may be admitted
     */
    public record Step(Optional<FailoverState> change, CommitQuorum countBy, boolean admit) {}

    /**
     * The quorum by which a primary counts.
     *
     * @param quorum the quorum; null before the first one
     * @param since end of the WAL when all processes counted by it; {@link #PENDING} until then
     */
    public record Counting(CommitQuorum quorum, long since) {
        /** Some processes do not count by the quorum yet. */
        public static final long PENDING = Long.MAX_VALUE;

        /** There is no quorum yet. */
        public static final Counting NONE = new Counting(null, PENDING);
    }

    /**
     * Returns the next step.
     *
     * @param primary the report of this server, which is the primary of the current epoch
     * @param standbys the standbys that shall count: they are promotable, and confirm WAL
     * @param copiesMin number of standbys that must have a commit, also if fewer count; the others then wait
     */
    public Step next(
            FailoverState state, ServerReport primary, Counting counting, Set<Integer> standbys, int copiesMin) {
        final int self = primary.node();
        if (counting.quorum() == null) {
            return new Step(Optional.empty(), first(state, self), false);
        }
        final WalEnd flushed = flushed(counting.quorum(), counting.quorum().copies(), state, primary);
        // A restart would otherwise show commits that still wait. In the first epoch, there are none.
        final int copies = state.isFirstEpoch()
                ? counting.quorum().copies()
                : Math.max(counting.quorum().copies(), copiesMin);
        final boolean admit = counting.since() != Counting.PENDING
                && rules.mayAcknowledge(state.epoch(), flushed(counting.quorum(), copies, state, primary));
        final CommitQuorum wanted = wanted(self, standbys);
        if (!wanted.equals(counting.quorum())) {
            final Set<CommitQuorum> needed = during(state.quorums(), wanted);
            return needed.equals(state.quorums())
                    ? new Step(Optional.empty(), wanted, admit)
                    : new Step(Optional.of(state.withQuorums(needed)), counting.quorum(), admit);
        }
        final boolean remove =
                state.quorums().size() > 1 && rules.mayRemoveOthers(state.epoch(), flushed, counting.since());
        return new Step(
                remove ? Optional.of(state.withQuorums(Set.of(wanted))) : Optional.empty(), counting.quorum(), admit);
    }

    /**
     * The quorums to record for a change. The WAL senders take over the new quorum one after the other. Meanwhile, the
     * lowest number of copies, on any of the standbys, can be enough for a commit.
     */
    private static Set<CommitQuorum> during(Set<CommitQuorum> recorded, CommitQuorum wanted) {
        final Set<CommitQuorum> all = new HashSet<>(recorded);
        all.add(wanted);
        final Set<Integer> servers = new HashSet<>();
        all.stream().filter(quorum -> quorum.copies() > 0).forEach(quorum -> servers.addAll(quorum.servers()));
        all.stream()
                .mapToInt(CommitQuorum::copies)
                .filter(copies -> copies > 0)
                .min()
                .ifPresent(copies -> all.add(new CommitQuorum(servers, copies)));
        return all;
    }

    /** The quorum by which a server starts to count when it is promoted. */
    public CommitQuorum first(FailoverState state, int self) {
        return state.quorums().stream()
                .filter(quorum -> rules.mayCountBy(quorum, self))
                .min(FIRST)
                .orElseThrow();
    }

    /** A commit must be on a majority of the servers that count. */
    private static CommitQuorum wanted(int self, Set<Integer> standbys) {
        final Set<Integer> servers = new HashSet<>(standbys);
        servers.add(self);
        return CommitQuorum.of(servers, servers.size() / 2);
    }

    /** The part of the primary's log that enough standbys have flushed. */
    private static WalEnd flushed(CommitQuorum quorum, int copies, FailoverState state, ServerReport primary) {
        if (copies >= quorum.servers().size()) {
            return WalEnd.EMPTY;
        }
        final List<Long> confirmed = quorum.servers().stream()
                .filter(server -> server != primary.node())
                .map(server -> primary.serving().standbys().get(server))
                .map(standby -> standby == null ? 0L : standby.flushed())
                .sorted(Comparator.reverseOrder())
                .toList();
        final long position = copies == 0 ? primary.end().position() : confirmed.get(copies - 1);
        // Earlier records belong to earlier epochs. Which one does not matter.
        return new WalEnd(position >= primary.serving().firstRecord() ? state.epoch() : 0, position);
    }
}
