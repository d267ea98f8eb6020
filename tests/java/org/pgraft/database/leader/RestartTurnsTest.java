package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Two of three servers have copied the primary and need to restart. */
final class RestartTurnsTest {
    private static final Set<Integer> ALL = Set.of(1, 2, 3);

    private final RestartTurns turns = new RestartTurns();

    private boolean mayRestart(int node, Set<Integer> running, long seconds) {
        return turns.mayRestart(node, true, running, ALL, TimeUnit.SECONDS.toNanos(seconds));
    }

    @Test
    void when_two_servers_need_to_restart_then_the_second_waits_for_the_first() {
        assertEquals(true, mayRestart(2, ALL, 1));
        assertEquals(false, mayRestart(3, ALL, 1));

        turns.mayRestart(2, false, ALL, ALL, TimeUnit.SECONDS.toNanos(5));

        assertEquals(true, mayRestart(3, ALL, 6));
    }

    @Test
    void when_another_member_is_down_then_the_server_waits_for_some_time() {
        assertEquals(false, mayRestart(2, Set.of(1, 2), 1));
        assertEquals(false, mayRestart(2, Set.of(1, 2), 20), "the other member may have just restarted, too");
        assertEquals(true, mayRestart(2, Set.of(1, 2), 32));
    }

    @Test
    void when_the_first_server_does_not_return_then_the_second_restarts_later() {
        assertEquals(true, mayRestart(2, ALL, 1));
        assertEquals(false, mayRestart(3, ALL, 20));
        assertEquals(true, mayRestart(3, ALL, 40));
    }
}
