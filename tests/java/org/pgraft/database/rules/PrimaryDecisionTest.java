package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.standby;

import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.status.NoPrimary;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.shared.postgres.WalEnd;

/** When a primary is elected, and which server it is. */
final class PrimaryDecisionTest extends PrimaryDecisionFixture {
    @Test
    void when_the_lease_of_the_primary_is_valid_then_nothing_happens() {
        assertEquals(false, decide());
    }

    @Test
    void when_the_primary_is_lost_then_the_standby_with_the_most_data_wins() {
        reports.remove(1);
        primaryExpired = true;

        decide();
        assertEquals(Optional.of(Reason.LOST), state.electing());
        promise();
        decide();

        assertEquals(2, state.primary());
        assertEquals(3, state.epoch());
    }

    @Test
    void when_the_archive_has_later_timelines_then_the_next_primary_does_not_use_them() {
        archived = 7;
        reports.remove(1);
        primaryExpired = true;

        decide();
        assertEquals(8, state.epoch());

        state = FailoverState.INITIAL;
        ALL.forEach(node -> report(node, Role.STANDBY, new WalEnd(1, 100), Upstream.NONE));
        decide();
        assertEquals(8, state.epoch(), "the first primary");
    }

    @Test
    void when_the_next_primary_cannot_be_used_either_then_it_stays_for_a_while() {
        reports.computeIfPresent(1, (node, server) -> server.withFault(Fault.WAL));
        assertEquals(true, decision.givesUpPrimary(state, cluster()));
        reports.replaceAll((node, server) -> server.withFault(Fault.WAL));
        assertEquals(false, decision.givesUpPrimary(state, cluster()), "the standbys cannot be used either");
        primaryExpired = true;
        decide();
        promise();
        decide();
        assertEquals(2, state.primary());

        report(2, Role.PRIMARY, new WalEnd(state.epoch(), 600), Upstream.NONE);
        report(1, Role.STANDBY, new WalEnd(state.epoch(), 600), Upstream.NONE);
        reports.computeIfPresent(2, (node, server) -> server.withFault(Fault.WAL));
        assertEquals(false, decision.givesUpPrimary(state, cluster(59_999)));
        assertEquals(true, decision.givesUpPrimary(state, cluster(60_000)));
    }

    @Test
    void when_an_old_primary_has_the_longest_log_then_the_later_epoch_wins() {
        report(1, Role.STANDBY, new WalEnd(1, 900), Upstream.NONE);
        reports.remove(3);
        primaryExpired = true;

        decide();
        promise();
        decide();

        assertEquals(2, state.primary());
    }

    @Test
    void when_a_server_has_lost_its_data_then_it_does_not_count() {
        reports.remove(1);
        final ServerReport empty = reports.get(2);
        reports.put(
                2,
                standby(empty.node())
                        .systemId(CLUSTER + 1)
                        .promised(empty.promised())
                        .end(1, 100)
                        .build());
        primaryExpired = true;

        assertEquals(false, decide());
    }

