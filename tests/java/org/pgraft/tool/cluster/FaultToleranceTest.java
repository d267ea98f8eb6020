package org.pgraft.tool.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.tool.sql.Row;

/** The last line of {@code pgraft status}. */
final class FaultToleranceTest {
    private static final Machine PRIMARY = new Machine("leader", "healthy", "running", false, true);
    private static final Machine STANDBY = new Machine("follower", "healthy", "streaming", true, true);
    private static final Machine BEHIND = new Machine("follower", "healthy", "streaming", false, true);
    private static final Machine FAR_BEHIND = new Machine("follower", "healthy", "streaming", false, true, true);
    private static final Machine NEVER_PRIMARY = new Machine("follower", "healthy", "streaming", false, false);
    private static final Machine LEARNER = new Machine("learner", "healthy", "streaming", false, true);
    private static final Machine WITNESS = new Machine("follower", "healthy", "voting", false, false);
    private static final Machine DOWN = new Machine("follower", "unreachable", "unreachable", true, false);

    private record Machine(
            String raftRole, String health, String state, boolean synchronous, boolean eligible, boolean behind) {
        Machine(String raftRole, String health, String state, boolean synchronous, boolean eligible) {
            this(raftRole, health, state, synchronous, eligible, false);
        }
    }

    @Test
    void when_fewer_than_three_members_vote_then_it_says_how_many_are_missing() {
        assertWarns("Add two more with pgraft join", of("quorum", PRIMARY));
        assertWarns("Add one more with pgraft join", of("quorum", PRIMARY, LEARNER));
        assertWarns("fewer than three members vote", of("quorum", PRIMARY, LEARNER, LEARNER));
    }

    @Test
    void when_members_are_down_then_it_warns_if_one_more_would_end_the_majority() {
        assertWarns("n3 is unreachable", of("quorum", PRIMARY, STANDBY, DOWN));
        assertWarns("n4 is unreachable", of(null, PRIMARY, STANDBY, STANDBY, DOWN));
        assertTrue(of("quorum", PRIMARY, STANDBY, STANDBY, STANDBY, DOWN).survives());
        assertWarns("no leader", of("quorum", STANDBY, DOWN, DOWN));
    }

    @Test
    void when_no_standby_can_take_over_then_it_warns() {
        assertTrue(of("quorum", PRIMARY, STANDBY, WITNESS).survives());
        assertWarns("no standby can take over", of("quorum", PRIMARY, BEHIND, WITNESS));
        assertTrue(of("async", PRIMARY, BEHIND, WITNESS).survives());
        assertWarns("no standby can take over", of("async", PRIMARY, NEVER_PRIMARY, WITNESS));
    }

    @Test
    void when_all_asynchronous_standbys_lag_too_much_for_a_promotion_then_it_warns() {
        assertWarns("exceeds pgraft.max_failover_lag", of("async", PRIMARY, FAR_BEHIND, FAR_BEHIND));
        assertTrue(of("async", PRIMARY, FAR_BEHIND, BEHIND).survives());
        assertTrue(of("quorum", PRIMARY, FAR_BEHIND, STANDBY).survives());
    }

    @Test
    void when_strict_durability_needs_all_servers_then_it_warns() {
        assertWarns("commits would wait", of("strict", PRIMARY, STANDBY, WITNESS));
        assertTrue(of("strict", PRIMARY, STANDBY, STANDBY).survives());
    }

    @Test
    void when_a_member_was_not_measured_then_the_result_is_unknown() {
        assertNull(of("quorum", PRIMARY, STANDBY, new Machine("follower", "unknown", null, false, false))
                .survives());
    }

    private static void assertWarns(String text, FaultTolerance result) {
        assertFalse(result.survives());
        assertTrue(result.message().contains(text), result.message());
    }

    private static FaultTolerance of(String durability, Machine... machines) {
        List<MemberStatus> members = new ArrayList<>();

        for (Machine machine : machines) {
            String name = "n" + (members.size() + 1);
            Map<String, Object> row =
                    new HashMap<>(Map.of("name", name, "raft_role", machine.raftRole(), "health", machine.health()));
            row.put("role", machine.equals(PRIMARY) ? "primary" : null);
            row.put("state", machine.state());
            row.put("synchronous", machine.synchronous());
            row.put("eligible", machine.eligible());
            row.put("durability", durability);
            row.put("behind", machine.behind());
            List.of("restart", "pause", "lacks", "unreached", "site", "site_state")
                    .forEach(column -> row.put(column, null));
            members.add(new MemberStatus(new Row(row)));
        }
        return FaultTolerance.of(new Members(members));
    }
}
