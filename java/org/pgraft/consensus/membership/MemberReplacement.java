package org.pgraft.consensus.membership;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;

/**
 * Replaces a voter by another one, in two changes of one voter each. If the running members form a majority of the
 * larger cluster, the new voter is added first, because the cluster then never has fewer voters than before. Otherwise
 * the old voter, which is down, is removed first. Immutable.
 *
 * @param voters ids of the current voters, including the old one
 * @param old the voter to remove
 */
record MemberReplacement(Set<Integer> voters, int old, int newNode) {
    /** The next change. */
    enum Step {
        ADD,
        REMOVE,
        /** Unknown, because a new leader has not contacted all members yet. */
        WAIT,
        /** Both changes would leave the cluster without a majority. */
        NONE
    }

    /**
     * Determines the first change.
     *
     * @param self id of the leader
     */
    Step first(int self, List<MemberStatus> members) {
        if (voters.size() < Limits.MEMBERS_MAX) {
            final ReachableVoters larger = ReachableVoters.afterAdding(newNode, voters, self, members);
            if (larger.mayHaveMajority()) {
                return larger.hasMajority() ? Step.ADD : Step.WAIT;
            }
        }
        final ReachableVoters smaller = ReachableVoters.afterRemoving(old, voters, self, members);
        if (smaller.mayHaveMajority()) {
            return smaller.hasMajority() ? Step.REMOVE : Step.WAIT;
        }
        return Step.NONE;
    }

    /** The quorum after both changes. The new node does not count as reachable. */
    ReachableVoters outcome(int self, List<MemberStatus> members) {
        final Set<Integer> changed = new HashSet<>(voters);
        changed.remove(old);
        changed.add(newNode);
        return ReachableVoters.of(changed, self, members);
    }
}
