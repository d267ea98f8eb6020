package org.pgraft.database.orders;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.standby;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.database.cutover.CutoverOrders;
import org.pgraft.database.health.status.NoPrimary;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.SiteReport;
import org.pgraft.database.rules.Sites;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.node.protocol.FailoverRequest.CutoverOrder;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.FailoverRequest.Order;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;

/** n1 has acknowledged commits alone, and is lost. The WAL of n2 ends at 500. */
final class LeastLossTest {
    private final ThreeServers servers = new ThreeServers();

    @BeforeEach
    void commitAlone() {
        servers.recordQuorum(new CommitQuorum(Set.of(1), 0));
    }

    private static String name(int node) {
        return "n" + node;
    }

    private String doctor() {
        return NoPrimary.explain(servers.decision, servers.state, servers.cluster(), LeastLossTest::name)
                .hint();
    }

    private OperatorRequests.Accepted order(Kind kind, String server, boolean acceptLoss) throws PgraftException {
        return new OperatorRequests(
                        new Rules(),
                        LeastLossTest::name,
                        (state, cluster) -> NoPrimary.explain(servers.decision, state, cluster, LeastLossTest::name))
                .check(new Order(kind, server, acceptLoss), servers.state, servers.cluster(), ThreeServers.ALL);
    }

    private PgraftException refusal(boolean acceptLoss) {
        return assertThrows(PgraftException.class, () -> order(Kind.FAILOVER, "n2", acceptLoss));
    }

    /** All hints that would otherwise suggest the loss on n2. */
    private void assertAllHints(String way) {
        final PgraftException removal = assertThrows(
                PgraftException.class,
                () -> new MemberRemoval(new Rules(), servers.state, servers.cluster(), LeastLossTest::name)
                        .check(1, false));
        final Orders orders = servers.state.orders();
        servers.state = servers.state.withOrders(orders.withMode(Orders.Mode.DISABLED));
        final String disabled = doctor();
        servers.state = servers.state.withOrders(orders);
        for (String hint : List.of(
                doctor(),
                disabled,
                removal.failure().hint(),
                refusal(false).failure().hint(),
                refusal(true).failure().hint())) {
            assertTrue(hint.contains(way), hint);
            assertFalse(hint.contains("failover('n2'") || hint.contains("failover n2"), hint);
        }
    }

    private void reportWithoutPriority(boolean mayLead, long position) {
        final SiteReport site = new SiteReport("b", false, mayLead, false, false, true, 0, false, Map.of());
        servers.reports.put(
                3,
                standby(3).priority(0).site(site).promised(2).end(2, position).build());
    }

    private void answer(ArchivedWal archived) {
        servers.reports.computeIfPresent(2, (node, server) -> server.with(archived));
    }

    @Test
    void when_another_site_has_more_wal_then_each_hint_leads_there() throws Exception {
        servers.state = servers.state.withOrders(
                servers.state.orders().with(new Sites(Map.of(1, "a", 2, "a", 3, "b"), Set.of(), "", false)));
        reportWithoutPriority(true, 900);

        assertAllHints("stop PostgreSQL on n2, run pgraft recover on n3");
        assertEquals(2, order(Kind.FORCE_FAILOVER, "n2", true).node());

        servers.reports.remove(2);
        assertTrue(doctor().contains("run pgraft recover on n3"), doctor());
    }

    @Test
    void when_a_server_with_priority_0_has_more_wal_then_the_hints_make_it_the_primary() throws Exception {
        reportWithoutPriority(false, 900);
        assertAllHints("pgraft.failover_priority = 100 on n3");

        // After the restart, it shows only what it has replayed.
        servers.reports.put(3, standby(3).promised(2).ready(false).end(2, 300).build());
        assertTrue(doctor().endsWith("Accept no loss yet, because n3 still replays its WAL."), doctor());
        for (String server : List.of("n2", "n3")) {
            assertEquals(
                    SqlState.NOT_ACCEPTED,
                    assertThrows(PgraftException.class, () -> order(Kind.FAILOVER, server, true))
                            .failure()
                            .sqlState());
        }

        servers.report(3, Role.STANDBY, 100, 900);
        assertTrue(doctor().endsWith(LeastLoss.statement("n3")), doctor());
        assertTrue(refusal(true).failure().hint().contains(LeastLoss.statement("n3")));
        assertEquals(3, order(Kind.FAILOVER, "n3", true).node());
    }

    @Test
    void when_a_server_has_received_more_than_it_has_replayed_then_that_counts() {
        servers.reports.put(3, standby(3).promised(2).end(2, 400).flushed(900).build());

        assertTrue(doctor().endsWith(LeastLoss.statement("n3")), doctor());
    }

    @Test
    void when_the_further_wal_of_a_server_was_abandoned_then_it_does_not_count() throws Exception {
        servers.openElection();
        servers.report(1, Role.STANDBY, 100, 500);
        servers.grant(1);
        servers.reports.remove(1);
        servers.report(3, Role.STANDBY, 100, 900);
        assertTrue(doctor().endsWith(LeastLoss.statement("n3")), "n1 has not admitted clients yet");

        servers.state = servers.state.withOutage(0);

        assertTrue(doctor().endsWith(LeastLoss.statement("n2")), doctor());
        assertEquals(2, order(Kind.FAILOVER, "n2", true).node());
    }

    @Test
    void when_the_archive_has_more_wal_then_each_hint_names_its_files() {
        answer(ArchivedWal.ASKING);
        assertEquals(SqlState.NOT_ACCEPTED, refusal(true).failure().sqlState());
        assertFalse(doctor().contains("accept_data_loss"), doctor());

        answer(new ArchivedWal(ArchivedWal.Kind.FILES, 0, "A", "D"));
        assertAllHints("stop PostgreSQL on n2, copy the files A to D from the archive");
    }

    @Test
    void when_the_archive_answers_only_on_another_server_then_that_answer_counts() {
        answer(ArchivedWal.SILENT);
        servers.report(3, Role.STANDBY, 100, 500);
        servers.reports.computeIfPresent(
                3, (node, server) -> server.with(new ArchivedWal(ArchivedWal.Kind.FILES, 0, "A", "D")));

        assertAllHints("stop PostgreSQL on n3, copy the files A to D from the archive");
    }

    @Test
    void when_sources_do_not_answer_then_they_are_named_and_prevent_nothing() throws Exception {
        servers.reports.remove(3);
        answer(ArchivedWal.SILENT);

        assertTrue(doctor().contains("n3 (no answer), the WAL archive (check restore_command on n2)"), doctor());
        assertTrue(doctor().endsWith(LeastLoss.statement("n2")), doctor());
        assertEquals(
                "these sources may have more WAL: n1 (no answer), n3 (no answer), the WAL archive (check"
                        + " restore_command on n2)",
                order(Kind.FAILOVER, "n2", true).warning());
    }

    @Test
    void when_a_restore_begins_without_a_primary_then_it_names_the_copies_of_the_members() throws Exception {
        reportWithoutPriority(true, 0x900);

        assertEquals(
                List.of(
                        "n3 has the WAL up to 0/900 on timeline 2",
                        "n1 does not respond, and may have WAL that the archive lacks"),
                new CutoverOrders(new Rules(), servers.state, servers.cluster(), LeastLossTest::name)
                        .next(new CutoverOrder("restore", List.of("server=n2"))).orders().cutover().findings().stream()
                                .map(finding -> name(finding.node()) + " " + finding.message())
                                .toList());
    }
}
