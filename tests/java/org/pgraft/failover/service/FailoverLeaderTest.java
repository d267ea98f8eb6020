package org.pgraft.failover.service;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.config.FailoverSettings;
import org.pgraft.failover.CommitQuorum;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.FlushedWal;
import org.pgraft.failover.LeaderView;
import org.pgraft.failover.Orders;
import org.pgraft.failover.Orders.Mode;
import org.pgraft.failover.PrimaryDecision;
import org.pgraft.failover.Promotion;
import org.pgraft.failover.Promotion.Reason;
import org.pgraft.failover.Rules;
import org.pgraft.failover.ServerReport;
import org.pgraft.failover.ServerReport.Fault;
import org.pgraft.failover.ServerReport.Member;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.Serving;
import org.pgraft.failover.ServerReport.Upstream;
import org.pgraft.failover.ServerReport.UserData;
import org.pgraft.failover.WalEnd;
import org.pgraft.failover.condition.Obstacle;

/**
 * The primary lease, and when the leader replaces the primary. Node 1 is the primary of epoch 2. Times are in
 * milliseconds.
 */
final class FailoverLeaderTest {
    private static final Set<Integer> ALL = Set.of(1, 2, 3);
    private static final long LEASE = 1000;

    /** The clocks of leader and primary may differ by a quarter. */
    private static final long EXPIRY = 1250;

    /** An election timeout that is much longer than the lease, as with the default settings. */
    private static final long ELECTION = 3000;

    private static final long FENCE_WAIT = 5000;
    private static final long FIRST_REPORT = 250;
    private static final long FIRST_REPORTS = 1000;
    private static final long SWITCHOVER = 90_000;
    private static final long PROMOTION = 10_000;
    private static final long UNUSABLE = 60_000;
    private static final long STEP = 50;

    private long now = 1_000_000;
    private long term = 1;
    private long grantedUntil;
    private int failedLeader;
    private boolean receiving;

    /** The node that refuses connections, 0 for none. */
    private int ended;

    private Set<Integer> slowDisks = Set.of();

    /** Why clients cannot use the primary. */
    private Fault fault = Fault.NONE;

    /** The server that still replays its WAL, 0 for none. */
    private int preparing;

    /** The server that has lost its files, 0 for none. */
    private int empty;

    private FailoverState state = new FailoverState(
            5,
            2,
            Optional.empty(),
            "10.0.0.1:5432",
            Set.of(new CommitQuorum(ALL, 1)),
            List.of(new Promotion(2, 1, new WalEnd(1, 100), 0, Reason.CREATED, 0, 0)),
            7,
            0,
            false,
            Orders.NONE,
            FailoverSettings.NO_LOSS);

    private FailoverLeader leader = leader(EXPIRY);

    private FailoverLeader leader(long electionTimeout) {
        return new FailoverLeader(
                new PrimaryDecision(new Rules(), true),
                node -> "n" + node,
                node -> node == ended,
                () -> slowDisks,
                () -> nanos(now),
                PrimaryLease.Timeouts.ofMillis(LEASE, electionTimeout, FENCE_WAIT),
                () -> {});
    }

    private static long nanos(long millis) {
        return TimeUnit.MILLISECONDS.toNanos(millis);
    }

    /** The leader receives a report. Returns the duration of the renewed primary lease. */
    private long report(int node, Role role, long leaderLease) {
        return TimeUnit.NANOSECONDS.toMillis(
                report(node, role, leaderLease, false).leaseNanos());
    }

    private LeaderView report(int node, Role role, long leaderLease, boolean restart) {
        final ServerReport report = new ServerReport(
                new Member(node, "10.0.0." + node + ":5432", 100),
                7,
                0,
                UserData.NONE,
                role,
                state.epoch(),
                node != preparing,
                node != empty,
                new WalEnd(role == Role.PRIMARY ? state.epoch() : 2, 500),
                new Upstream(receiving && role == Role.STANDBY, 0),
                new Serving(200, 0, 0, role == Role.PRIMARY, Map.of()));
        return leader.received(
                report.withFault(role == Role.PRIMARY ? fault : Fault.NONE), restart, state, ALL, nanos(leaderLease));
    }

    private long reportPrimary() {
        return report(1, Role.PRIMARY, LEASE);
    }

    private Optional<FailoverState> next() {
        return leader.next(state, ALL, term, nanos(grantedUntil), failedLeader);
    }

