package org.pgraft.shared.os;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;

/** When a disk counts as slow, with a timeout of one second. */
final class DiskSpeedTest {
    private final DiskSpeed disk = new DiskSpeed(1000);

    private boolean isSlowAfter(long... millis) {
        for (long each : millis) {
            disk.fsynced(TimeUnit.MILLISECONDS.toNanos(each));
        }
        return disk.isSlow();
    }

    @Test
    void when_single_fsyncs_are_slow_then_only_one_beyond_the_timeout_counts() {
        assertFalse(isSlowAfter(5, 400, 5, 400, 5));
        assertTrue(isSlowAfter(1200));
    }

    @Test
    void when_the_disk_was_slow_then_it_needs_several_fast_fsyncs_in_a_row() {
        assertTrue(isSlowAfter(400, 400));
        assertTrue(isSlowAfter(5, 5, 400, 5, 5, 5, 5));
        assertFalse(isSlowAfter(5));
    }

    @Test
    void when_an_idle_disk_has_recovered_then_a_test_finds_that_and_leaves_no_file(@TempDir Path directory)
            throws InterruptedException, IOException {
        assertTrue(isSlowAfter(1200));
        Await.until("the disk is fast", () -> {
            disk.measureAgain(directory);
            return !disk.isSlow();
        });
        assertEquals(List.of(), DurableFile.list(directory));
    }
}
