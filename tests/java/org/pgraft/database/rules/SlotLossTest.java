package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.FailoverRequest.Order;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.postgres.WalEnd;

/** Planned changes of a primary that has logical slots. Without them, n2 would take over from n1. */
final class SlotLossTest extends PrimaryDecisionFixture {
    private static final LogicalSlots LOCAL = new LogicalSlots(0, 0, 1, "orders", false);
    private static final LogicalSlots READY = new LogicalSlots(1, 7, 0, "", true);
    private static final LogicalSlots NOT_READY = new LogicalSlots(0, 0, 0, "", true);

    private final OperatorRequests requests =
            new OperatorRequests(new Rules(), node -> "n" + node, (known, cluster) -> Obstacle.NONE);

    @BeforeEach
    void createStandbys() {
        has(2, NOT_READY, 100);
        has(3, NOT_READY, 100);
    }

    private void has(int node, LogicalSlots slots, int priority) {
        final Standby streams = new Standby(500, 0);
        final Serving serving = node == 1 ? new Serving(1, 1, 0, true, Map.of(2, streams, 3, streams)) : Serving.NONE;
        reports.put(
                node,
                (node == 1 ? ReportBuilder.primary(node) : ReportBuilder.standby(node))
                        .priority(priority)
                        .promised(2)
                        .end(2, 500)
                        .serving(serving.with(Lacks.NONE.with(slots)))
                        .build());
    }

    private OperatorRequests.Accepted order(Kind kind, String server, boolean accept) throws PgraftException {
        return requests.check(new Order(kind, server, accept), state, cluster(), ALL);
    }

    private Failure refusal(Kind kind, String server) {
        return assertThrows(PgraftException.class, () -> order(kind, server, false))
                .failure();
    }

    @Test
    void when_no_standby_can_copy_a_slot_then_a_switchover_needs_the_consent_of_the_operator() throws Exception {
        has(1, LOCAL, 100);

        final Failure refusal = refusal(Kind.SWITCHOVER, "n3");
        assertEquals(SqlState.WRONG_STATE, refusal.sqlState());
        assertTrue(refusal.hint().endsWith("run pgraft switchover n3 --accept-slot-loss."), refusal.hint());
        assertEquals(3, order(Kind.SWITCHOVER, "n3", true).node());
    }

    @Test
    void when_only_one_standby_has_the_copies_then_it_takes_over_and_the_other_one_is_awaited() throws Exception {
        has(1, READY, 100);
        has(2, new LogicalSlots(1, 8, 0, "", true), 200);
        has(3, READY, 100);

        assertEquals(3, order(Kind.SWITCHOVER, "", false).node());
        assertEquals(SqlState.NOT_ACCEPTED, refusal(Kind.SWITCHOVER, "n2").sqlState());
    }

    /** As on PostgreSQL 19 with wal_level = replica. */
    @Test
    void when_no_standby_copies_slots_then_a_restart_is_refused_unless_it_can_change_that() throws Exception {
        has(1, READY, 100);
        has(2, LogicalSlots.NONE, 100);
        has(3, LogicalSlots.NONE, 100);

        final Failure refusal = refusal(Kind.RESTART, "");
        assertEquals(SqlState.WRONG_STATE, refusal.sqlState());
        assertTrue(refusal.hint().startsWith("Set wal_level = logical"), refusal.hint());
        assertTrue(refusal.hint().endsWith("run pgraft restart --accept-slot-loss."), refusal.hint());
        assertTrue(order(Kind.RESTART, "", true).orders().restart().isActive());

        reports.replaceAll((node, server) -> server.withColumn("restart", "pending"));
        assertTrue(order(Kind.RESTART_PENDING, "", false).orders().restart().isActive());
    }

    /** The primary then restarts in place. */
    @Test
    void when_only_servers_without_a_vote_remain_then_the_slots_are_no_obstacle_for_a_restart() throws Exception {
        has(1, LOCAL, 100);
        assertTrue(requests.check(new Order(Kind.RESTART, "", false), state, cluster(), Set.of(1))
                .orders()
                .restart()
                .isActive());
    }

