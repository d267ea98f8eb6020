package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.database.lostmajority.NewGeneration;
import org.pgraft.database.rules.ElectionResult.Cause;
import org.pgraft.database.rules.RollingRestart.Method;
import org.pgraft.database.rules.RollingRestart.Turn;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.shared.postgres.WalEnd;

/** Nodes 1 and 2 are at the active site a, and node 3 is at site b. */
final class SitesTest extends PrimaryDecisionFixture {
    private static final Sites SITES = new Sites(Map.of(1, "a", 2, "a", 3, "b"), Set.of(), "", false);

    @BeforeEach
    void recordSites() {
        state = state.withOrders(state.orders().with(SITES)).withQuorums(Set.of(new CommitQuorum(Set.of(1, 2), 1)));
    }

    private void reportSite(int node, String site, boolean cold, boolean rebooted) {
        SiteReport report = new SiteReport(site, false, true, cold, rebooted, true, 0, false, Map.of());
        ServerReport old = reports.get(node);
        reports.put(
                node,
                ReportBuilder.server(node, old.role())
                        .site(report)
                        .promised(old.promised())
                        .end(old.end())
                        .build());
    }

    private void startColdWithoutSiteB(boolean rebooted) {
        reports.remove(3);
        for (int node : List.of(1, 2)) {
            report(node, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
            reportSite(node, "a", true, rebooted);
        }
    }

    @Test
    void when_a_site_has_taken_over_then_the_old_one_counts_until_the_switch_has_ended() {
        state = state.withOrders(state.orders().with(SITES.withTarget("a")));
        assertFalse(state.isPassive(3));

        state = state.withOrders(state.orders().with(SITES));
        assertTrue(state.isPassive(3));
    }

    @Test
    void when_members_report_another_site_then_only_those_without_a_vote_change_it() {
        ALL.forEach(node -> reportSite(node, "c", false, false));

        assertEquals(
                Map.of(1, "a", 2, "a", 3, "c"),
                SITES.seen(ALL, Set.of(1, 2), reports).names());
    }

    @Test
    void when_all_voters_have_restarted_then_they_wait_for_the_other_site() {
        startColdWithoutSiteB(false);

        assertEquals(Cause.SITE_SILENT, decision.next(state, cluster()).cause());
    }

    @Test
    void when_the_primary_has_restarted_by_order_then_it_does_not_wait_for_the_other_site() {
        startColdWithoutSiteB(false);
        orderRestartInPlace();

        assertTrue(decide());
    }

    @Test
    void when_the_power_fails_during_an_ordered_restart_then_the_voters_wait_for_the_other_site() {
        startColdWithoutSiteB(true);
        orderRestartInPlace();

        assertEquals(Cause.SITE_SILENT, decision.next(state, cluster()).cause());
    }

    @Test
    void when_the_voters_have_stopped_for_a_restore_then_it_continues_without_the_other_site() {
        startColdWithoutSiteB(false);
        state = state.withOrders(state.orders().with(Cutover.NONE.in(Cutover.Phase.CONVERTING)));

        assertTrue(decide(), "the restore needs an open election");
        promise();
        assertEquals(Cause.CUTOVER, decision.next(state, cluster()).cause());

        state = state.withOrders(state.orders().with(Cutover.NONE.in(Cutover.Phase.CANCELED)));
        ALL.stream().filter(reports::containsKey).forEach(node -> reportSite(node, "a", true, false));
        assertEquals(Cause.SITE_SILENT, decision.next(state, cluster()).cause());
    }

    private void orderRestartInPlace() {
        RollingRestart restart = RollingRestart.begin(1, false, Set.of(1)).with(new Turn(1, 0, Method.IN_PLACE));
        state = state.withOrders(state.orders().withRestart(restart));
    }

    @Test
    void when_the_archive_has_the_timeline_of_a_recovery_then_the_founder_gets_a_later_one() {
        state = new NewGeneration(new Rules()).begin(state, 0, 3, ALL, 2);
        reports.keySet().retainAll(Set.of(3));
        primaryExpired = true;
        archived = state.epoch() + 5;

        do {
            promise();
        } while (state.primary() == 0 && decide());

        assertEquals(3, state.primary());
        assertEquals(archived + 1, state.epoch());
    }
}
