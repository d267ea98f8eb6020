package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.node.settings.FailoverSettings;

/** How long there was no primary. Times are in milliseconds. */
final class OutageMeterTest {
    private final OutageMeter meter = new OutageMeter();

    /** An answer that the leader has given when the state had a version. */
    private static LeaderView answer(long version, boolean served) {
        return new LeaderView(0, version, served, 0, 0, Obstacle.NONE, false, Map.of(), Map.of(), FlushedWal.NONE);
    }

    private void see(LeaderView answer, long epoch, long version, long now) {
        final Optional<Reason> electing =
                epoch == 3 && version < 12 ? Optional.of(Reason.SWITCHOVER) : Optional.empty();
        final FailoverState state = new FailoverState(
                version,
                epoch,
                electing,
                "",
                Set.of(),
                List.of(),
                7,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
        meter.see(answer, state, TimeUnit.MILLISECONDS.toNanos(now), TimeUnit.MILLISECONDS.toNanos(now));
    }

    @Test
    void when_the_last_answer_before_an_election_arrives_during_it_then_the_outage_has_only_begun() {
        see(answer(10, true), 2, 10, 1000);
        see(answer(10, true), 3, 11, 1010);
        see(answer(11, false), 3, 11, 1100);
        see(answer(12, false), 3, 12, 1200);
        assertEquals(OptionalLong.empty(), meter.before(3));

        see(answer(13, true), 3, 13, 1700);
        see(answer(13, true), 3, 13, 1800);
        assertEquals(OptionalLong.of(700), meter.before(3));
    }

    @Test
    void when_this_node_learns_of_an_election_late_then_the_outage_begins_with_the_last_primary() {
        see(answer(10, true), 2, 10, 1000);
        final LeaderView next = answer(13, true);
        see(next, 2, 10, 1700);
        see(next, 3, 13, 1710);
        see(answer(13, true), 3, 13, 1800);
        assertEquals(OptionalLong.of(710), meter.before(3));
    }

    @Test
    void when_this_node_has_not_seen_the_last_primary_then_the_outage_will_never_be_known() {
        see(answer(13, true), 3, 13, 1700);
        assertEquals(OptionalLong.of(Promotion.UNMEASURED), meter.before(3));
    }
}
