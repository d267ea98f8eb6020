package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.database.rules.ReportBuilder.primary;
import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.Desired.Action;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/** What a standby does while node 1 is the primary of epoch 3, which began at position 500 of timeline 2. */
final class ServerDecisionTest {
    private static final int STANDBY = 2;
    private static final long CLUSTER = ReportBuilder.SYSTEM_ID;
    private static final FailoverState STATE = new FailoverState(
            5,
            3,
            Optional.empty(),
            "10.0.0.1:5432",
            Set.of(new CommitQuorum(Set.of(1, 3), 1)),
            List.of(
                    new Promotion(2, 1, new WalEnd(1, 100), 0, Reason.CREATED, 0, 0),
                    new Promotion(3, 1, new WalEnd(2, 500), 0, Reason.LOST, 0, 0)),
            CLUSTER,
            0,
            false,
            Orders.NONE,
            FailoverSettings.NO_LOSS,
            Origin.NONE);

    private static ServerReport standby(int node, long promised, WalEnd end, long ownWal) {
        return ReportBuilder.standby(node)
                .ownWal(ownWal)
                .userData(UserData.PRESENT)
                .promised(promised)
                .end(end)
                .build();
    }

    private static Action next(long promised, boolean ready, WalEnd end) {
        return next(STATE, promised, ready, end);
    }

    private static Action next(FailoverState state, long promised, boolean ready, WalEnd end) {
        final ServerReport server = ReportBuilder.standby(STANDBY)
                .userData(UserData.PRESENT)
                .promised(promised)
                .ready(ready)
                .end(end)
                .build();
        return new ServerDecision(new Rules()).next(state, server, false).action();
    }

    @Test
    void when_a_standby_has_not_diverged_then_it_follows_the_primary() {
        assertEquals(Action.FOLLOW, next(3, true, new WalEnd(2, 500)));
        assertEquals(Action.FOLLOW, next(3, true, new WalEnd(3, 800)));
    }

    @Test
    void when_a_server_was_promoted_without_pgraft_to_the_timeline_of_the_primary_then_it_copies_the_primary() {
        final ServerReport promoted = ReportBuilder.standby(STANDBY)
                .ownWal(1)
                .userData(UserData.PRESENT)
                .promised(3)
                .end(3, 600)
                .build();
        assertEquals(
                Action.COPY,
                new ServerDecision(new Rules()).next(STATE, promoted, false).action());
    }

    @Test
    void when_the_primary_returns_after_many_elections_then_it_copies_the_new_one_and_keeps_its_files() {
        FailoverState state = STATE;
        for (int i = 0; i < 2 * FailoverState.PROMOTIONS_MAX; i++) {
            final ServerReport winner = standby(1, state.epoch() + 1, new WalEnd(state.epoch(), 1000 + i), 0);
            state = state.openElection(Reason.LOST, 0).grant(winner, 0);
        }
        final ServerReport former = standby(STANDBY, state.epoch(), new WalEnd(3, 800), 1);

        assertEquals(FailoverState.PROMOTIONS_MAX, state.promotions().size());
        assertEquals(true, state.isCopy(former));
        assertEquals(
                Action.COPY,
                new ServerDecision(new Rules())
                        .next(state.withQuorums(Set.of(new CommitQuorum(Set.of(1), 0))), former, false)
                        .action());
    }

    @Test
    void when_another_server_has_the_timeline_of_the_primary_then_it_restarts_as_standby() {
        final ServerReport promoted = primary(STANDBY)
                .userData(UserData.PRESENT)
                .promised(3)
                .end(3, 600)
                .build();
        assertEquals(
                Action.DEMOTE,
                new ServerDecision(new Rules()).next(STATE, promoted, false).action());
    }

    @Test
    void when_a_standby_has_diverged_then_it_is_rewound() {
        assertEquals(Action.REWIND, next(3, true, new WalEnd(2, 501)));
    }

    @Test
    void when_an_operator_has_accepted_the_loss_of_its_commits_then_a_copy_keeps_the_old_files() {
        final FailoverState forced = new FailoverState(
                5,
                3,
                Optional.empty(),
                "10.0.0.1:5432",
                Set.of(new CommitQuorum(Set.of(1), 0)),
                List.of(new Promotion(3, 1, new WalEnd(2, 500), 0, Reason.FORCED, 0, 0)),
                CLUSTER,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);

        assertEquals(Action.COPY, next(forced, 3, true, new WalEnd(2, 501)));
    }

