package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.EngineStatus.Health;

/** A member keeps up if its log contains what was committed ten seconds ago, regardless of the write load. */
final class LogProgressTest {
    private final LogProgress progress = new LogProgress();

    @Test
    void when_a_member_is_always_a_few_seconds_behind_then_it_is_healthy() {
        for (int second = 0; second < 60; second++) {
            progress.committed(1000L * second, at(second));
            assertEquals(Health.HEALTHY, progress.of(1000L * Math.max(0, second - 5), at(second)), second + " s");
        }
    }

    @Test
    void when_a_member_receives_no_more_entries_then_it_lags_after_ten_seconds() {
        progress.committed(7, at(0));
        assertEquals(Health.HEALTHY, progress.of(7, at(0)));
        for (int second = 1; second <= 11; second++) {
            progress.committed(8, at(second));
        }
        assertEquals(Health.LAGGING, progress.of(7, at(11)));
        assertEquals(Health.HEALTHY, progress.of(8, at(11)));
    }

    @Test
    void when_a_leader_is_new_then_the_health_of_a_member_is_unknown_for_ten_seconds() {
        assertEquals(Health.UNKNOWN, progress.of(5, at(0)), "no commit index yet");
        progress.committed(100, at(0));
        assertEquals(Health.UNKNOWN, progress.of(-1, at(9)));
        assertEquals(Health.LAGGING, progress.of(-1, at(10)));
        progress.clear();
        progress.committed(200, at(20));
        assertEquals(Health.UNKNOWN, progress.of(-1, at(21)), "leader in another term");
    }

    private static long at(int second) {
        return TimeUnit.SECONDS.toNanos(second);
    }
}
