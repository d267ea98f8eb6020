package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.database.sites.SiteSwitch;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;

/** Node 3 shall take over for site b. The tests differ in what the members know about their connections. */
final class SwitchConnectionsTest extends PrimaryDecisionFixture {
    private static final Standby STREAMING = new Standby(500, 0);

    @BeforeEach
    void letAllStream() {
        state = state.withOrders(state.orders().with(new Sites(Map.of(1, "a", 2, "a", 3, "b"), Set.of(), "", false)));
        addPrimary(Map.of(2, STREAMING, 3, STREAMING));
        add(ReportBuilder.standby(3).site(site("b", Map.of(1, true, 2, true))));
    }

    @Test
    void when_the_connection_works_then_the_switch_begins() throws Exception {
        add(ReportBuilder.standby(2).site(site("a", Map.of(3, true))));

        assertEquals("b", switchSite().sites().target());
    }

    @Test
    void when_the_connection_fails_then_the_switch_is_refused() {
        add(ReportBuilder.standby(2).site(site("a", Map.of(3, false))));

        assertEquals(SqlState.WRONG_STATE, refusal().sqlState());
        assertEquals("Server \"n2\" cannot connect to \"n3\".", refusal().detail());
    }

    @Test
    void when_the_connection_is_not_tested_yet_then_the_order_must_be_repeated() {
        add(ReportBuilder.standby(2).site(site("a", Map.of())));

        assertEquals(SqlState.NOT_ACCEPTED, refusal().sqlState());
        assertEquals(
                "Server \"n2\" has not tested its connection to \"n3\" yet.",
                refusal().detail());
    }

    @Test
    void when_a_member_does_not_work_then_the_switch_does_not_wait_for_its_tests() throws Exception {
        add(ReportBuilder.standby(2).site(site("a", Map.of())));
        reports.put(2, reports.get(2).withCondition(Activity.STARTING.condition()));

        assertEquals("b", switchSite().sites().target());
    }

    @Test
    void when_a_standby_receives_no_wal_then_the_switch_does_not_wait_for_its_tests() throws Exception {
        add(ReportBuilder.standby(2).site(site("a", Map.of())));
        addPrimary(Map.of(3, STREAMING));

        assertEquals("b", switchSite().sites().target());
    }

    @Test
    void when_a_standby_shall_copy_the_primary_then_the_switch_does_not_wait_for_its_tests() throws Exception {
        add(ReportBuilder.standby(2).site(site("a", Map.of())));
        state = state.withOrders(state.orders().withCopy(2, true));

        assertEquals("b", switchSite().sites().target());
    }

    @Test
    void when_the_other_site_lacks_a_logical_slot_then_the_switch_needs_the_consent_of_the_operator() throws Exception {
        add(ReportBuilder.standby(2).site(site("a", Map.of(3, true))));
        add(ReportBuilder.primary(1)
                .site(site("a", Map.of(2, true, 3, true)))
                .serving(reports.get(1).serving().with(Lacks.NONE.with(new LogicalSlots(1, 7, 0, "", true)))));

        assertEquals("server \"n3\" copies no replication slots", refusal().message());
        assertEquals("b", switchSite(true).sites().target());
    }

    @Test
    void when_a_round_trip_takes_too_long_then_the_switch_is_refused() {
        addDistantStandby(101, false);

        assertEquals(SqlState.WRONG_STATE, refusal().sqlState());
        assertEquals(
                "Run pgraft config set pgraft.election_timeout=2s, and pgraft restart.",
                refusal().hint());
    }

    @Test
    void when_a_round_trip_takes_too_long_just_after_a_start_then_the_order_must_be_repeated() {
        addDistantStandby(101, true);

        assertEquals(SqlState.NOT_ACCEPTED, refusal().sqlState());
        assertEquals(
                "Server \"n3\" has just started, and needs 101 ms for a round trip to the leader.",
                refusal().detail());
    }

    @Test
    void when_a_round_trip_is_short_enough_just_after_a_start_then_the_switch_does_not_wait() throws Exception {
        addDistantStandby(100, true);

        assertEquals("b", switchSite().sites().target());
    }

    private void addDistantStandby(int roundTripMillis, boolean warmingUp) {
        add(ReportBuilder.standby(2).site(site("a", Map.of(3, true))));
        add(ReportBuilder.standby(3)
                .site(new SiteReport(
                        "b", false, true, false, false, true, roundTripMillis, warmingUp, Map.of(1, true, 2, true))));
    }

    private void addPrimary(Map<Integer, Standby> standbys) {
        add(ReportBuilder.primary(1)
                .site(site("a", Map.of(2, true, 3, true)))
                .serving(new Serving(0, 0, 0, true, standbys)));
    }

    private void add(ReportBuilder server) {
        ServerReport report = server.end(2, 500).build();
        reports.put(report.node(), report);
    }

    private static SiteReport site(String name, Map<Integer, Boolean> connections) {
        return new SiteReport(name, false, true, false, false, true, 0, false, connections);
    }

    private Orders switchSite() throws PgraftException {
        return switchSite(false);
    }

    private Orders switchSite(boolean acceptSlotLoss) throws PgraftException {
        SiteSwitch.Limits limits = new SiteSwitch.Limits(300, 1000, false);
        return new SiteSwitch(state, cluster(), Set.of(1, 2), limits, node -> "n" + node).to("b", acceptSlotLoss);
    }

    private Failure refusal() {
        return assertThrows(PgraftException.class, this::switchSite).failure();
    }
}
