package org.pgraft.database.recovery;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.Sites;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.store.LogPosition;

/** The voters 1, 2 and 3 are lost. Nodes 4 and 5 have survived. */
final class SurvivorsTest {
    private static final Set<Integer> FIVE = Set.of(1, 2, 3, 4, 5);
    private static final Set<Integer> SIX = Set.of(1, 2, 3, 4, 5, 6);

    private static Survivor survivor(int node, Set<Integer> members, long index) throws PgraftException {
        return Survivor.decode(new Survivor(
                        node,
                        false,
                        members,
                        List.of(Set.of(1, 2, 3)),
                        new LogPosition(1, index),
                        0,
                        new WalEnd(2, index),
                        2,
                        "")
                .encode());
    }

    private static Survivors askedBy(Survivor own, Survivor other) {
        return new Survivors(
                own.members(), Map.of(own.node(), own, other.node(), other), Sites.NONE, node -> "n" + node);
    }

    @Test
    void when_a_member_has_joined_while_this_node_was_down_then_the_recovery_must_begin_elsewhere() throws Exception {
        Survivor behind = survivor(4, FIVE, 10);
        Survivor current = survivor(5, SIX, 20);

        assertEquals(
                "this server does not know all members",
                assertThrows(PgraftException.class, askedBy(behind, current)::founder)
                        .getMessage());
        assertEquals(5, askedBy(current, behind).founder().node());
    }

    @Test
    void when_a_survivor_has_missed_a_removal_then_that_is_no_obstacle() throws Exception {
        assertEquals(
                5,
                askedBy(survivor(5, FIVE, 20), survivor(4, SIX, 10)).founder().node());
    }
}
