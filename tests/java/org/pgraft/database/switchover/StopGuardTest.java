package org.pgraft.database.switchover;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.shared.health.ServerState;

/** Members 1 and 2 shall stop while member 3 is down. The tests follow member 2. */
final class StopGuardTest {
    private StopGuard guard = new StopGuard(TimeUnit.SECONDS.toNanos(1));

    @Test
    void when_the_third_member_returns_then_the_second_stops_in_its_turn() {
        assertTrue(waitsAt(100, working(1, 2)));
        assertTrue(waitsAt(101, working(1, 2, 3)));
        assertFalse(waitsAt(105, working(1, 2, 3)));
    }

    @Test
    void when_the_leader_notices_a_stop_late_then_the_turn_of_the_second_is_later() {
        guard = new StopGuard(TimeUnit.SECONDS.toNanos(10));
        assertTrue(waitsAt(100, working(1, 2)));
        // Member 1 stops at once, but the leader counts it for the election timeout.
        assertTrue(waitsAt(101, working(1, 2, 3)));
        assertTrue(waitsAt(111, working(1, 2, 3)));
        assertTrue(waitsAt(112, working(2, 3)));
    }

    @Test
    void when_the_first_member_was_the_primary_then_the_second_waits_through_the_election() {
        assertTrue(waitsAt(100, working(1, 2)));
        assertTrue(waitsAt(103, working(1, 2, 3)));
        assertTrue(waitsAt(104, LeaderView.NONE));
        assertTrue(waitsAt(108, LeaderView.NONE));
        assertTrue(waitsAt(109, working(2, 3)));
    }

    @Test
    void when_no_primary_is_elected_then_the_wait_ends() {
        assertTrue(waitsAt(100, working(1, 2)));
        assertTrue(waitsAt(109, LeaderView.NONE));
        assertFalse(waitsAt(110, LeaderView.NONE));
    }

    @Test
    void when_the_member_was_not_needed_then_an_election_does_not_delay_it() {
        assertFalse(waitsAt(100, working(1, 2, 3)));
        assertFalse(waitsAt(101, LeaderView.NONE));
    }

    private boolean waitsAt(int second, LeaderView seen) {
        long now = TimeUnit.SECONDS.toNanos(second);
        return now < guard.neededUntil(2, Set.of(1, 2, 3), seen, seen.served(), now);
    }

    private static LeaderView working(int... nodes) {
        Map<Integer, LeaderView.Server> servers = new HashMap<>();
        Map<Integer, LeaderView.LastingState> states = new HashMap<>();
        for (int node : nodes) {
            servers.put(node, new LeaderView.Server(1, true, false, false, 1, Lacks.NONE, "n" + node));
            states.put(node, new LeaderView.LastingState(ServerState.STREAMING, 0, ServerState.UNKNOWN));
        }
        return new LeaderView(0, 1, true, 0, 0, Obstacle.NONE, false, servers, states, FlushedWal.NONE);
    }
}
