package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.standby;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Files with the only copy of an acknowledged commit stay. Node 1 created the cluster in epoch 2, and later epochs have
 * other primaries.
 */
final class ReplacedFilesTest {
    private static final long CLUSTER = ReportBuilder.SYSTEM_ID;
    private static final Promotion CREATED = promotion(2, new WalEnd(1, 100), Reason.CREATED, 0);

    private static Promotion promotion(long epoch, WalEnd start, Reason reason, long lostCommits) {
        return new Promotion(epoch, 1, start, 0, reason, 0, lostCommits);
    }

    private static FailoverState state(Promotion... promotions) {
        final List<Promotion> all = List.of(promotions);
        return new FailoverState(
                5,
                all.getLast().epoch(),
                Optional.empty(),
                "10.0.0.1:5432",
                Set.of(new CommitQuorum(Set.of(1), 0)),
                all,
                CLUSTER,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
    }

    private static ServerReport server(UserData data, long ownWal, boolean ready, WalEnd end) {
        return standby(2)
                .ownWal(ownWal)
                .userData(data)
                .promised(3)
                .ready(ready)
                .promotable(ready)
                .end(end)
                .build();
    }

    @Test
    void when_the_primary_has_everything_in_the_files_then_they_are_deleted() {
        final FailoverState state = state(CREATED, promotion(3, new WalEnd(2, 500), Reason.FORCED, Promotion.UNKNOWN));
        assertTrue(ReplacedFiles.mayDelete(state, new WalEnd(2, 500)));
        assertTrue(ReplacedFiles.mayDelete(state, new WalEnd(3, Long.MAX_VALUE)), "they are from the primary itself");
    }

    @Test
    void when_an_election_with_all_commits_followed_then_the_files_are_deleted() {
        assertTrue(ReplacedFiles.mayDelete(
                state(CREATED, promotion(3, new WalEnd(2, 500), Reason.LOST, 0)), new WalEnd(2, 600)));
    }

    @Test
    void when_an_election_may_have_lost_commits_then_the_files_stay() {
        final WalEnd more = new WalEnd(2, 501);
        final FailoverState forced = state(CREATED, promotion(3, new WalEnd(2, 500), Reason.FORCED, Promotion.UNKNOWN));
        assertFalse(ReplacedFiles.mayDelete(forced, more));
        assertFalse(ReplacedFiles.mayDelete(forced.withLostCommits(3, 1), more));
        assertTrue(ReplacedFiles.mayDelete(forced.withLostCommits(3, 0), more), "it has lost none");
    }

    @Test
    void when_the_files_are_older_than_the_known_elections_then_they_stay() {
        final FailoverState state = state(promotion(9, new WalEnd(8, 500), Reason.LOST, 0));
        assertFalse(ReplacedFiles.mayDelete(state, new WalEnd(2, 100)));
        assertFalse(ReplacedFiles.mayDelete(state, WalEnd.EMPTY));
        assertFalse(ReplacedFiles.mayDelete(state(CREATED), new WalEnd(1, 101)), "from before the cluster");
    }

    @Test
    void when_a_primary_is_being_elected_then_the_files_stay() {
        assertFalse(ReplacedFiles.mayDelete(state(CREATED).openElection(Reason.LOST, 0), new WalEnd(2, 100)));
    }

    @Test
    void when_the_files_are_replaced_then_their_end_is_not_underestimated() {
        final FailoverState state = state(CREATED, promotion(3, new WalEnd(2, 500), Reason.LOST, 0));
        final WalEnd end = new WalEnd(2, 400);
        assertEquals(Optional.of(end), ReplacedFiles.end(state, server(UserData.PRESENT, 0, true, end)));
        assertEquals(
                Optional.of(new WalEnd(2, Long.MAX_VALUE)),
                ReplacedFiles.end(state, server(UserData.PRESENT, 0, false, end)),
                "it may not have replayed everything");
        assertEquals(
                Optional.of(WalEnd.EMPTY),
                ReplacedFiles.end(state, server(UserData.PRESENT, 1, true, new WalEnd(1, 400))),
                "it was the primary of another cluster");
        assertEquals(
                Optional.empty(),
                ReplacedFiles.end(state, server(UserData.NONE, 1, true, new WalEnd(1, 400))),
                "it has no user data");
    }
}
