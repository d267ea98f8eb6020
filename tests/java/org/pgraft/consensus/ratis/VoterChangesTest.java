package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** When the voters last changed, as far as a node knows. */
class VoterChangesTest {
    private static final Set<Integer> NONE = Set.of();
    private static final Set<Integer> OLD = Set.of(1, 2, 3);
    private static final Set<Integer> NEW = Set.of(1, 2, 4);

    private long now = 100;
    private final VoterChanges changes = new VoterChanges(() -> now);

    private long appliedAt(long time, Set<Integer> voters, Set<Integer> before) {
        now = time;
        changes.applied(voters, before);
        return changes.changedNanos();
    }

    @Test
    void when_a_leader_repeats_the_initial_configuration_then_it_is_not_a_change() {
        changes.begun(List.of(OLD));
        assertEquals(100, appliedAt(200, OLD, NONE), "time of the start, because earlier changes are unknown");
    }

    @Test
    void when_the_initial_configuration_is_unknown_then_the_first_one_is_a_change() {
        assertEquals(200, appliedAt(200, OLD, NONE));
        assertEquals(200, appliedAt(300, OLD, NONE));
    }

    @Test
    void when_the_log_starts_during_a_change_then_its_end_is_a_change() {
        changes.begun(List.of(NEW, OLD));
        assertEquals(200, appliedAt(200, NEW, NONE));
    }

    @Test
    void when_the_voters_are_replaced_and_restored_then_both_are_changes() {
        changes.begun(List.of(OLD));
        assertEquals(200, appliedAt(200, NEW, OLD));
        assertEquals(300, appliedAt(300, NEW, OLD), "the change is still in progress");
        assertEquals(300, appliedAt(400, NEW, NONE));
        assertEquals(500, appliedAt(500, OLD, NEW));
        assertEquals(500, appliedAt(600, OLD, NONE));
    }

    @Test
    void when_a_snapshot_replaces_entries_then_it_is_a_change() {
        changes.begun(List.of(OLD));
        now = 300;
        changes.skipped();
        assertEquals(300, changes.changedNanos());
    }
}