    /**
     * Both standbys report for some time. Returns after which time the leader changed the state; the whole time if it
     * did not.
     */
    private long passUntilChange(long millis) {
        final long start = now;
        while (now - start < millis) {
            report(2, Role.STANDBY, LEASE);
            report(3, Role.STANDBY, LEASE);
            if (next().isPresent()) {
                break;
            }
            now += STEP;
        }
        return now - start;
    }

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
    void when_the_last_leader_failed_with_the_engine_of_the_primary_then_a_new_leader_waits_as_long_as_the_sessions() {
        leader = leader(ELECTION);
        hearOfPrimary();
        now += 10 * ELECTION;
        failedLeader = 1;
        ended = 1;
        receiving = true;

        assertEquals(EXPIRY + FENCE_WAIT + STEP, passUntilChange(2 * FENCE_WAIT));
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
                FailoverSettings.NO_LOSS);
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
                FailoverSettings.NO_LOSS);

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
    void when_an_earlier_leader_has_proposed_the_election_then_no_primary_is_elected_before_the_lease_has_expired() {
        reportPrimary();
        passUntilChange(2 * EXPIRY);
        term = 2;
        assertEquals(Optional.empty(), next());
        assertEquals(LEASE, reportPrimary());
        state = election(Reason.LOST, "");

        assertEquals(EXPIRY + STEP, passUntilChange(2 * EXPIRY));
    }

    private FailoverState election(Reason reason, String address) {
        return new FailoverState(
                state.version() + 1,
                3,
                Optional.ofNullable(reason),
                address,
                state.quorums(),
                reason == null
                        ? List.of(new Promotion(3, 1, new WalEnd(2, 500), 0, Reason.RESTARTED, 0, 0))
                        : state.promotions(),
                7,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS);
    }

    @Test
    void when_a_node_becomes_the_leader_then_it_waits_for_the_first_report_of_the_primary() {
        now += 10 * EXPIRY;
        assertEquals(FIRST_REPORT, passUntilChange(EXPIRY));

        term = 2;
        passUntilChange(FIRST_REPORT - STEP);
        state = state.withOrders(Orders.NONE);
        assertEquals(LEASE, reportPrimary());
        assertEquals(EXPIRY, passUntilChange(EXPIRY));
    }

    private void hearOfPrimary() {
        leader.learn(
                state,
                new LeaderView(
                        0,
                        5,
                        true,
                        0,
                        0,
                        Obstacle.NONE,
                        false,
                        Map.of(1, new LeaderView.Server(500, true, false, false, 100)),
                        Map.of(),
                        FlushedWal.NONE));
    }

    @Test
    void when_the_last_leader_failed_with_the_primary_then_a_new_leader_does_not_wait_for_its_report() {
        hearOfPrimary();
        now += 10 * EXPIRY;
        failedLeader = 3;
        assertEquals(FIRST_REPORT, passUntilChange(EXPIRY), "another node has failed");

        term = 2;
        failedLeader = 1;
        assertEquals(0, passUntilChange(EXPIRY));
        assertEquals(Optional.of(Reason.LOST), next().flatMap(FailoverState::electing));

        term = 3;
        receiving = true;
        assertEquals(FENCE_WAIT, passUntilChange(FENCE_WAIT), "only the engine of the primary has failed");
    }

    @Test
    void when_all_nodes_have_restarted_then_a_new_leader_waits_for_the_first_report_of_the_primary() {
        now += 10 * EXPIRY;
        failedLeader = 1;
        assertEquals(FIRST_REPORT, passUntilChange(EXPIRY));
    }

    @Test
    void when_commits_do_not_wait_for_standbys_then_a_new_leader_waits_for_the_reports_of_all_of_them() {
        state = state.withLossMax(100);
        hearOfPrimary();
        now += 10 * EXPIRY;
        assertEquals(FIRST_REPORT, passUntilChange(EXPIRY), "only the primary is silent");

        now += 10 * EXPIRY;
        term = 2;
        final long start = now;
        while (next().isEmpty()) {
            now += STEP;
            report(2, Role.STANDBY, LEASE);
        }
        assertEquals(EXPIRY + STEP, now - start, "node 3 is silent, too");
    }

    @Test
    void when_a_node_becomes_the_leader_then_it_knows_the_servers_after_their_first_reports() {
        reportPrimary();
        report(2, Role.STANDBY, LEASE);
        assertFalse(leader.knowsServers(ALL, nanos(FIRST_REPORTS)), "node 3 may still respond");
        assertTrue(leader.knowsServers(ALL, nanos(FIRST_REPORTS + STEP)), "node 3 does not respond");
        report(3, Role.STANDBY, LEASE);
        assertTrue(leader.knowsServers(ALL, nanos(STEP)));
        assertFalse(leader.knowsServers(ALL, 0), "another node is the leader");

        now += 2 * EXPIRY;
        assertFalse(leader.knowsServers(ALL, nanos(STEP)), "the reports are old");
    }

    @Test
    void when_the_last_leader_has_released_its_lease_then_the_primary_lease_can_still_be_valid() {
        now += 10 * EXPIRY;
        grantedUntil = now + EXPIRY;

        assertEquals(EXPIRY + STEP, passUntilChange(2 * EXPIRY));
    }

    @Test
    void when_the_primary_returns_before_its_forced_replacement_begins_then_it_stays() {
        passUntilChange(2 * STEP);
        state = state.withOrders(Orders.NONE.withSuccessor(2, true));
        reportPrimary();

        assertEquals(Optional.of(Orders.NONE), next().map(FailoverState::orders));
    }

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
}
