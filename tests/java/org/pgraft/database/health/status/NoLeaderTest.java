package org.pgraft.database.health.status;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.runtime.Errors;

/** Why no leader answers, and what an operator can do. */
final class NoLeaderTest {
    @Test
    void when_there_is_no_leader_then_the_hint_names_the_servers_and_the_errors() {
        final Obstacle refused = new Obstacle("connection refused", "Check the port.");
        final Map<Integer, Obstacle> silent = new HashMap<>(Map.of(1, refused, 3, refused));
        assertEquals(
                new Obstacle(
                        "the cluster has no leader, or this server does not reach it; no response from n1, n3:"
                                + " connection refused",
                        "Start PostgreSQL on n1 or n3. Check the port. If a majority of the members is lost for good,"
                                + " run pgraft recover on a survivor."),
                withoutLeader(0, silent));
        silent.put(3, Obstacle.NONE);
        assertTrue(
                withoutLeader(0, silent).cause().endsWith("no response from n1: connection refused; n3"),
                withoutLeader(0, silent)::cause);
        silent.remove(1);
        assertTrue(
                withoutLeader(0, silent).hint().startsWith("The others are a majority"),
                withoutLeader(0, silent)::hint);
        assertTrue(withoutLeader(0, Map.of()).hint().contains("check the disks and the server logs"));
        assertEquals(
                "the leader, n2, does not respond", withoutLeader(2, Map.of()).cause());
        assertFalse(withoutLeader(2, Map.of()).hint().isEmpty());
        final Obstacle added = NoLeader.explain(0, Map.of(), 0, node -> "n" + node);
        assertEquals("this server is not a member of a cluster yet", added.cause());
        assertTrue(
                added.hint().contains("pgraft_add_node()") && !added.hint().contains(Errors.FORM_AGAIN), added::hint);
    }

    private static Obstacle withoutLeader(int leader, Map<Integer, Obstacle> silent) {
        return NoLeader.explain(leader, silent, 3, node -> "n" + node);
    }
}
