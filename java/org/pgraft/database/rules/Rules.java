package org.pgraft.database.rules;

import java.util.Collection;
import java.util.Set;
import java.util.UUID;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The decisions of failover as pure functions.
 *
 * <p>The replicated state contains the epoch, its primary, and a set of quorums. An election needs enough reports for
 * every recorded quorum. The primary counts confirmations by one of them. It removes the others as soon as this one
 * covers everything that was acknowledged. Members, the number of copies and the servers that count change only in this
 * way.
 *
 * <p>No rule relies on time. The tests check the rules with a model of a cluster, and break each of them once.
 */
public class Rules {
    /**
     * Whether a standby may confirm flushed WAL to the primary of an epoch: not after it has promised a later epoch.
     */
    public boolean mayConfirm(long promised, long epoch) {
        return promised <= epoch;
    }

    /**
     * Whether a standby may connect to a primary. If its own WAL continues after the point where the primary's timeline
     * forked, PostgreSQL would report that WAL as flushed, and the primary would count it.
     */
    public boolean mayFollow(boolean diverged) {
        return !diverged;
    }

    /** Whether there are enough reports to choose a primary. */
    public boolean mayGrant(Collection<CommitQuorum> recorded, Set<Integer> reporters) {
        return recorded.stream().allMatch(quorum -> quorum.isCoveredBy(reporters));
    }

    /**
     * Whether a server that cannot replay its WAL counts as a report: only for a winner that has all WAL which this
     * server can have confirmed. Its complete report could then not change the result.
     *
     * @param received see {@code Replay}
     */
    public boolean mayCountWithoutReplay(WalEnd winner, WalEnd received) {
        return isAsAdvanced(winner, received);
    }

    /**
     * Whether the primary may stop as planned for a standby: only after that one has replayed a new record. Otherwise
     * it could be the only server that works.
     *
     * @param written end of the primary's WAL before the new record
     */
    public boolean mayStopFor(long replayed, long written) {
        return replayed > written;
    }

    /**
     * Whether a server may take part in an election. An election assumes that a server has all commits that it has
     * confirmed.
     *
     * @param end the end of its log now
     * @param flushed the end that it is known to have flushed earlier
     */
    public boolean mayReport(WalEnd end, WalEnd flushed) {
        return end.compareTo(flushed) >= 0;
    }

    /** Whether a server may become the primary. Only then does its copy count for durability. */
    public boolean mayLead(int priority) {
        return priority > 0;
    }

    /**
     * The reporters whose logs must be compared in an election. The others can be ignored only if the preferred ones
     * are enough: they then have all acknowledged commits.
     */
    public Set<Integer> decisive(Collection<CommitQuorum> recorded, Set<Integer> reporters, Set<Integer> preferred) {
        return mayGrant(recorded, preferred) ? preferred : reporters;
    }

    /**
     * Whether a server may be elected although others can have more commits.
     *
     * @param allowed how many bytes of WAL may be lost; negative if the primary waits for standbys
     * @param missing how many bytes of the last primary's WAL the server lacks
     */
    public boolean mayLose(long allowed, long missing) {
        return missing <= allowed;
    }

    /**
     * Whether a primary may serve clients: only if elections know whether its commits wait for standbys.
     *
     * @param recorded how many bytes of WAL an election may lose
     * @param wanted the same in the settings of the primary
     */
    public boolean mayServe(long recorded, long wanted) {
        return recorded == wanted;
    }

    /** Whether the log of a candidate is at least as advanced as another one. */
    public boolean isAsAdvanced(WalEnd candidate, WalEnd other) {
        return candidate.compareTo(other) >= 0;
    }

    /**
     * Whether a server may promote itself after the grant of an epoch: only if it has promised no later epoch, and only
     * once. After a restart it needs a new grant.
     */
    public boolean mayPromote(long epoch, long promised, WalEnd end) {
        return promised == epoch && end.epoch() < epoch;
    }

    /**
     * Whether the primary of an epoch may accept clients and acknowledge commits: only when its quorum has flushed the
     * end-of-recovery record of this epoch. A Raft leader commits older entries in the same way (Raft paper, section
     * 5.4.2).
     */
    public boolean mayAcknowledge(long epoch, WalEnd flushedByQuorum) {
        return flushedByQuorum.epoch() == epoch;
    }

