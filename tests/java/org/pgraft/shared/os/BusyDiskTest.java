package org.pgraft.shared.os;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Set;
import org.junit.jupiter.api.Test;

/** What two looks at a disk and the processes of a server mean. */
final class BusyDiskTest {
    private static final BusyDisk.Sample BEFORE = new BusyDisk.Sample(1000, 1_000_000, Set.of("process 7, call 1"));

    private static boolean isBusy(long writes, long sectors, String... waits) {
        return new BusyDisk.Sample(1000 + writes, 1_000_000 + sectors, Set.of(waits)).isBusySince(BEFORE);
    }

    @Test
    void when_a_call_waits_while_many_or_large_writes_end_then_the_disk_is_busy() {
        assertTrue(isBusy(100, 1600, "process 7, call 1"));
        assertTrue(isBusy(10, 20_000, "process 7, call 1"));
    }

    @Test
    void when_hardly_any_write_ends_then_the_disk_is_not_busy() {
        assertFalse(isBusy(2, 32, "process 7, call 1"));
    }

    @Test
    void when_no_call_waits_for_long_then_the_disk_is_not_the_cause() {
        assertFalse(isBusy(100, 20_000));
        assertFalse(isBusy(100, 20_000, "process 7, call 2"));
    }
}
