package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.rules.LeaderView.LastingState;
import org.pgraft.shared.health.ServerState;

final class StateTimesTest {
    private static final long UNKNOWN = LastingState.UNKNOWN;

    private static long see(StateTimes times, ServerState state, String detail, long now) {
        return status(times, state, detail, now).sinceMillis();
    }

    private static ServerStatus status(StateTimes times, ServerState state, String detail, long now) {
        final ServerStatus server = new ServerStatus(
                2,
                "n2",
                "",
                ServerStatus.Role.STANDBY,
                new Condition(state, new Obstacle(detail, "")),
                UNKNOWN,
                "",
                0,
                Optional.empty(),
                100);
        return times.see(List.of(server), now).get(0);
    }

    @Test
    void when_a_state_changes_then_its_time_is_known_also_to_the_next_leader() {
        final StateTimes leader = new StateTimes();
        assertEquals(UNKNOWN, see(leader, ServerState.COPYING, "10 %", 1000), "nobody knows when the copy has begun");
        assertEquals(UNKNOWN, see(leader, ServerState.COPYING, "20 %", 2000));
        assertEquals(3000, see(leader, ServerState.STREAMING, "", 3000));
        assertEquals(3000, see(leader, ServerState.STREAMING, "", 4000));

        final StateTimes next = new StateTimes();
        next.learn(leader.all());
        assertEquals(3000, see(next, ServerState.STREAMING, "", 5000));
        assertEquals(6000, see(next, ServerState.UNREACHABLE, "", 6000));
    }

    @Test
    void when_a_server_is_silent_while_it_is_rewound_then_operators_learn_that_it_restarts() {
        final StateTimes times = new StateTimes();
        see(times, ServerState.REWINDING, "", 1000);
        for (long now = 2000; now < 4000; now += 1000) {
            final Obstacle silence = status(times, ServerState.UNREACHABLE, "does not respond", now)
                    .condition()
                    .obstacle();
            assertEquals("does not respond; its last state was rewinding", silence.cause());
            assertTrue(silence.hint().startsWith("Wait until n2 has restarted."), silence::hint);
        }
        see(times, ServerState.STREAMING, "", 5000);
        assertEquals(
                "does not respond",
                status(times, ServerState.UNREACHABLE, "does not respond", 6000)
                        .condition()
                        .obstacle()
                        .cause());
    }
}
