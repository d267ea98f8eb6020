package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;

/** A measurement fails if a follower does not take part. */
final class FollowerCheckTest {
    @Test
    void when_a_follower_receives_no_entries_then_the_measurement_fails() {
        assertThrows(IllegalStateException.class, () -> Bench.requireEntries("n3", 100, 1100, 100));
    }

    @Test
    void when_a_follower_is_slightly_behind_then_the_measurement_counts() {
        Bench.requireEntries("n3", 100, 1100, 1050);
    }
}
