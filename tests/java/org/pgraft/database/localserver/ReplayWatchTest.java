package org.pgraft.database.localserver;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.standby;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Replay.Stall;

/** A standby has flushed its WAL up to position 900. */
final class ReplayWatchTest {
    private final ReplayWatch watch = new ReplayWatch();

    private Stall check(int second, long replayed, Stall present) {
        return watch.check(
                standby(2).end(2, replayed).flushed(900).build(), present, TimeUnit.SECONDS.toNanos(100 + second));
    }

    @Test
    void when_a_record_waits_for_ten_seconds_then_replay_hangs_until_it_advances() {
        assertEquals(Stall.NONE, check(0, 500, Stall.HANGS));
        assertEquals(Stall.NONE, check(9, 500, Stall.HANGS));
        assertEquals(Stall.HANGS, check(10, 500, Stall.HANGS));
        assertEquals(Stall.NONE, check(11, 501, Stall.HANGS));
    }

    @Test
    void when_replay_had_nothing_to_do_then_this_time_does_not_count() {
        check(0, 500, Stall.NONE);
        assertEquals(Stall.NONE, check(60, 500, Stall.NONE));
        assertEquals(Stall.NONE, check(61, 500, Stall.HANGS));
    }

    @Test
    void when_a_session_could_be_the_cause_a_moment_ago_then_replay_only_waits() {
        check(0, 500, Stall.HANGS);
        check(5, 500, Stall.WAITS);
        assertEquals(Stall.WAITS, check(14, 500, Stall.HANGS));
        assertEquals(Stall.HANGS, check(15, 500, Stall.HANGS));
    }

    @Test
    void when_sessions_let_replay_advance_only_slowly_then_it_is_late() {
        check(0, 500, Stall.NONE);
        check(1, 501, Stall.NONE);
        assertFalse(watch.isLate());
        check(2, 502, Stall.NONE);
        assertTrue(watch.isLate());
        check(3, 900, Stall.NONE);
        assertFalse(watch.isLate());
    }
}
