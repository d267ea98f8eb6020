package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.ManualScheduler;

/** When rounds run. Times are in milliseconds. */
final class RoundsTest {
    private final ManualScheduler thread = new ManualScheduler();
    private Pace pace = Pace.FAST;
    private int count;
    private long nanos;
    private final Rounds rounds = new Rounds(
            () -> {
                count++;
                return pace;
            },
            () -> nanos);

    private int countAt(long millis) {
        nanos = TimeUnit.MILLISECONDS.toNanos(millis);
        thread.runDue(nanos);
        return count;
    }

    @Test
    void when_a_round_ends_then_it_decides_when_the_next_one_begins() {
        rounds.begin(thread);
        assertEquals(1, countAt(0));
        assertEquals(1, countAt(49));
        pace = Pace.STEADY;
        assertEquals(2, countAt(50));
        assertEquals(2, countAt(299));
        assertEquals(3, countAt(300));
    }

    @Test
    void when_a_round_is_requested_then_it_runs_at_once_and_replaces_the_regular_one() {
        rounds.begin(thread);
        countAt(0);
        rounds.request();
        rounds.request();
        assertEquals(2, countAt(30));
        assertEquals(2, countAt(79));
        assertEquals(3, countAt(80));
    }

    @Test
    void when_nothing_changes_then_rounds_become_rare_until_the_next_change() {
        pace = Pace.IDLE;
        rounds.begin(thread);
        countAt(0);
        assertEquals(2, countAt(250));
        assertEquals(3, countAt(500));
        assertEquals(3, countAt(2499));
        assertEquals(4, countAt(2500));

        rounds.changed();
        assertEquals(5, countAt(2600));
        assertEquals(6, countAt(2850));
    }

    @Test
    void when_changes_are_frequent_then_they_cause_no_additional_rounds() {
        pace = Pace.IDLE;
        rounds.begin(thread);
        for (long millis = 0; millis <= 2000; millis += 10) {
            rounds.changed();
            countAt(millis);
        }
        assertEquals(9, count);
    }

    @Test
    void when_the_server_changes_in_each_tick_then_a_round_follows_every_second_one() {
        pace = Pace.IDLE;
        rounds.begin(thread);
        for (int tick = 0; tick <= 20; tick++) {
            nanos = TimeUnit.MILLISECONDS.toNanos(100L * tick);
            assertEquals(tick % 2 == 0, rounds.serverChanged());
            assertEquals(1 + tick / 2, countAt(100L * tick));
        }
    }
}
