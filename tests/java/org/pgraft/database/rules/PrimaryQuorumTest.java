package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.database.rules.ReportBuilder.primary;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.PrimaryQuorum.Counting;
import org.pgraft.database.rules.PrimaryQuorum.Step;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/** When node 1, the primary of epoch 3, admits clients and changes its quorum. */
final class PrimaryQuorumTest {
    private static final CommitQuorum ALONE = new CommitQuorum(Set.of(1), 0);

    private static boolean admits(Reason reason, int copiesMin, CommitQuorum quorum, Map<Integer, Standby> standbys) {
        return next(reason, copiesMin, quorum, standbys).admit();
    }

    private static Step next(Reason reason, int copiesMin, CommitQuorum quorum, Map<Integer, Standby> standbys) {
        return next(reason, copiesMin, Set.of(quorum), new Counting(quorum, 500), standbys);
    }

    private static Step next(
            Reason reason,
            int copiesMin,
            Set<CommitQuorum> recorded,
            Counting counting,
            Map<Integer, Standby> standbys) {
        final FailoverState state = new FailoverState(
                5,
                3,
                Optional.empty(),
                "10.0.0.1:5432",
                recorded,
                List.of(new Promotion(3, 1, new WalEnd(2, 500), 0, reason, 0, 0)),
                7,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
        final ServerReport primary = primary(1)
                .promised(3)
                .ready(false)
                .end(3, 700)
                .serving(new Serving(600, 0, 0, false, standbys))
                .build();
        return new PrimaryQuorum(new Rules()).next(state, primary, counting, standbys.keySet(), copiesMin);
    }

    @Test
    void when_the_primary_restarts_alone_then_strict_durability_hides_waiting_commits() {
        assertEquals(true, admits(Reason.RESTARTED, 0, ALONE, Map.of()));
        assertEquals(false, admits(Reason.RESTARTED, 1, ALONE, Map.of()));
        assertEquals(true, admits(Reason.CREATED, 1, ALONE, Map.of()), "nothing has waited yet");
    }

    @Test
    void when_the_number_of_copies_changes_then_elections_consider_the_lower_one_on_all_standbys() {
        final CommitQuorum four = new CommitQuorum(Set.of(1, 2, 3, 4), 2);
        final CommitQuorum three = new CommitQuorum(Set.of(1, 2, 3), 1);

        final Step step = next(Reason.LOST, 0, four, Map.of(2, new Standby(700, 0), 3, new Standby(700, 0)));
        assertEquals(four, step.countBy());
        assertEquals(
                Set.of(four, three, new CommitQuorum(Set.of(1, 2, 3, 4), 1)),
                step.change().orElseThrow().quorums());
    }

    @Test
    void when_the_new_quorum_has_all_wal_from_before_the_change_then_the_old_one_is_removed() {
        final CommitQuorum both = new CommitQuorum(Set.of(1, 2), 1);
        final LongFunction<Optional<Set<CommitQuorum>>> recorded = flushed -> next(
                        Reason.LOST,
                        0,
                        Set.of(ALONE, both),
                        new Counting(both, 650),
                        Map.of(2, new Standby(flushed, 0)))
                .change()
                .map(FailoverState::quorums);

        assertEquals(Optional.empty(), recorded.apply(649));
        assertEquals(Optional.of(Set.of(both)), recorded.apply(650));
    }

    @Test
    void when_a_standby_has_the_end_of_recovery_then_clients_are_admitted() {
        final CommitQuorum both = new CommitQuorum(Set.of(1, 2), 1);

        assertEquals(false, admits(Reason.RESTARTED, 1, both, Map.of(2, new Standby(599, 0))));
        assertEquals(true, admits(Reason.RESTARTED, 1, both, Map.of(2, new Standby(600, 0))));
    }
}
