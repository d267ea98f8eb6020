package org.pgraft.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.failover.Orders.Mode;
import org.pgraft.failover.Promotion.Reason;
import org.pgraft.failover.ServerReport.Fault;
import org.pgraft.failover.ServerReport.Member;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.Serving;
import org.pgraft.failover.ServerReport.Upstream;
import org.pgraft.failover.ServerReport.UserData;
import org.pgraft.failover.status.NoPrimary;

/** When a primary is elected, and which server it is. Three servers; node 1 is the first primary. */
final class PrimaryDecisionTest {
    private static final Set<Integer> ALL = Set.of(1, 2, 3);
    private static final long CLUSTER = 7;

    private final PrimaryDecision decision = new PrimaryDecision(new Rules(), true);
    private final Map<Integer, ServerReport> reports = new HashMap<>();
    private FailoverState state = FailoverState.INITIAL;
    private boolean primaryExpired;

    /** What is known about the WAL of the last primary. */
    private WalEnd written = WalEnd.EMPTY;

    /** The latest timeline in the WAL archive. */
    private long archived;

    /** Servers with priority 0. */
    private final Set<Integer> excluded = new HashSet<>();

    /** Servers that have replayed all of their WAL, but need more to be consistent. */
    private final Set<Integer> incomplete = new HashSet<>();

    @BeforeEach
    void createCluster() {
        ALL.forEach(node -> report(node, Role.STANDBY, new WalEnd(1, 100), Upstream.NONE));
        decide();
        state = state.withQuorums(Set.of(new CommitQuorum(ALL, 1))).withOutage(0);
        report(1, Role.PRIMARY, new WalEnd(2, 500), Upstream.NONE);
        report(2, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        report(3, Role.STANDBY, new WalEnd(2, 400), Upstream.NONE);
    }

    private void report(int node, Role role, WalEnd end, Upstream upstream) {
        reports.put(
                node,
                new ServerReport(
                        new Member(node, "10.0.0." + node + ":5432", excluded.contains(node) ? 0 : 100),
                        CLUSTER,
                        0,
                        UserData.NONE,
                        role,
                        Math.max(state.epoch(), 1),
                        true,
                        !incomplete.contains(node),
                        end,
                        upstream,
                        Serving.NONE));
    }

    private PrimaryDecision.Cluster cluster() {
        return cluster(0);
    }

    /** All elections were so many milliseconds ago. */
    private PrimaryDecision.Cluster cluster(long ageMillis) {
        final Map<Long, Long> ages =
                state.promotions().stream().collect(Collectors.toMap(Promotion::epoch, promotion -> ageMillis));
        return new PrimaryDecision.Cluster(ALL, reports, primaryExpired, 0, ages, written, archived);
    }

    /** Applies the next decision. Returns false if there is none. */
    private boolean decide() {
        final Optional<FailoverState> next = decision.next(state, cluster());
        next.ifPresent(changed -> state = changed);
        return next.isPresent();
    }

    /** All standbys promise the current epoch. */
    private void promise() {
        List.copyOf(reports.values()).stream()
                .filter(server -> server.role() == Role.STANDBY)
                .forEach(server -> report(server.node(), Role.STANDBY, server.end(), server.upstream()));
    }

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
                new ServerReport(
                        empty.member(),
                        CLUSTER + 1,
                        0,
                        UserData.NONE,
                        Role.STANDBY,
                        empty.promised(),
                        true,
                        true,
                        new WalEnd(1, 100),
                        Upstream.NONE,
                        Serving.NONE));
        primaryExpired = true;

