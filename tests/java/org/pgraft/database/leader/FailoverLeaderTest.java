package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/** The primary lease, and when the leader replaces the primary. */
final class FailoverLeaderTest extends FailoverLeaderFixture {
    @Test
    void when_the_primary_reports_then_its_lease_never_outlasts_that_of_the_leader() {
        assertEquals(LEASE, reportPrimary());
        assertEquals(300, report(1, Role.PRIMARY, 300));
        assertEquals(0, report(1, Role.PRIMARY, 0), "not the leader");
        assertEquals(0, report(2, Role.PRIMARY, LEASE), "another server");
    }

    @Test
    void when_the_primary_is_silent_then_it_is_replaced_after_its_lease_has_expired() {
        passUntilChange(2 * STEP);
        reportPrimary();

        assertEquals(EXPIRY + STEP, passUntilChange(2 * EXPIRY));
        assertEquals(Optional.of(Reason.LOST), next().flatMap(FailoverState::electing));
    }

    private void renewWithElectionTimeout(long electionTimeout) {
        leader = leader(electionTimeout);
        passUntilChange(2 * STEP);
        reportPrimary();
    }

    @Test
    void when_the_primary_pauses_for_longer_than_its_lease_then_it_is_replaced_only_after_an_election_timeout() {
        renewWithElectionTimeout(ELECTION);
        assertEquals(ELECTION, passUntilChange(ELECTION));
        assertEquals(LEASE, reportPrimary(), "it has returned in time");

        ended = 3;
        assertEquals(ELECTION + STEP, passUntilChange(2 * ELECTION), "only a standby refuses connections");
    }

    @Test
    void when_the_node_of_the_primary_refuses_connections_then_the_leader_waits_only_for_the_lease() {
        renewWithElectionTimeout(ELECTION);
        ended = 1;

        assertEquals(EXPIRY + STEP, passUntilChange(ELECTION));
        assertEquals(Optional.of(Reason.LOST), next().flatMap(FailoverState::electing));
    }

    @Test
    void when_a_failover_can_lose_commits_then_a_primary_that_has_crashed_has_an_election_timeout_to_restart() {
        state = state.withLossMax(100);
        renewWithElectionTimeout(ELECTION);
        hearOfPrimary();
        ended = 1;
        assertEquals(ELECTION + STEP, passUntilChange(2 * ELECTION));

        term = 2;
        failedLeader = 1;
        assertEquals(
                ELECTION - EXPIRY, passUntilChange(ELECTION), "a new leader has already waited for the leader lease");
    }

    @Test
    void when_the_election_timeout_is_shorter_than_the_lease_then_the_leader_waits_for_the_lease() {
        renewWithElectionTimeout(LEASE / 2);

        assertEquals(EXPIRY + STEP, passUntilChange(2 * EXPIRY));
    }

    @Test
    void when_the_standbys_still_receive_data_then_the_leader_waits_for_the_engine_of_the_primary() {
        passUntilChange(2 * STEP);
        reportPrimary();
        receiving = true;

        assertEquals(EXPIRY + FENCE_WAIT + STEP, passUntilChange(2 * FENCE_WAIT));
    }

    @Test
    void when_clients_cannot_use_the_primary_then_it_loses_its_lease_only_with_an_election() {
        fault = Fault.CONNECTIONS;
        assertEquals(LEASE, reportPrimary());
        assertEquals(Optional.empty(), next(), "the standbys do not respond");
        receiving = true;
        report(2, Role.STANDBY, LEASE);
        report(3, Role.STANDBY, LEASE);
        assertEquals(LEASE, reportPrimary(), "it can still recover and stay");

        final FailoverState election = next().orElseThrow();
        assertEquals(Optional.of(Reason.UNUSABLE), election.electing());
        assertEquals(0, reportPrimary());
        state = election;
        receiving = false;
        assertEquals(EXPIRY + STEP, passUntilChange(2 * EXPIRY), "nobody is promoted before the lease has expired");
    }

    @Test
    void when_the_primary_recovers_before_an_election_then_it_has_never_lost_its_lease() {
        reportPrimary();
        passUntilChange(2 * STEP);
        fault = Fault.LOG;
        assertEquals(LEASE, reportPrimary());
        fault = Fault.NONE;
        assertEquals(LEASE, reportPrimary());
        assertEquals(Optional.empty(), next());
    }

    /** The state after an election by a leader whose clock has shown this time. */
    private FailoverState elected(long epoch, Reason reason, long atMillis) {
        final List<Promotion> promotions = new ArrayList<>(state.promotions());
        promotions.add(new Promotion(epoch, 1, new WalEnd(2, 500), atMillis, reason, 0, 0));
        return new FailoverState(
                state.version() + 1,
                epoch,
                Optional.empty(),
                "10.0.0.1:5432",
                state.quorums(),
                promotions,
                7,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
    }

    @Test
    void when_the_clocks_of_the_leaders_differ_then_an_unusable_primary_is_replaced_as_usual() {
        fault = Fault.CONNECTIONS;
        state = elected(3, Reason.LOST, Long.MAX_VALUE);
        passUntilChange(2 * STEP);
        reportPrimary();
        assertEquals(Optional.of(Reason.UNUSABLE), next().flatMap(FailoverState::electing), "elected long ago");

        state = elected(4, Reason.UNUSABLE, 0);
        passUntilChange(2 * STEP);
        assertEquals(LEASE, reportPrimary());
        assertEquals(Optional.empty(), next(), "the last replacement did not help");
        now += UNUSABLE;
        reportPrimary();
        passUntilChange(2 * STEP);
        assertEquals(Optional.of(Reason.UNUSABLE), next().flatMap(FailoverState::electing));
    }

    @Test
    void when_an_election_was_proposed_then_the_lease_is_not_renewed_before_the_state_has_changed() {
        reportPrimary();
        passUntilChange(2 * EXPIRY);
        assertEquals(0, reportPrimary());

        state = state.withOrders(Orders.NONE.withMode(Mode.PAUSED));
        assertEquals(LEASE, reportPrimary(), "another change was first");
    }

    @Test
    void when_the_primary_returns_before_its_forced_replacement_begins_then_it_stays() {
        passUntilChange(2 * STEP);
        state = state.withOrders(Orders.NONE.withSuccessor(2, true));
        reportPrimary();

        assertEquals(Optional.of(Orders.NONE), next().map(FailoverState::orders));
    }
}
