package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** The oldest revision that must stay readable for a given age. */
final class RevisionHistoryTest {
    private static final long AGE_MILLIS = 100_000;

    private final RevisionHistory age = new RevisionHistory();

    private OptionalLong at(long seconds, long revision) {
        return age.oldestNeeded(TimeUnit.SECONDS.toNanos(seconds), revision, AGE_MILLIS);
    }

    @Test
    void when_time_passes_then_the_oldest_needed_revision_advances() {
        for (long second = 0; second < 100; second++) {
            assertEquals(OptionalLong.empty(), at(second, second));
        }
        assertEquals(OptionalLong.of(0), at(100, 100));
        assertEquals(OptionalLong.empty(), at(105, 105), "the next sample is from second 10");
        assertEquals(OptionalLong.of(10), at(110, 110));
    }

    @Test
    void when_there_was_a_long_gap_then_the_newest_old_sample_counts() {
        at(0, 5);
        at(10, 6);
        assertEquals(OptionalLong.of(6), at(1000, 7));
        assertEquals(OptionalLong.of(7), at(1100, 7));
    }

    @Test
    void when_samples_are_cleared_then_the_age_counts_from_the_next_sample() {
        at(0, 5);
        age.clear();
        assertEquals(OptionalLong.empty(), at(150, 6));
        assertEquals(OptionalLong.of(6), at(250, 7));
    }
}
