package org.pgraft.chaos.database;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Curves of 90 minutes, with a tolerance of 3. */
final class GrowthTest {
    private static boolean grows(IntToDoubleFunction curve) {
        return Growth.continues(
                IntStream.range(0, 90).mapToDouble(curve).boxed().toList(), 3);
    }

    @Test
    void when_each_fourth_round_leaks_one_then_it_keeps_growing() {
        assertTrue(grows(minute -> 50 + minute / 4));
    }

    @Test
    void when_a_leak_is_smaller_than_a_sawtooth_or_noise_then_it_is_found() {
        Random random = new Random(1);
        assertTrue(grows(minute -> minute % 10 * 20 + minute / 2.0));
        assertTrue(grows(minute -> random.nextInt(30) + minute / 2.0));
    }

    @Test
    void when_a_warm_up_ends_in_a_plateau_then_it_does_not_keep_growing() {
        assertFalse(grows(minute -> Math.min(minute, 40) * 10));
        assertFalse(grows(minute -> 100 - 100 * Math.exp(-minute / 10.0)));
    }

    @Test
    void when_there_is_one_step_then_it_does_not_keep_growing() {
        for (int step : List.of(10, 30, 50, 80)) {
            assertFalse(grows(minute -> minute < step ? 0 : 100));
        }
    }

    @Test
    void when_a_sawtooth_returns_to_its_base_then_it_does_not_keep_growing() {
        for (int period : IntStream.rangeClosed(2, 30).toArray()) {
            assertFalse(grows(minute -> minute % period * 100), "period " + period);
        }
    }

    @Test
    void when_there_is_only_noise_then_it_does_not_keep_growing() {
        Random random = new Random(1);
        for (int run = 0; run < 200; run++) {
            assertFalse(grows(minute -> 50 + random.nextInt(10) + (random.nextInt(10) == 0 ? 500 : 0)));
        }
    }

    @Test
    void when_there_are_too_few_values_then_there_is_no_answer() {
        assertThrows(IllegalArgumentException.class, () -> Growth.continues(List.of(1.0, 2.0, 3.0, 4.0), 0));
    }
}