        assertEquals(false, decide());
    }

    @Test
    void when_a_server_was_promoted_without_pgraft_then_its_later_timeline_does_not_win() {
        reports.remove(1);
        final ServerReport standby = reports.get(3);
        reports.put(
                3,
                new ServerReport(
                        standby.member(),
                        CLUSTER,
                        9,
                        UserData.NONE,
                        Role.STANDBY,
                        standby.promised(),
                        true,
                        true,
                        new WalEnd(3, 450),
                        Upstream.NONE,
                        Serving.NONE));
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
    void when_only_an_excluded_server_has_some_commits_then_nobody_wins() {
        excluded.add(2);
        reports.remove(1);
        primaryExpired = true;

        decide();
        promise();
        assertEquals(false, decide());
        assertEquals(
                "pgraft.failover_priority is 0 on the only servers with all data: n2",
                NoPrimary.explain(state, cluster(), node -> "n" + node).cause());

        report(1, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        decide();
        assertEquals(1, state.primary());
    }

    @Test
    void when_commits_do_not_wait_then_the_most_advanced_server_wins_unless_it_lacks_too_much() {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(50);
        reports.remove(1);
        primaryExpired = true;
        assertEquals(false, decide(), "nothing is known about the primary");
        written = new WalEnd(2, 551);
        assertEquals(false, decide());
        assertEquals(
                "waiting for n1; the others may lack more than pgraft.maximum_lag",
                NoPrimary.explain(state, cluster(), node -> "n" + node).cause());

        written = new WalEnd(2, 550);
        decide();
        promise();
        decide();

        assertEquals(2, state.primary());
        assertEquals(Set.of(new CommitQuorum(Set.of(2), 0)), state.quorums());
    }

    @Test
    void when_an_earlier_primary_returns_then_the_commits_that_only_it_has_do_not_make_up_for_those_that_it_lacks() {
        state = state.withLossMax(50)
                .openElection(Reason.LOST, 0)
                .grantAlone(reports.get(2), 0, Reason.LOST, Promotion.UNKNOWN);
        reports.clear();
        report(1, Role.STANDBY, new WalEnd(2, 600), Upstream.NONE);
        primaryExpired = true;
        written = new WalEnd(3, 551);
        assertEquals(false, decide(), "n2 has continued at 500");

        written = new WalEnd(3, 550);
        decide();
        promise();
        decide();

        assertEquals(1, state.primary());
    }

    @Test
    void when_commits_do_not_wait_then_the_election_does_not_wait_for_an_excluded_server() {
        state = state.withLossMax(50);
        written = new WalEnd(2, 500);
        excluded.add(3);
        report(3, Role.STANDBY, new WalEnd(2, 400), Upstream.NONE);
        reports.remove(1);
        primaryExpired = true;
        decide();
        report(2, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        decide();

        assertEquals(2, state.primary(), "n3 still replays its WAL");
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
    void when_commits_do_not_wait_and_the_primary_restarts_then_the_election_waits_for_its_data() {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(50);
        written = new WalEnd(2, 510);
        primaryExpired = true;
        report(1, Role.STANDBY, new WalEnd(2, 510), Upstream.NONE);
        decide();
        assertEquals(Optional.of(Reason.RESTARTED), state.electing());
        report(2, Role.STANDBY, new WalEnd(2, 500), Upstream.NONE);
        report(3, Role.STANDBY, new WalEnd(2, 400), Upstream.NONE);
        assertEquals(false, decide());

        promise();
        decide();

        assertEquals(1, state.primary());
    }

    /** The primary, node 1, crashes and returns, and a primary is elected. Node 3 has nothing that is new. */
    private void crash(long lag) {
        written = new WalEnd(state.epoch(), 510);
        report(1, Role.STANDBY, written, Upstream.NONE);
        report(2, Role.STANDBY, new WalEnd(state.epoch(), 510 - lag), Upstream.NONE);
        decide();
        assertEquals(Optional.of(Reason.RESTARTED), state.electing());
        promise();
        decide();
        state = state.withOutage(0);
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
    void when_commits_do_not_wait_and_the_primary_crashes_again_then_it_is_replaced_by_a_server_with_all_data() {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(50);
        crash(0);
        assertEquals(1, state.primary(), "the first time");
        crash(0);
        assertEquals(2, state.primary());
    }

    @Test
    void when_commits_do_not_wait_and_only_the_crashed_primary_has_all_data_then_it_continues_three_times() {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(50);
        for (int crashes = 1; crashes <= 3; crashes++) {
            crash(10);
            assertEquals(1, state.primary());
        }
        crash(10);
        assertEquals(2, state.primary());
    }

    @Test
    void when_too_few_standbys_respond_then_the_primary_is_not_replaced() {
        reports.remove(1);
        reports.remove(2);
        primaryExpired = true;

        assertEquals(false, decide());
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
        final FailoverState stopped = patient.next(state, cluster()).orElseThrow();
        assertEquals(Optional.empty(), stopped.electing());

        report(2, Role.STANDBY, new WalEnd(2, 600), Upstream.NONE);
        assertEquals(Optional.empty(), patient.next(stopped, cluster()), "the standbys have restarted");
        assertEquals(
                "n1 was shut down, and pgraft.failover_on_shutdown is off",
                NoPrimary.explain(stopped, cluster(), node -> "n" + node).cause());
        assertEquals(
                Optional.of(Reason.SWITCHOVER),
                patient.next(stopped.withOrders(stopped.orders().withSuccessor(2, false)), cluster())
                        .flatMap(FailoverState::electing));
        assertEquals(
                Optional.of(Reason.SHUT_DOWN), decision.next(stopped, cluster()).flatMap(FailoverState::electing));
    }

    @Test
    void when_only_the_primary_may_return_after_a_shutdown_then_it_is_preferred() {
        final PrimaryDecision patient = new PrimaryDecision(new Rules(), false);
        state = state.openElection(Reason.LOST, 0);
        ALL.forEach(node -> report(node, Role.STANDBY, new WalEnd(2, 600), Upstream.NONE));
        state = state.grant(reports.get(3), 0).withOutage(0);
        ALL.forEach(node -> report(node, Role.STANDBY, new WalEnd(3, 700), Upstream.NONE));

        state = patient.next(state, cluster()).orElseThrow();
        assertEquals(Optional.of(Reason.RESTARTED), state.electing());
        promise();

        assertEquals(3, patient.next(state, cluster()).orElseThrow().primary());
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
        reports.computeIfPresent(2, (node, server) -> server.withPromoting(state.epoch()));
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
        assertEquals("", NoPrimary.explain(state, cluster(), node -> "n" + node).cause());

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
                NoPrimary.explain(state, cluster(), node -> "n" + node).cause());

        report(1, Role.STANDBY, new WalEnd(2, 400), Upstream.NONE);
        assertEquals(false, decide());
        assertEquals(
                "failover is paused, and n1 has less data than another server",
                NoPrimary.explain(state, cluster(), node -> "n" + node).cause());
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
}