    @Test
    void when_a_server_was_promoted_without_pgraft_then_its_later_timeline_does_not_win() {
        reports.remove(1);
        final ServerReport standby = reports.get(3);
        reports.put(
                3,
                standby(standby.node())
                        .ownWal(9)
                        .promised(standby.promised())
                        .end(3, 450)
                        .build());
        primaryExpired = true;
        assertEquals(false, decide(), "node 1 can have commits that node 2 lacks");

        report(1, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        decide();
        assertEquals(4, state.epoch(), "its timeline is not used again");
    }

    @Test
    void when_an_excluded_server_is_not_needed_then_another_one_wins_with_less_data() {
        excluded.add(2);
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1, 3), 1)));
        reports.remove(1);
        primaryExpired = true;

        decide();
        promise();
        decide();

        assertEquals(3, state.primary());
    }

    @Test
    void when_only_an_excluded_server_has_some_commits_then_no_server_wins() {
        excluded.add(2);
        reports.remove(1);
        primaryExpired = true;

        decide();
        promise();
        assertEquals(false, decide());
        assertEquals(
                "pgraft.failover_priority is 0 on the only servers with all data: n2",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());

        report(1, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        decide();
        assertEquals(1, state.primary());
    }

    @Test
    void when_recovery_has_failed_then_the_server_counts_as_one_that_does_not_respond() {
        final FailoverState before = state;
        report(3, Role.FAILED, new WalEnd(2, 400), Upstream.NONE);
        reports.remove(1);
        primaryExpired = true;
        assertEquals(false, decide(), "the quorum needs two reports");

        state = before.withLossMax(50);
        written = new WalEnd(2, 500);
        decide();
        promise();
        decide();
        assertEquals(2, state.primary(), "the election does not wait for n3");
    }

    @Test
    void when_a_copy_is_incomplete_then_it_is_not_elected_and_nobody_waits_for_it() {
        incomplete.add(2);
        reports.remove(1);
        primaryExpired = true;
        promise();
        assertEquals(false, decide(), "n2 can have commits that n3 lacks");

        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(100);
        written = new WalEnd(2, 500);
        promise();
        decide();
        promise();
        decide();

        assertEquals(3, state.primary());
    }

    @Test
    void when_too_few_standbys_respond_then_the_primary_is_not_replaced() {
        reports.remove(1);
        reports.remove(2);
        primaryExpired = true;

        assertEquals(false, decide());
    }

    @Test
    void when_two_quorums_are_recorded_then_the_election_needs_reports_for_both() {
        reports.remove(1);
        primaryExpired = true;
        decide();
        promise();
        state = state.withQuorums(Set.of(new CommitQuorum(ALL, 1), new CommitQuorum(Set.of(1), 0)));
        decide();
        assertEquals(0, state.primary());

        report(1, Role.STANDBY, new WalEnd(2, 600), Upstream.NONE);
        decide();
        assertEquals(1, state.primary());
    }

    @Test
    void when_a_standby_has_less_wal_than_it_had_flushed_then_its_report_does_not_count() {
        reports.remove(1);
        primaryExpired = true;
        decide();
        promise();
        final FlushedWal known = FlushedWal.NONE.with(3, new WalEnd(2, 600));
        reports.replaceAll((node, server) -> decision.check(server, state, known));
        decide();
        assertEquals(0, state.primary());

        promise();
        decide();
        assertEquals(2, state.primary(), "without this knowledge");
    }

    @Test
    void when_a_switchover_is_requested_then_its_target_is_elected_when_it_has_the_complete_wal() {
        state = state.withOrders(state.orders().withSuccessor(3, false));
        reports.remove(1);
        report(2, Role.STANDBY, new WalEnd(2, 600), new Upstream(false, 2));
        assertEquals(false, decide());

        report(3, Role.STANDBY, new WalEnd(2, 600), new Upstream(false, 2));
        decide();
        assertEquals(Optional.of(Reason.SWITCHOVER), state.electing());
        promise();
        decide();

        assertEquals(3, state.primary());
        assertEquals(0, state.orders().successor());
    }

    @Test
    void when_the_primary_was_shut_down_then_the_setting_decides_whether_it_is_replaced() {
        reports.remove(1);
        report(2, Role.STANDBY, new WalEnd(2, 600), new Upstream(false, 2));
        primaryExpired = true;
        final PrimaryDecision patient = new PrimaryDecision(new Rules(), false);
        final FailoverState stopped = patient.next(state, cluster()).change().orElseThrow();
        assertEquals(Optional.empty(), stopped.electing());

        report(2, Role.STANDBY, new WalEnd(2, 600), Upstream.NONE);
        assertEquals(Optional.empty(), patient.next(stopped, cluster()).change(), "the standbys have restarted");
        assertEquals(
                "n1 was shut down, and pgraft.failover_on_shutdown is off",
                NoPrimary.explain(patient, stopped, cluster(), node -> "n" + node)
                        .cause());
        assertEquals(
                Optional.of(Reason.SWITCHOVER),
                patient.next(stopped.withOrders(stopped.orders().withSuccessor(2, false)), cluster())
                        .change()
                        .flatMap(FailoverState::electing));
        assertEquals(
                Optional.of(Reason.SHUT_DOWN),
                decision.next(stopped, cluster()).change().flatMap(FailoverState::electing));
    }

    @Test
    void when_only_the_primary_may_return_after_a_shutdown_then_it_is_preferred() {
        final PrimaryDecision patient = new PrimaryDecision(new Rules(), false);
        state = state.openElection(Reason.LOST, 0);
        ALL.forEach(node -> report(node, Role.STANDBY, new WalEnd(2, 600), Upstream.NONE));
        state = state.grant(reports.get(3), 0).withOutage(0);
        ALL.forEach(node -> report(node, Role.STANDBY, new WalEnd(3, 700), Upstream.NONE));

        state = patient.next(state, cluster()).change().orElseThrow();
        assertEquals(Optional.of(Reason.RESTARTED), state.electing());
        promise();

        assertEquals(3, patient.next(state, cluster()).change().orElseThrow().primary());
    }

    /**
     * The primary is lost, and node 2 is elected. Its promotion takes longer than permitted. The other standby has this
     * WAL.
     */
    private void promoteSlowly(WalEnd other) {
        reports.remove(1);
        report(3, Role.STANDBY, other, Upstream.NONE);
        primaryExpired = true;
        decide();
        promise();
        decide();
        assertEquals(2, state.primary());
        promise();
        reports.computeIfPresent(
                2,
                (node, server) -> standby(node)
                        .promised(state.epoch())
                        .end(server.end())
                        .promoting(state.epoch())
                        .build());
    }

    @Test
    void when_a_promotion_takes_too_long_then_another_server_with_the_same_data_is_elected() {
        promoteSlowly(new WalEnd(2, 500));

        decide();
        assertEquals(Optional.of(Reason.RESTARTED), state.electing());
        promise();
        decide();
        assertEquals(3, state.primary());
    }

    @Test
    void when_a_promotion_does_not_begin_then_another_server_with_the_same_data_is_elected() {
        promoteSlowly(new WalEnd(2, 500));
        promise();

        decide();
        promise();
        decide();
        assertEquals(3, state.primary(), "node 2 can have lost its files");
        promise();
        decide();
        promise();
        decide();
        assertEquals(2, state.primary(), "both have failed once");
    }

    @Test
    void when_only_the_server_that_is_being_promoted_has_all_data_then_it_is_not_interrupted() {
        promoteSlowly(new WalEnd(2, 400));
        assertEquals(false, decide());
        assertEquals(
                "",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());

        promise();
        decide();
        assertEquals(Optional.of(Reason.RESTARTED), state.electing(), "it has restarted");
        promise();
        decide();
        assertEquals(2, state.primary(), "no other server has its data");
    }

    @Test
    void when_a_promotion_takes_too_long_during_a_pause_then_it_is_not_interrupted() {
        promoteSlowly(new WalEnd(2, 500));
        state = state.withOrders(state.orders().withMode(Mode.PAUSED));

        assertEquals(false, decide());
    }

    @Test
    void when_failover_is_paused_then_only_the_same_primary_is_elected_again() {
        state = state.withOrders(state.orders().withMode(Mode.PAUSED));
        reports.remove(1);
        primaryExpired = true;
        assertEquals(false, decide());

        report(1, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        decide();
        promise();
        decide();

        assertEquals(1, state.primary());
    }

    @Test
    void when_the_promotion_fails_during_a_pause_then_the_primary_is_elected_again() {
        state = state.withOrders(state.orders().withMode(Mode.PAUSED));
        report(1, Role.STANDBY, new WalEnd(1, 100), Upstream.NONE);
        assertEquals(false, decide(), "it is being promoted");

        primaryExpired = true;
        decide();
        assertEquals(Optional.of(Reason.RESTARTED), state.electing());
    }

    @Test
    void when_failover_is_paused_during_an_election_then_the_reason_is_the_pause() {
        reports.remove(1);
        primaryExpired = true;
        decide();
        state = state.withOrders(state.orders().withMode(Mode.PAUSED));
        promise();

        assertEquals(false, decide());
        assertEquals(
                "failover is paused, and n1 does not respond",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());

        report(1, Role.STANDBY, new WalEnd(2, 400), Upstream.NONE);
        assertEquals(false, decide());
        assertEquals(
                "failover is paused, and n1 has less data than another server",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());
    }

    @Test
    void when_the_primary_restarts_then_it_continues_the_first_time_only() {
        report(1, Role.STANDBY, new WalEnd(2, 600), Upstream.NONE);
        decide();
        promise();
        decide();
        assertEquals(1, state.primary());
        state = state.withOutage(0);

        report(1, Role.STANDBY, new WalEnd(3, 700), Upstream.NONE);
        report(2, Role.STANDBY, new WalEnd(3, 600), Upstream.NONE);
        decide();
        promise();
        decide();
        assertEquals(2, state.primary());
    }

    @Test
    void when_an_operator_accepts_the_loss_of_data_then_the_target_alone_counts() {
        reports.remove(1);
        reports.remove(2);
        state = state.withOrders(state.orders().withSuccessor(3, true));
        decide();
        promise();
        assertEquals(false, decide(), "the old primary may still have a lease");

        primaryExpired = true;
        decide();

        assertEquals(3, state.primary());
        assertEquals(Set.of(CommitQuorum.of(Set.of(3), 0)), state.quorums());
    }

    @Test
    void when_the_primary_stops_for_an_upgrade_then_the_election_waits_for_standbys_that_are_not_far_behind() {
        state = state.withOrders(state.orders().with(Cutover.NONE.in(Cutover.Phase.CONVERTING)));
        written = new WalEnd(2, 1L << 30);
        reports.remove(1);
        report(2, Role.STANDBY, written, new Upstream(false, 2));
        report(3, Role.STANDBY, new WalEnd(2, written.position() - 100), new Upstream(true, 0));
        assertFalse(decide());

        report(3, Role.STANDBY, new WalEnd(2, 400), new Upstream(true, 0));
        assertTrue(decide());
    }
}
