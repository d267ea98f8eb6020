package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.status.NoPrimary;
import org.pgraft.database.orders.OperatorRequests;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.node.protocol.FailoverRequest.Kind;
import org.pgraft.node.protocol.FailoverRequest.Order;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.postgres.WalEnd;

/** Which server is elected if commits do not wait for standbys, so that a failover can lose some. */
final class AsynchronousDecisionTest extends PrimaryDecisionFixture {
    @Test
    void when_commits_do_not_wait_then_the_most_advanced_server_wins_unless_it_lacks_too_much() {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(50);
        reports.remove(1);
        primaryExpired = true;
        assertEquals(false, decide(), "nothing is known about the primary");
        written = new WalEnd(2, 551);
        assertEquals(false, decide());
        assertEquals(
                "waiting for n1; the others may lack more than pgraft.max_failover_lag",
                NoPrimary.explain(decision, state, cluster(), node -> "n" + node)
                        .cause());

        written = new WalEnd(2, 550);
        decide();
        promise();
        decide();

        assertEquals(2, state.primary());
        assertEquals(Set.of(new CommitQuorum(Set.of(2), 0)), state.quorums());
    }

    @Test
    void when_all_standbys_lack_much_then_an_operator_can_choose_one() throws PgraftException {
        state = state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))).withLossMax(50);
        reports.remove(1);
        primaryExpired = true;
        written = new WalEnd(2, 551);
        assertEquals(false, decide());

        final OperatorRequests.Accepted accepted = new OperatorRequests(
                        new Rules(),
                        node -> "n" + node,
                        (known, cluster) -> NoPrimary.explain(decision, known, cluster, node -> "n" + node))
                .check(new Order(Kind.FORCE_FAILOVER, "n3", true), state, cluster(), ALL);
        assertEquals(3, accepted.node());
        state = state.withOrders(accepted.orders());
        decide();
        promise();
        decide();

        assertEquals(3, state.primary());
        assertEquals(400, state.commonWith(written), "the later commits of n1 are lost");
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
}