    @Test
    void when_one_standby_copies_no_slots_then_a_switchover_to_it_is_refused_but_no_restart() throws Exception {
        has(1, READY, 100);
        has(2, LogicalSlots.NONE, 100);

        final Failure refusal = refusal(Kind.SWITCHOVER, "n2");
        assertEquals(SqlState.WRONG_STATE, refusal.sqlState());
        assertTrue(refusal.hint().startsWith("Set wal_level = logical"), refusal.hint());
        assertTrue(order(Kind.RESTART, "", false).orders().restart().isActive());
    }

    @Test
    void when_a_restart_keeps_the_primary_then_its_slots_are_no_obstacle() throws Exception {
        has(1, LOCAL, 100);
        assertTrue(order(Kind.RESTART_PENDING, "", false).orders().restart().isActive());

        reports.put(1, reports.get(1).withColumn("restart", "pending"));
        assertTrue(refusal(Kind.RESTART_PENDING, "").hint().contains("pgraft restart --pending --accept-slot-loss"));

        has(2, NOT_READY, 0);
        has(3, NOT_READY, 0);
        assertTrue(order(Kind.RESTART, "", false).orders().restart().isActive());
    }

    @Test
    void when_the_turn_of_the_primary_comes_then_it_waits_for_a_standby_with_the_copies() {
        has(1, READY, 100);
        restartStandbys();
        assertTrue(stepOfPrimary().waitsFor().contains("logical replication slots"));

        has(3, READY, 100);
        assertEquals(3, stepOfPrimary().change().orElseThrow().successor());
    }

    @Test
    void when_the_loss_is_accepted_during_a_restart_then_the_primary_no_longer_waits() throws Exception {
        has(1, READY, 100);
        restartStandbys();
        assertTrue(stepOfPrimary().waitsFor().endsWith("run pgraft restart --accept-slot-loss"));

        state = state.withOrders(order(Kind.RESTART, "", true).orders());
        assertEquals(2, stepOfPrimary().change().orElseThrow().successor());
    }

    @Test
    void when_a_slot_is_created_during_a_restart_and_cannot_be_copied_then_the_restart_ends() {
        restartStandbys();
        has(1, LOCAL, 100);
        assertEndsAndIsRefused();
    }

    @Test
    void when_the_standbys_copy_no_slots_after_their_restart_then_the_restart_ends() {
        restartStandbys();
        has(1, READY, 100);
        has(2, LogicalSlots.NONE, 100);
        has(3, LogicalSlots.NONE, 100);
        assertEndsAndIsRefused();
    }

    private void assertEndsAndIsRefused() {
        state = state.withOrders(stepOfPrimary().change().orElseThrow());
        assertEquals(0, state.orders().successor());
        assertEquals("canceled", state.orders().restart().resultWord(1));
        assertEquals(SqlState.WRONG_STATE, refusal(Kind.RESTART, "").sqlState());
    }

    private void restartStandbys() {
        state = state.withOrders(state.orders()
                .withRestart(RollingRestart.begin(1, false, Set.of(1))
                        .with(new RollingRestart.Prepared(0, new WalEnd(2, 0)))));
    }

    private RestartDecision.Step stepOfPrimary() {
        final Map<Integer, LeaderView.Server> servers = new HashMap<>();
        final Map<Integer, LeaderView.LastingState> states = new HashMap<>();
        reports.forEach((node, server) -> {
            servers.put(
                    node,
                    new LeaderView.Server(
                            500, true, false, false, 100, server.serving().lacks(), ""));
            states.put(node, new LeaderView.LastingState(server.condition().state(), 0, ServerState.UNKNOWN));
        });
        final LeaderView seen =
                new LeaderView(0, state.version(), true, 0, 0, Obstacle.NONE, true, servers, states, FlushedWal.NONE);
        final RestartDecision.Local local = new RestartDecision.Local(1, 0, false, false, false, false, false, 0);
        return new RestartDecision(state, seen, ALL, ALL, reports.get(1), local).next();
    }
}
