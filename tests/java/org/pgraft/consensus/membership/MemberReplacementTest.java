package org.pgraft.consensus.membership;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.membership.MemberReplacement.Step;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;

/** The first change of a replacement. */
final class MemberReplacementTest {
    private static final int SELF = 1;
    private static final int NEW = 99;

    @Test
    void when_all_members_run_then_the_new_node_is_added_first() {
        assertEquals(Step.ADD, first(3, voter(2, true), voter(3, true)));
    }

    @Test
    void when_the_old_member_of_three_is_down_then_it_is_removed_first() {
        assertEquals(Step.REMOVE, first(3, voter(2, true), voter(3, false)));
    }

    @Test
    void when_the_old_member_of_five_is_down_then_the_new_node_is_added_first() {
        assertEquals(Step.ADD, first(5, voter(2, true), voter(3, true), voter(4, true), voter(5, false)));
    }

    @Test
    void when_two_of_five_are_down_then_the_old_member_is_removed_first() {
        assertEquals(Step.REMOVE, first(5, voter(2, true), voter(3, true), voter(4, false), voter(5, false)));
    }

    @Test
    void when_one_of_two_members_is_replaced_then_the_new_node_is_added_first() {
        assertEquals(Step.ADD, first(2, voter(2, true)));
    }

    @Test
    void when_another_member_of_three_is_down_then_the_replacement_is_rejected() {
        MemberReplacement memberReplacement = new MemberReplacement(ids(3), 3, NEW);
        List<MemberStatus> members = members(voter(2, false), voter(3, true));
        assertEquals(Step.NONE, memberReplacement.first(SELF, members));
        assertEquals(new ReachableVoters(3, 1, 0), memberReplacement.outcome(SELF, members));
        assertFalse(memberReplacement.outcome(SELF, members).mayHaveMajority());
    }

    @Test
    void when_a_new_leader_has_not_contacted_all_members_then_it_waits() {
        assertEquals(Step.WAIT, first(3, voter(2, true), voter(3, null)));
        assertEquals(Step.WAIT, first(3, voter(2, null), voter(3, false)));
    }

    @Test
    void when_the_cluster_has_the_maximum_size_then_the_old_member_is_removed_first() {
        MemberStatus[] others = IntStream.rangeClosed(2, Limits.MEMBERS_MAX)
                .mapToObj(id -> voter(id, true))
                .toArray(MemberStatus[]::new);
        assertEquals(Step.REMOVE, first(Limits.MEMBERS_MAX, others));
    }

    /** Replaces the last of {@code size} voters. */
    private static Step first(int size, MemberStatus... others) {
        return new MemberReplacement(ids(size), size, NEW).first(SELF, members(others));
    }

    private static Set<Integer> ids(int size) {
        return IntStream.rangeClosed(1, size).boxed().collect(Collectors.toSet());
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
