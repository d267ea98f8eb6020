package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Orders.Mode;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Promotion;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/** The events about changes of the replicated state. */
final class FailoverReporterTest {
    private static final Promotion FIRST =
            new Promotion(2, 1, new WalEnd(1, 0), 0, Promotion.Reason.CREATED, Promotion.UNKNOWN, 0);
    private static final CommitQuorum ALL = new CommitQuorum(Set.of(1, 2, 3), 1);
    private static final CommitQuorum TWO = new CommitQuorum(Set.of(1, 2), 1);

    private final List<String> events = new ArrayList<>();
    private final FailoverReporter reporter =
            new FailoverReporter((kind, detail) -> events.add(kind + ": " + detail), node -> "n" + node);

    private static FailoverState state(CommitQuorum... quorums) {
        return new FailoverState(
                1,
                2,
                Optional.empty(),
                "",
                Set.of(quorums),
                List.of(FIRST),
                0,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
    }

    @Test
    void when_a_standby_no_longer_counts_then_it_is_reported_at_the_end_of_the_change() {
        reporter.changed(state(ALL), state(ALL, TWO));
        assertEquals(List.of(), events);
        reporter.changed(state(ALL, TWO), state(TWO));
        assertEquals(List.of("QUORUM_CHANGED: each commit is on 2 of n1, n2"), events);
    }

    @Test
    void when_a_promotion_is_given_up_then_the_event_says_so() {
        final FailoverState election = new FailoverState(
                2,
                3,
                Optional.of(Promotion.Reason.RESTARTED),
                "",
                Set.of(ALL),
                List.of(FIRST),
                0,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
        reporter.changed(state(ALL), election);
        reporter.changed(state(ALL).withOutage(0), election.withOutage(0));
        assertEquals(
                List.of("PRIMARY_LOST: n1 has not completed its promotion", "PRIMARY_LOST: n1 has restarted"), events);
    }

    @Test
    void when_an_operator_pauses_failover_then_pause_and_end_are_reported() {
        final FailoverState paused = state(ALL).withOrders(Orders.NONE.withMode(Mode.PAUSED));
        reporter.changed(state(ALL), paused);
        reporter.changed(paused, state(ALL));
        assertEquals(
                List.of(
                        "FAILOVER_PAUSED: no other server takes over",
                        "FAILOVER_RESUMED: another server can take over"),
                events);
    }
}
