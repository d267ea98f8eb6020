package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.expression.Regex;

/** An overflow of the stack in PCRE2 would end the process. */
class RegexStackTest {
    /** Matches as deep in the stack as Java allows. */
    private static boolean matchOnFullStack(String pattern) {
        try {
            return matchOnFullStack(pattern);
        } catch (StackOverflowError e) {
            return Regex.of(pattern, "").accepts("a");
        }
    }

    @Test
    void when_the_stack_is_nearly_full_then_nested_groups_do_not_end_the_process() {
        for (int groups : new int[] {16, 250}) {
            String pattern = "(".repeat(groups) + "a" + ")".repeat(groups);
            // Classes must not be initialized on a full stack.
            assertTrue(Regex.of(pattern, "").accepts("a"));
            // A known pattern would not be compiled again.
            assertTrue(matchOnFullStack(pattern + "|b"));
        }
    }
}
