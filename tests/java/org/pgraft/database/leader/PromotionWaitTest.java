package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/** How long the leader and the other servers wait for a promotion or a switchover. */
final class PromotionWaitTest extends FailoverLeaderFixture {
    /** These servers report as standbys. Returns after which time the leader changed the state. */
    private long reportUntilChange(int... standbys) {
        final long start = now;
        while (true) {
            for (int node : standbys) {
                report(node, Role.STANDBY, LEASE);
            }
            if (next().isPresent()) {
                return now - start;
            }
            now += STEP;
        }
    }

    @Test
    void when_an_election_takes_long_then_its_winner_has_time_for_its_promotion() {
        state = election(Reason.RESTARTED, "");
        next();
        now += PROMOTION + STEP;
        state = election(null, "10.0.0.1:5432");
        ALL.forEach(node -> report(node, Role.STANDBY, LEASE));
        assertEquals(Optional.empty(), next());

        now += PROMOTION;
        ALL.forEach(node -> report(node, Role.STANDBY, LEASE));
        assertEquals(Optional.of(Reason.RESTARTED), next().flatMap(FailoverState::electing));
    }

    @Test
    void when_the_disk_of_the_winner_is_slow_then_its_promotion_has_more_time() {
        slowDisks = Set.of(1);
        state = election(null, "10.0.0.1:5432");
        next();
        now += 5 * PROMOTION;
        ALL.forEach(node -> report(node, Role.STANDBY, LEASE));
        assertEquals(Optional.empty(), next());

        now += PROMOTION;
        ALL.forEach(node -> report(node, Role.STANDBY, LEASE));
        assertEquals(Optional.of(Reason.RESTARTED), next().flatMap(FailoverState::electing));
    }

    @Test
    void when_promotions_have_failed_then_the_next_one_has_more_time() {
        final Promotion served = state.promotions().get(0);
        final Promotion failed = new Promotion(3, 2, new WalEnd(2, 500), 0, Reason.LOST, Promotion.UNKNOWN, 0);
        final Promotion last = new Promotion(4, 1, new WalEnd(2, 500), 0, Reason.RESTARTED, Promotion.UNKNOWN, 0);
        state = new FailoverState(
                8,
                4,
                Optional.empty(),
                "10.0.0.1:5432",
                state.quorums(),
                List.of(served, failed, last),
                7,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);

        assertEquals(2 * PROMOTION, reportUntilChange(1, 2, 3));
    }

    @Test
    void when_the_winner_loses_its_files_before_its_promotion_then_another_server_is_elected_soon() {
        state = election(Reason.RESTARTED, "");
        next();
        now += PROMOTION + STEP;
        state = election(null, "10.0.0.1:5432");
        empty = 1;
        next();
        assertTrue(reportUntilChange(1, 2, 3) < 2 * FIRST_REPORT);
    }

    @Test
    void when_others_are_ready_before_the_target_of_a_switchover_then_the_election_waits_for_it() {
        state = election(Reason.SWITCHOVER, "").withOrders(Orders.NONE.withSuccessor(3, false));
        preparing = 3;
        assertEquals(PROMOTION, reportUntilChange(1, 2, 3), "then another server wins");

        preparing = 0;
        report(3, Role.STANDBY, LEASE);
        assertEquals(Optional.of(3), next().map(FailoverState::primary));
    }

    @Test
    void when_the_target_of_a_switchover_is_silent_then_it_has_time_for_its_next_report() {
        state = state.withOrders(Orders.NONE.withSuccessor(3, false));
        assertEquals(EXPIRY + STEP, reportUntilChange(1, 2), "a new leader waits before the election");

        state = election(Reason.SWITCHOVER, "").withOrders(Orders.NONE.withSuccessor(3, false));
        assertEquals(EXPIRY, reportUntilChange(1, 2), "the election waits");
    }

    @Test
    void when_the_last_primary_restarts_then_another_server_waits_with_its_restart() {
        report(1, Role.PRIMARY, LEASE);
        now += STEP;
        state = election(Reason.SWITCHOVER, "");
        report(2, Role.STANDBY, LEASE);
        assertFalse(report(3, Role.STANDBY, LEASE, true).mayRestart());

        report(1, Role.STANDBY, LEASE);
        assertTrue(report(3, Role.STANDBY, LEASE, true).mayRestart());
    }

    @Test
    void when_a_switchover_takes_too_long_then_it_is_canceled() {
        state = state.withOrders(Orders.NONE.withSuccessor(2, false));
        receiving = true;
        final long start = now;
        Optional<FailoverState> change = Optional.empty();
        while (change.isEmpty()) {
            reportPrimary();
            now += STEP;
            change = next();
        }

        assertEquals(SWITCHOVER + 2 * STEP, now - start);
        assertEquals(0, change.get().orders().successor());
        assertEquals(Optional.empty(), change.get().electing());
    }

    /** Commits an upgrade after which node 1 shall be the primary again. */
    private void upgrade(Set<Integer> quorum) {
        final NewData data = new NewData(7, 2, 18, WalEnd.EMPTY, 0);
        state = state.cutOver(
                new Origin(4, Cutover.Kind.UPGRADE, 4, data, "", 2, 0, Set.of(6L)),
                new CommitQuorum(quorum, 1),
                Orders.NONE.withSuccessor(1, false));
    }

    @Test
    void when_only_one_server_has_started_after_an_upgrade_then_the_election_waits_for_a_standby() {
        upgrade(Set.of(1, 2));
        assertEquals(30_000, reportUntilChange(1));
    }

    @Test
    void when_a_quorum_has_started_after_an_upgrade_then_the_election_does_not_wait() {
        upgrade(ALL);
        assertEquals(0, reportUntilChange(1, 2));
    }

    @Test
    void when_the_last_primary_does_not_start_after_an_upgrade_then_another_server_wins_later() {
        upgrade(ALL);
        assertEquals(PROMOTION, reportUntilChange(2, 3));
    }
}
