package org.pgraft.consensus.membership;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;

/**
 * How many members of a planned configuration are reachable. Like etcd's {@code strict-reconfig-check}, the leader
 * refuses a membership change that would leave no reachable majority. Immutable.
 *
 * @param size number of voters in the configuration
 * @param reachable voters that are known to be reachable
 * @param unknown voters that a new leader has not contacted yet
 */
record ReachableVoters(int size, int reachable, int unknown) {
    /**
     * The quorum of a configuration. A node that is not a voter yet does not count as reachable.
     *
     * @param configuration ids of its voters
     * @param self id of this node, which is always reachable
     * @param members status of the current members
     */
    static ReachableVoters of(Set<Integer> configuration, int self, List<MemberStatus> members) {
        int reachable = configuration.contains(self) ? 1 : 0;
        int unknown = 0;
        for (MemberStatus member : members) {
            final int id = member.nodeId();
            if (!member.voter() || id == self || !configuration.contains(id)) {
                continue;
            }
            if (member.reachable() == null) {
                unknown++;
            } else if (member.reachable()) {
                reachable++;
            }
        }
        return new ReachableVoters(configuration.size(), reachable, unknown);
    }

    /**
     * The quorum with an additional voter. The new node does not count as reachable, because it may fail soon. The
     * exception is a cluster of two, where both nodes are needed anyway.
     */
    static ReachableVoters afterAdding(int node, Set<Integer> voters, int self, List<MemberStatus> members) {
        final Set<Integer> changed = new HashSet<>(voters);
        changed.add(node);
        final ReachableVoters quorum = of(changed, self, members);
        return changed.size() == 2 ? new ReachableVoters(2, quorum.reachable() + 1, quorum.unknown()) : quorum;
    }

    static ReachableVoters afterRemoving(int node, Set<Integer> voters, int self, List<MemberStatus> members) {
        final Set<Integer> changed = new HashSet<>(voters);
        changed.remove(node);
        return of(changed, self, members);
    }

    boolean hasMajority() {
        return reachable > size / 2;
    }

    /** Whether there can be a reachable majority, depending on the voters whose state is unknown. */
    boolean mayHaveMajority() {
        return reachable + unknown > size / 2;
    }
}
