package org.pgraft.node.runtime;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

/** When the server log mentions a problem. */
final class LastingProblemTest {
    private final LastingProblem problem = new LastingProblem();

    /** The seconds at which the problem is logged within an hour. */
    private List<Integer> logged(IntFunction<String> reason) {
        final List<Integer> seconds = new ArrayList<>();
        for (int second = 0; second < 3600; second++) {
            if (problem.isDue(reason.apply(second), TimeUnit.SECONDS.toNanos(1000 + second))) {
                seconds.add(second);
            }
        }
        return seconds;
    }

    @Test
    void when_a_problem_lasts_then_it_is_logged_again_after_growing_pauses() {
        assertEquals(
                List.of(10, 70, 190, 430, 910, 1870),
                logged(second -> "next attempt in " + second % 30 + " s: disk full"));
    }

    @Test
    void when_the_reason_changes_then_it_is_logged_soon() {
        assertEquals(
                List.of(10, 70, 110, 350, 830, 1790),
                logged(second -> second < 100 ? "waiting for n1" : "waiting for n2"));
    }

    @Test
    void when_the_reason_alternates_then_the_log_stays_short() {
        assertEquals(List.of(10, 30, 150, 390, 870, 1830), logged(second -> "waiting for n" + second / 20 % 2));
    }

    @Test
    void when_another_reason_appears_regularly_for_a_moment_then_the_log_stays_short() {
        assertEquals(
                List.of(10, 70, 190, 430, 910, 1870),
                logged(second -> second % 10 == 0 ? "process " + (9000 + second) : "refused"));
    }

    @Test
    void when_a_problem_ends_soon_then_it_is_not_logged() {
        assertEquals(List.of(), logged(second -> second % 10 == 9 ? "" : "electing a primary"));
    }
}
