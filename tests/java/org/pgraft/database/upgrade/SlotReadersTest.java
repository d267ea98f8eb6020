package org.pgraft.database.upgrade;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The test of the readers of logical slots before an upgrade. The WAL grows by one byte per millisecond. */
final class SlotReadersTest {
    @Test
    void when_readers_confirm_rarely_or_late_then_they_fail_also_if_one_confirmation_comes_at_once() {
        final SlotReaders readers = new SlotReaders(Set.of("second", "five", "minute", "late"), 60_000);
        for (long now = 59_800; now < 75_000; now += 200) {
            readers.see(
                    Map.of(
                            "second", now - now % 1000,
                            "five", now - now % 5000,
                            "minute", now - now % 60_000,
                            "late", now - 50_000),
                    now);
        }
        assertEquals(Set.of("five", "minute", "late"), readers.slow());
    }

    @Test
    void when_a_slot_is_dropped_meanwhile_then_it_is_not_reported() {
        final SlotReaders readers = new SlotReaders(Set.of("dropped"), 100);
        readers.see(Map.of("other", 1L), 0);
        assertEquals(Set.of(), readers.slow());
    }
}
