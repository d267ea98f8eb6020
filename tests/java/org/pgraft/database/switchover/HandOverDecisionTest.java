package org.pgraft.database.switchover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.localserver.HandOverSteps.Order;
import org.pgraft.database.localserver.HandOverSteps.Progress;
import org.pgraft.database.localserver.HandOverSteps.State;
import org.pgraft.database.localserver.HandOverSteps.Step;
import org.pgraft.database.switchover.HandOverDecision.Situation;

final class HandOverDecisionTest {
    private static final Situation SWITCHOVER = new Situation(true, false, true);
    private static final Situation SHUTDOWN = new Situation(true, true, true);
    private static final long ROUND_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private HandOverDecision decision = HandOverDecision.NONE;
    private Situation situation = SWITCHOVER;
    private boolean disksAreSlow;
    private long now = 1;

    /** Returns after how many tenths of a second the decision ends a step that makes no progress. */
    private long waitsIn(Step step, State state) {
        if (decision.order().last() == Step.NONE) {
            decision = decision.next(new Progress(Step.NONE, State.DONE, 1, 0, 0, now), situation);
        }
        long since = ++now;
        long interrupted = 0;
        Order before;
        do {
            before = decision.order();
            now += ROUND_NANOS;
            State seen = state == State.BLOCKED && now - since < 20 * ROUND_NANOS ? State.WAITS : state;
            decision =
                    decision.next(new Progress(step, seen, since, disksAreSlow ? now : 0, interrupted, now), situation);
            interrupted = interrupted == 0 && decision.order().interrupted() == since ? now : interrupted;
        } while (now - since < 1000 * ROUND_NANOS
                && decision.order().abandoned() != since
                && decision.order().last() == before.last());
        return (now - since) / ROUND_NANOS;
    }

    @Test
    void when_commits_do_not_end_then_a_switchover_is_postponed_for_five_seconds() {
        assertEquals(21, waitsIn(Step.COMMITS, State.UNCONFIRMED));
        assertTrue(decision.isPostponed());
        assertEquals(
                "postponing the switchover: the standbys have not confirmed the latest WAL in time", decision.notice());

        assertEquals(50, waitsIn(Step.NONE, State.DONE));
        assertEquals(Order.upTo(Step.RESTART), decision.order());
    }

    @Test
    void when_the_disks_are_slow_but_flush_then_a_switchover_waits_longer() {
        disksAreSlow = true;
        assertEquals(101, waitsIn(Step.COMMITS, State.WAITS));
        assertTrue(decision.isPostponed());
    }

    @Test
    void when_the_server_has_not_interrupted_the_commits_yet_then_they_are_not_late() {
        decision = decision.next(new Progress(Step.NONE, State.DONE, 1, 0, 0, now), situation)
                .next(new Progress(Step.COMMITS, State.WAITS, 2, 0, 0, 50 * ROUND_NANOS), situation);
        assertEquals(new Order(Step.RESTART, 2, 0), decision.order());
    }

    @Test
    void when_the_server_is_stopped_then_each_step_is_brief_and_nothing_is_postponed() {
        situation = new Situation(true, true, false);
        disksAreSlow = true;
        assertEquals(31, waitsIn(Step.CHECKPOINT, State.WAITS));
        assertEquals(20, waitsIn(Step.POOLERS, State.BLOCKED));
        assertEquals(21, waitsIn(Step.COMMITS, State.WAITS));
        assertEquals(11, waitsIn(Step.ANSWERS, State.WAITS));
        assertEquals(Step.RESTART, decision.order().last());
    }

    @Test
    void when_a_postponed_primary_is_stopped_then_it_hands_over_at_once() {
        waitsIn(Step.COMMITS, State.WAITS);
        assertFalse(decision.next(new Progress(Step.NONE, State.DONE, now, 0, 0, now), SHUTDOWN)
                .isPostponed());
    }

    @Test
    void when_a_transaction_of_a_pooler_stays_open_then_the_poolers_resume_three_times() {
        for (int i = 0; i < 3; i++) {
            waitsIn(Step.POOLERS, State.BLOCKED);
            assertEquals(Order.upTo(Step.TRIAL), decision.order());
            assertEquals(23, waitsIn(Step.TRIAL, State.DONE));
        }
        waitsIn(Step.POOLERS, State.BLOCKED);
        assertEquals(Step.RESTART, decision.order().last());
    }

    @Test
    void when_the_checkpoint_has_used_up_the_time_then_the_poolers_do_not_resume() {
        assertEquals(451, waitsIn(Step.CHECKPOINT, State.WAITS));
        assertEquals(20, waitsIn(Step.POOLERS, State.BLOCKED));
        assertEquals(Step.RESTART, decision.order().last());
    }

    @Test
    void when_the_server_would_not_start_again_or_has_given_up_then_the_switchover_is_postponed() {
        Progress idle = new Progress(Step.NONE, State.DONE, 1, 0, 0, now);
        assertTrue(decision.next(idle, new Situation(true, false, false)).isPostponed());
        assertTrue(decision.next(new Progress(Step.NONE, State.OVERDUE, 1, 0, 0, now), SWITCHOVER)
                .isPostponed());
    }

    @Test
    void when_the_server_may_not_close_then_it_stops_at_the_poolers_unless_it_has_closed() {
        Situation draining = new Situation(false, false, true);
        decision = decision.next(new Progress(Step.NONE, State.DONE, 1, 0, 0, now), draining);
        assertEquals(Order.upTo(Step.POOLERS), decision.order());
        decision = decision.next(new Progress(Step.COMMITS, State.WAITS, 2, 0, 0, 2), draining);
        assertEquals(Order.upTo(Step.RESTART), decision.order());
    }
}