    @Test
    void when_the_data_of_the_elected_server_was_replaced_then_it_is_not_promoted() {
        final FailoverState elected = new FailoverState(
                5,
                3,
                Optional.empty(),
                "10.0.0.2:5432",
                Set.of(new CommitQuorum(Set.of(1, 2, 3), 1)),
                List.of(new Promotion(3, STANDBY, new WalEnd(2, 500), 0, Reason.RESTARTED, 0, 0)),
                CLUSTER,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);

        assertEquals(Action.PROMOTE, next(elected, 3, true, new WalEnd(2, 500)));
        assertEquals(Action.NONE, next(elected, 3, true, new WalEnd(2, 400)), "an old backup");
    }

    @Test
    void when_another_server_was_elected_during_a_promotion_then_the_server_restarts_as_standby() {
        final ServerReport promoting = ReportBuilder.standby(STANDBY)
                .userData(UserData.PRESENT)
                .promised(3)
                .end(1, 400)
                .promoting(2)
                .build();
        final ServerDecision decision = new ServerDecision(new Rules());

        assertEquals(Action.DEMOTE, decision.next(STATE, promoting, false).action());
        assertEquals(
                Action.NONE,
                decision.next(STATE.openElection(Reason.RESTARTED, 0), promoting, false)
                        .action(),
                "its data counts");
    }

    @Test
    void when_a_failover_may_have_lost_commits_then_the_last_primary_counts_them_once() {
        final Promotion lossy = new Promotion(3, 1, new WalEnd(2, 500), 0, Reason.LOST, 0, Promotion.UNKNOWN);
        final Promotion before = new Promotion(2, STANDBY, new WalEnd(1, 100), 0, Reason.CREATED, 0, 0);
        final FailoverState state = new FailoverState(
                5,
                3,
                Optional.empty(),
                "10.0.0.1:5432",
                Set.of(new CommitQuorum(Set.of(1), 0)),
                List.of(before, lossy),
                CLUSTER,
                0,
                false,
                Orders.NONE,
                100,
                Origin.NONE);
        final ServerReport last = ReportBuilder.standby(STANDBY)
                .ownWal(1)
                .userData(UserData.PRESENT)
                .promised(3)
                .end(2, 550)
                .build();

        assertEquals(Optional.of(lossy), state.uncounted(last));
        assertEquals(Optional.empty(), state.withLostCommits(3, 7).uncounted(last));
        assertEquals(7, state.withLostCommits(3, 7).promotions().get(1).lostCommits());
        final FailoverState electing = state.openElection(Reason.LOST, 0);
        final ServerReport promised = ReportBuilder.standby(last.node())
                .ownWal(1)
                .userData(UserData.PRESENT)
                .promised(electing.epoch())
                .end(last.end())
                .build();
        assertEquals(Optional.empty(), electing.uncounted(promised), "it can win");
        assertEquals(Optional.empty(), electing.grant(promised, 0).uncounted(promised), "its promotion must not wait");
    }

    @Test
    void when_recovery_has_failed_then_only_an_operator_replaces_the_data() {
        final ServerReport failed = server(STANDBY, Role.FAILED)
                .userData(UserData.UNKNOWN)
                .promised(3)
                .ready(false)
                .promotable(false)
                .end(2, 400)
                .build();
        final FailoverState ordered = STATE.withOrders(Orders.NONE.withCopy(STANDBY, true));
        final ServerDecision decision = new ServerDecision(new Rules());
        assertEquals(Action.RECOVER, decision.next(STATE, failed, true).action());
        assertEquals(Action.COPY, decision.next(ordered, failed, false).action());
        assertEquals(
                Action.RECOVER,
                decision.next(ordered.openElection(Reason.LOST, 0), failed, false)
                        .action(),
                "there is no primary to copy");
        final FailoverState counted = ordered.withQuorums(Set.of(new CommitQuorum(Set.of(1, STANDBY), 1)));
        assertEquals(
                Action.RECOVER,
                decision.next(counted, failed, false).action(),
                "it may have the only copy of a commit");
    }

    @Test
    void when_the_primary_lacks_the_next_wal_then_the_server_copies_it() {
        final ServerReport behind = ReportBuilder.standby(STANDBY)
                .userData(UserData.PRESENT)
                .promised(3)
                .end(2, 400)
                .build();
        assertEquals(
                Action.FOLLOW,
                new ServerDecision(new Rules()).next(STATE, behind, false).action());
        assertEquals(
                Action.COPY,
                new ServerDecision(new Rules()).next(STATE, behind, true).action());
    }

    @Test
    void when_a_standby_may_have_more_wal_then_it_waits() {
        assertEquals(Action.NONE, next(3, false, new WalEnd(2, 400)));
        assertEquals(Action.NONE, next(2, true, new WalEnd(2, 400)));
    }
}
