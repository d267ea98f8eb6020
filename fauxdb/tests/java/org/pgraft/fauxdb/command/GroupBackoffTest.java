package org.pgraft.fauxdb.command;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** When commands stop running in groups, and when they start again. */
final class GroupBackoffTest {
    private static final long MILLISECOND = 1_000_000;

    private final GroupBackoff backoff = new GroupBackoff(0);

    @Test
    void when_only_some_groups_are_slow_then_groups_continue() {
        for (int i = 0; i < 100; i++) {
            backoff.groupEnded(8, 0, (i % 2 == 0 ? 30 : 1) * MILLISECOND, 0);
        }
        assertFalse(backoff.isActive(0));
    }

    @ParameterizedTest
    @CsvSource({"8, 0, 30", "1, 7, 1"})
    void when_all_groups_are_slow_or_have_conflicts_then_commands_run_alone_for_a_second(
            int answered, int remaining, int millis) {
        for (int i = 0; i < 11; i++) {
            backoff.groupEnded(answered, remaining, millis * MILLISECOND, 0);
        }
        assertTrue(backoff.isActive(999 * MILLISECOND));
        assertFalse(backoff.isActive(1000 * MILLISECOND));
    }

    @Test
    void when_one_group_reaches_the_time_limit_then_commands_run_alone_at_once() {
        backoff.groupEnded(0, 8, 100 * MILLISECOND, 0);
        assertTrue(backoff.isActive(1999 * MILLISECOND));
    }
}
