package org.pgraft.database.lostmajority;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.store.LogPosition;

/** The voters 1, 2 and 3 are lost. Nodes 4 and 5 have survived. */
final class SurvivorsTest {
    private static final Set<Integer> FIVE = Set.of(1, 2, 3, 4, 5);
    private static final Set<Integer> SIX = Set.of(1, 2, 3, 4, 5, 6);

    private final ThreeServers servers = new ThreeServers();

    private static Survivor survivor(int node, Set<Integer> members, long index) throws PgraftException {
        return survivor(node, members, index, new WalEnd(2, index), false, true);
    }

    private static Survivor survivor(
            int node, Set<Integer> members, long index, WalEnd wal, boolean recovered, boolean replayed)
            throws PgraftException {
        return Survivor.decode(new Survivor(
                        node,
                        false,
                        members,
                        List.of(Set.of(1, 2, 3)),
                        new LogPosition(1, index),
                        0,
                        wal,
                        2,
                        "",
                        recovered,
                        replayed,
                        ArchivedWal.NOTHING)
                .encode());
    }

    private Survivors askedBy(Survivor own, Survivor other) {
        return new Survivors(
                new Rules(),
                own.members(),
                Map.of(own.node(), own, other.node(), other),
                servers.state,
                node -> "n" + node);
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
    void when_a_survivor_has_more_wal_on_an_abandoned_branch_then_it_is_not_chosen() throws Exception {
        servers.openElection();
        servers.grant(3);
        servers.state = servers.state.withOutage(0);
        Survivor atFork = survivor(5, FIVE, 10, new WalEnd(2, 400), false, true);
        assertEquals(
                atFork,
                askedBy(atFork, survivor(4, FIVE, 10, new WalEnd(2, 900), false, true))
                        .founder());

        Survivor oldSite = survivor(4, FIVE, 10, new WalEnd(23, 900), false, true);
        Survivor recovered = survivor(5, FIVE, 10, new WalEnd(22, 500), true, true);
        assertEquals(recovered, askedBy(oldSite, recovered).founder());
    }

    @Test
    void when_a_survivor_still_replays_its_wal_then_the_plan_says_that_it_may_have_more() throws Exception {
        Survivors survivors = askedBy(survivor(5, FIVE, 20), survivor(4, FIVE, 10, new WalEnd(2, 10), false, false));

        String rows = StandardCharsets.UTF_8
                .decode(NamedRow.response(survivors.rows()))
                .toString();
        assertTrue(rows.contains("may have more WAL than it has replayed"), rows);
    }

    @Test
    void when_the_cluster_uses_failover_then_a_member_without_it_cannot_continue() {
        FailoverState state = servers.state;
        assertTrue(Survivor.obstacleWithoutFailover(state).contains("the cluster uses failover"));
        assertEquals(
                "",
                Survivor.obstacleWithoutFailover(state.withOrders(state.orders().withMode(Orders.Mode.DISABLED))));
    }

    @Test
    void when_a_survivor_has_missed_a_removal_then_that_is_no_obstacle() throws Exception {
        assertEquals(
                5,
                askedBy(survivor(5, FIVE, 20), survivor(4, SIX, 10)).founder().node());
    }
}
