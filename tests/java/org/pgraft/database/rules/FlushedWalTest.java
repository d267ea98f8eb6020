package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.shared.postgres.WalEnd;

/** What members conclude about earlier elections. Node 1 is the primary of epoch 2, and commits need one standby. */
final class FlushedWalTest {
    private static final FailoverState FIRST = FailoverState.INITIAL
            .create(server(1, Role.STANDBY, 1, 100), 2, 0)
            .withQuorums(Set.of(CommitQuorum.of(Set.of(1, 2, 3), 1)));

    private static ServerReport server(int node, Role role, long epoch, long position) {
        return ReportBuilder.server(node, role)
                .promised(epoch)
                .end(epoch, position)
                .build();
    }

    private static FailoverState elect(FailoverState state, int node, long position) {
        return state.openElection(Reason.LOST, 0).grant(server(node, Role.STANDBY, 2, position), 0);
    }

    /** What the primary knows when it has written up to 1,200. */
    private static FlushedWal knownByPrimary(long second, long third) {
        final ServerReport primary = server(1, Role.PRIMARY, 2, 1200);
        return FlushedWal.NONE
                .with(2, new WalEnd(2, second))
                .with(3, new WalEnd(2, third))
                .with(primary, FIRST)
                .withAcknowledged(primary, FIRST);
    }

    @Test
    void when_the_new_primary_lacks_only_what_no_standby_had_then_nothing_is_corrected() {
        assertEquals(Optional.empty(), knownByPrimary(1000, 600).correct(elect(FIRST, 2, 1000)));
    }

    @Test
    void when_a_restored_standby_has_counted_for_another_winner_then_the_old_primary_keeps_its_files() {
        final FlushedWal known = knownByPrimary(1000, 600);
        final FailoverState lossy = elect(FIRST, 3, 600);
        assertFalse(lossy.mayLackCommitsOf(new WalEnd(2, 1200)));

        final FailoverState corrected = known.correct(lossy).orElseThrow();
        assertTrue(corrected.mayLackCommitsOf(new WalEnd(2, 1200)));
        assertFalse(ReplacedFiles.mayDelete(corrected, new WalEnd(2, 1200)));
        assertEquals(Optional.empty(), known.correct(corrected));
    }

    @Test
    void when_a_standby_has_more_than_the_restarted_primary_then_its_report_alone_shows_the_loss() {
        final FailoverState lossy = elect(FIRST, 1, 500);
        assertTrue(FlushedWal.NONE
                .with(server(2, Role.STANDBY, 2, 1000), lossy)
                .correct(lossy)
                .isPresent());
    }

    @Test
    void when_a_promotion_fails_and_the_server_then_receives_more_then_nothing_is_corrected() {
        final FailoverState later = elect(elect(FIRST, 2, 900), 1, 1000);
        assertEquals(
                Optional.empty(),
                FlushedWal.NONE.with(server(2, Role.STANDBY, 2, 950), later).correct(later));
    }
}
