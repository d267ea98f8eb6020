package org.pgraft.consensus.membership;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;

/** Which configurations have a reachable majority. */
final class ReachableVotersTest {
    private static final int SELF = 1;

    @Test
    void when_a_majority_of_the_members_is_reachable_then_there_is_a_majority() {
        ReachableVoters quorum = ReachableVoters.of(Set.of(1, 2, 3), SELF, members(voter(2, true), voter(3, false)));
        assertEquals(new ReachableVoters(3, 2, 0), quorum);
        assertTrue(quorum.hasMajority());
    }

    @Test
    void when_half_of_the_members_is_reachable_then_there_is_no_majority() {
        ReachableVoters quorum = ReachableVoters.of(Set.of(1, 2, 3, 4), SELF, members(voter(2, true), voter(3, false)));
        assertEquals(new ReachableVoters(4, 2, 0), quorum);
        assertFalse(quorum.hasMajority());
        assertFalse(quorum.mayHaveMajority());
    }

    @Test
    void when_a_new_leader_has_not_contacted_all_members_then_there_may_be_a_majority() {
        ReachableVoters quorum = ReachableVoters.of(Set.of(1, 2, 3), SELF, members(voter(2, null), voter(3, false)));
        assertFalse(quorum.hasMajority());
        assertTrue(quorum.mayHaveMajority());
    }

    @Test
    void when_the_leader_is_removed_then_it_does_not_count() {
        assertEquals(
                new ReachableVoters(2, 1, 0),
                ReachableVoters.of(Set.of(2, 3), SELF, members(voter(2, true), voter(3, false))));
    }

    @Test
    void when_a_node_is_catching_up_then_it_does_not_count_as_reachable() {
        List<MemberStatus> members = members(
                voter(2, false), new MemberStatus(3, "", "h", 1, false, true, 0, 0, 0, 0, 0, 0, 0, Health.UNKNOWN));
        assertEquals(new ReachableVoters(3, 1, 0), ReachableVoters.of(Set.of(1, 2, 3), SELF, members));
    }

    @Test
    void when_a_node_is_added_then_the_size_increases_but_not_the_number_of_reachable_members() {
        assertEquals(
                new ReachableVoters(4, 3, 0),
                ReachableVoters.afterAdding(4, Set.of(1, 2, 3), SELF, members(voter(2, true), voter(3, true))));
    }

    @Test
    void when_a_second_member_is_added_then_it_counts_as_reachable() {
        assertEquals(new ReachableVoters(2, 2, 0), ReachableVoters.afterAdding(2, Set.of(1), SELF, members()));
    }

    @Test
    void when_a_crashed_member_of_three_is_removed_then_the_others_are_a_majority_and_can_add_a_node() {
        ReachableVoters rest =
                ReachableVoters.afterRemoving(3, Set.of(1, 2, 3), SELF, members(voter(2, true), voter(3, false)));
        assertEquals(new ReachableVoters(2, 2, 0), rest);
        assertTrue(rest.hasMajority());

        ReachableVoters larger = ReachableVoters.afterAdding(4, Set.of(1, 2), SELF, members(voter(2, true)));
        assertEquals(new ReachableVoters(3, 2, 0), larger);
        assertTrue(larger.hasMajority());
    }

    @Test
    void when_a_node_is_removed_then_it_does_not_count() {
        assertEquals(
                new ReachableVoters(2, 1, 0),
                ReachableVoters.afterRemoving(2, Set.of(1, 2, 3), SELF, members(voter(2, true), voter(3, false))));
    }

    private static List<MemberStatus> members(MemberStatus... others) {
        List<MemberStatus> members = new ArrayList<>(List.of(others));
        members.add(voter(SELF, true));
        return members;
    }

    private static MemberStatus voter(int node, Boolean reachable) {
        return new MemberStatus(node, "", "h", 1, true, reachable, 0, 0, 0, 0, 0, 0, 0, Health.UNKNOWN);
    }
}
