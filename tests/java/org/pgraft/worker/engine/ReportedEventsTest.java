package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.lease.LeaderEvents;
import org.pgraft.consensus.membership.MembershipEvents;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.runtime.NodeLabels;

/** Events for changes of the leader and the members: each change is reported once. */
final class ReportedEventsTest {
    private static final Set<Integer> NONE = Set.of();

    private final List<String> events = new ArrayList<>();
    private final EventSink eventSink = (kind, detail) -> events.add(kind + ": " + detail);
    private final LeaderEvents leaders = new LeaderEvents(eventSink, new NodeLabels(node -> ""));
    private final MembershipEvents members = new MembershipEvents(eventSink, new NodeLabels(node -> ""));

    @Test
    void when_the_leader_changes_then_it_is_reported_once_with_its_term() {
        leaders.elected(2, 5);
        leaders.elected(2, 5);
        leaders.check(() -> 2);
        leaders.elected(3, 6);
        leaders.elected(3, 8);

        assertEquals(
                List.of(
                        "LEADER_CHANGED: node 2 leads in term 5",
                        "LEADER_CHANGED: node 3 leads in term 6",
                        "LEADER_CHANGED: node 3 leads in term 8"),
                events);
    }

    @Test
    void when_there_is_no_leader_then_it_is_reported_once_with_the_last_leader() {
        leaders.check(() -> 0);
        leaders.elected(2, 5);
        leaders.check(() -> 0);
        leaders.check(() -> 0);
        leaders.elected(2, 5);

        assertEquals(
                List.of(
                        "LEADER_CHANGED: node 2 leads in term 5",
                        "LEADER_CHANGED: there is no leader; the last one was node 2 in term 5",
                        "LEADER_CHANGED: node 2 leads in term 5"),
                events);
    }

    @Test
    void when_a_membership_change_completes_then_added_and_removed_nodes_are_reported() {
        members.applied(Set.of(1, 2, 3), NONE, false);
        members.applied(Set.of(1, 2, 3, 4), Set.of(1, 2, 3), false);
        assertEquals(List.of(), events, "the change is not complete");
        members.applied(Set.of(1, 2, 3, 4), NONE, false);
        members.applied(Set.of(1, 3, 4), Set.of(1, 2, 3, 4), false);
        members.applied(Set.of(1, 3, 4), NONE, false);

        assertEquals(
                List.of(
                        "MEMBER_ADDED: node 4; the members are 1, 2, 3, 4",
                        "MEMBER_REMOVED: node 2; the members are 1, 3, 4"),
                events);
    }

    @Test
    void when_a_new_leader_confirms_the_members_then_nothing_is_reported() {
        members.applied(Set.of(1, 2, 3), NONE, false);
        members.applied(Set.of(1, 2, 3), NONE, false);

        assertEquals(List.of(), events);
    }

    @Test
    void when_the_log_is_replayed_then_only_new_changes_are_reported() {
        members.applied(Set.of(1), NONE, true);
        members.applied(Set.of(1, 2), Set.of(1), true);
        members.applied(Set.of(1, 2), NONE, true);
        members.applied(Set.of(1, 2, 3), Set.of(1, 2), true);
        members.applied(Set.of(1, 2, 3), NONE, false);

        assertEquals(List.of("MEMBER_ADDED: node 3; the members are 1, 2, 3"), events);
    }

    @Test
    void when_a_change_starts_after_a_snapshot_then_it_is_compared_with_its_own_start() {
        members.applied(Set.of(1), NONE, false);
        members.applied(Set.of(1, 2, 3, 4), Set.of(1, 2, 3), false);
        members.applied(Set.of(1, 2, 3, 4), NONE, false);

        assertEquals(List.of("MEMBER_ADDED: node 4; the members are 1, 2, 3, 4"), events);
    }
}
