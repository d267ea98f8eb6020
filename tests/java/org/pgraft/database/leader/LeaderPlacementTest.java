package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.Promotion;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * When node 2, which has been the leader for long, transfers the leadership to the primary on node 1. Times are in
 * milliseconds.
 */
final class LeaderPlacementTest {
    private static final long DELAY = 5000;
    private static final long STEP = 50;

    private final List<Integer> transfers = new ArrayList<>();
    private Set<Integer> slowDisks = Set.of();
    private final LeaderPlacement placement = new LeaderPlacement(2, () -> slowDisks, transfers::add);
    private long now = 1_000_000;

    private void serve(long epoch, long millis) {
        final Promotion promotion = new Promotion(epoch, 1, new WalEnd(1, 100), 0, Promotion.Reason.LOST, 0, 0);
        final FailoverState state = new FailoverState(
                5,
                epoch,
                Optional.empty(),
                "10.0.0.1:5432",
                Set.of(),
                List.of(promotion),
                7,
                0,
                false,
                Orders.NONE,
                FailoverSettings.NO_LOSS,
                Origin.NONE);
        for (long end = now + millis; now < end; now += STEP) {
            placement.follow(state, TimeUnit.HOURS.toNanos(1), TimeUnit.MILLISECONDS.toNanos(now));
        }
    }

    @Test
    void when_the_disk_of_the_primary_is_slow_then_the_leadership_moves_there_only_after_it_has_recovered() {
        slowDisks = Set.of(1);
        serve(2, 20 * DELAY);
        slowDisks = Set.of(3);
        serve(2, DELAY / 2);
        assertEquals(List.of(), transfers);

        serve(2, DELAY);
        assertEquals(List.of(1), transfers);
    }

    @Test
    void when_the_engine_of_the_primary_has_just_restarted_then_the_leadership_moves_there_later() {
        serve(2, DELAY);
        now += 2000;
        serve(2, DELAY);
        assertEquals(List.of(), transfers);

        serve(2, DELAY);
        assertEquals(List.of(1), transfers);
    }

    @Test
    void when_the_primary_was_just_elected_then_the_leadership_moves_there_later() {
        serve(2, DELAY);
        serve(3, DELAY);
        assertEquals(List.of(), transfers);

        serve(3, DELAY);
        assertEquals(List.of(1), transfers);
    }
}
