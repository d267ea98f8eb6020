package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The confidence interval is the one of the sign test, and decides whether a target is reached. */
final class PairedRatioTest {
    private static final List<Double> HUNDREDS = Collections.nCopies(20, 100.0);

    /** Twenty values with a distance of 1. */
    private static List<Double> from(int first) {
        return IntStream.range(first, first + 20)
                .mapToObj(value -> (double) value)
                .toList();
    }

    @Test
    void when_there_are_twenty_pairs_then_the_interval_omits_five_at_each_end() {
        assertEquals(
                "1.005 (0.960 to 1.050)", PairedRatio.of(from(91), HUNDREDS).toString());
    }

    @Test
    void when_there_are_six_pairs_then_the_interval_contains_all() {
        List<Double> ours = List.of(3.0, 1.0, 2.0, 6.0, 5.0, 4.0);
        assertEquals(new PairedRatio(3.5, 1, 6), PairedRatio.of(ours, Collections.nCopies(6, 1.0)));
    }

    @Test
    void when_the_interval_contains_the_limit_then_the_target_is_neither_reached_nor_missed() {
        Row unclear = Row.paired("rate", 0.98, from(91), HUNDREDS, "/s", "other");
        assertNull(unclear.reached());
        assertTrue(unclear.ratio().endsWith(", not resolved"), unclear.ratio());

        assertEquals(
                true,
                Row.paired("rate", 0.98, from(95), HUNDREDS, "/s", "other").reached());
        assertEquals(
                false,
                Row.paired("rate", 0.98, from(70), HUNDREDS, "/s", "other").reached());
        assertEquals(
                true,
                Row.paired("time", 1.02, from(70), HUNDREDS, "µs", "other").reached());
        assertEquals(
                false,
                Row.paired("time", 1.02, from(110), HUNDREDS, "µs", "other").reached());
    }
}