    /**
     * Whether the primary knows which quorums are recorded: not while a change that it has proposed can still be
     * applied. Such a change can remove the quorum by which the primary is going to count.
     *
     * @param version version of the replicated state
     * @param proposed version that the last proposed change creates
     */
    public boolean knowsQuorums(long version, long proposed) {
        return version >= proposed;
    }

    /** Whether a primary may count by a quorum: only if it belongs to it. */
    public boolean mayCountBy(CommitQuorum quorum, int primary) {
        return quorum.servers().contains(primary);
    }

    /**
     * Whether the primary may remove the other quorums: only when its quorum has flushed everything that may have been
     * acknowledged by another one, by earlier primaries, or by itself before it changed the quorum.
     *
     * @param positionAtSwitch end of the primary's WAL when it started to count by its quorum
     */
    public boolean mayRemoveOthers(long epoch, WalEnd flushedByQuorum, long positionAtSwitch) {
        return flushedByQuorum.epoch() == epoch && flushedByQuorum.position() >= positionAtSwitch;
    }

    /**
     * Whether a server may join a quorum: not if it can never be promoted, or not yet, because its copy is incomplete.
     */
    public boolean mayJoinQuorum(boolean promotable, int priority) {
        return promotable && mayLead(priority);
    }

    /**
     * Whether a copy may be rewound or replaced: only while it is in no recorded quorum. Otherwise two servers could
     * copy from a third when that one restarts, and no primary could be elected.
     */
    public boolean mayRebuild(Collection<CommitQuorum> recorded, int server) {
        return recorded.stream().noneMatch(quorum -> quorum.servers().contains(server));
    }

    /**
     * Whether a member may lose its vote: only while its server is in no recorded quorum. It can no longer become the
     * primary, so an election could find that only this server has all commits.
     */
    public boolean mayLoseVote(Collection<CommitQuorum> recorded, int server) {
        return recorded.stream().noneMatch(quorum -> quorum.servers().contains(server));
    }

    /**
     * How much of a log counts before a loss is accepted: the part that the last primary had, too. The rest belongs to
     * an abandoned branch.
     */
    public long countedWal(FailoverState state, WalEnd end) {
        return state.commonWith(end);
    }

    /**
     * Whether an operator who accepts a loss may choose a server: only if no other member that responds has more WAL,
     * whether that one can be elected or not. See {@link #countedWal}.
     */
    public boolean losesLeast(long chosen, long other) {
        return chosen >= other;
    }

    /** Whether enough members of another site have reported to show that it has not taken over. */
    public boolean mayElectAfterColdStart(int members, long reporting) {
        return reporting > members / 2;
    }

    /**
     * Whether the notice of a recovery fences a member: unless the cluster has committed the removal of its sender. An
     * unknown sender can have joined while the member was down.
     *
     * @param removed the directories of the removed members
     */
    public boolean mayFence(Set<UUID> removed, UUID sender) {
        return !removed.contains(sender);
    }

    /**
     * Whether the WAL of a member can be compared after a recovery: only if it comes from the generation that was
     * recovered. Two recoveries at once can choose the same timeline.
     */
    public boolean mayTrustGeneration(long left, long recovered) {
        return left == recovered;
    }

    /** The same for its timeline. The old generation can have reached the numbers of the new one. */
    public boolean mayTrustTimeline(long timeline, long firstUntrusted) {
        return timeline < firstUntrusted;
    }

    /** Whether a primary may be elected: not while a cutover makes new data from the present data. */
    public boolean mayElect(Cutover.Phase phase) {
        return !phase.isFrozen();
    }

    /** Whether a cutover may be canceled: only before its commit. The new data can have commits afterwards. */
    public boolean mayCancel(Cutover.Phase phase) {
        return phase.isOpen();
    }

    /**
     * Whether a server may combine its tables with the catalog of an upgrade.
     *
     * @param from the end of the WAL from which the catalog was made
     */
    public boolean mayLink(WalEnd end, WalEnd from) {
        return end.equals(from);
    }

    /**
     * Whether an upgrade may be committed: only if the servers that have linked their tables would be enough for an
     * election. They have the same log, so it contains all acknowledged commits.
     */
    public boolean mayCommit(Collection<CommitQuorum> recorded, Set<Integer> linked) {
        return mayGrant(recorded, linked);
    }
}
