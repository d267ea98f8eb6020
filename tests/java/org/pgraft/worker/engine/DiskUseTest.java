package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The directories of a node stay within the configured limits, no matter how much is written. The sizes are drawn as a
 * curve.
 */
@Tag("slow")
final class DiskUseTest extends EngineFixture {
    private static final int KEYS = 10;
    private static final int ENTRY_BYTES = 100_000;
    private static final int INTERVAL = 100;
    private static final int KEPT_ENTRIES = 50;
    private static final int KEPT_REVISIONS = 100;
    private static final int ENTRIES = 2_000;
    private static final int ENTRIES_PER_SAMPLE = 20;
    private static final int SEGMENT_BYTES = 1 << 20;

    /** Entries that may be written while a snapshot is taken and history is compacted, which happens once a second. */
    private static final int SLACK_ENTRIES = 200;

    private static final long LOG_MAX =
            (long) (INTERVAL + KEPT_ENTRIES + SLACK_ENTRIES) * ENTRY_BYTES + 2 * SEGMENT_BYTES;

    /** History is compacted in portions, and LMDB does not fill its pages completely. */
    private static final long STORE_MAX = (long) (2 * KEPT_REVISIONS + SLACK_ENTRIES) * ENTRY_BYTES * 3 / 2;

    /** Two snapshots are kept while a third one is written. */
    private static final long SNAPSHOTS_MAX = 3 * STORE_MAX;

    /** The sizes of a node's directories in bytes, after a number of entries. */
    record Sample(int entries, long log, long store, long snapshots) {
        private long total() {
            return log + store + snapshots;
        }
    }

    @Test
    void when_much_more_is_written_than_is_kept_then_disk_use_stays_bounded() throws Exception {
        startThree(
                "snapshot_interval=" + INTERVAL,
                "max_log_entries=" + KEPT_ENTRIES,
                "compaction_threshold=" + KEPT_REVISIONS);
        final TestEngine writer = engines.get(0);
        final String padding = "v".repeat(ENTRY_BYTES);
        final List<Sample> curve = new ArrayList<>();
        for (int written = 1; written <= ENTRIES; written++) {
            writer.put("k" + written % KEYS, written + padding);
            if (written % ENTRIES_PER_SAMPLE == 0) {
                curve.add(check(1, written));
                check(2, written);
                check(3, written);
            }
        }
        final Sample most =
                curve.stream().reduce((a, b) -> a.total() > b.total() ? a : b).orElseThrow();
        final Path drawing = Path.of("target", "disk-use.svg");
        Files.writeString(drawing, DiskUseCurve.draw(curve, ENTRY_BYTES));
        System.out.println("largest size of node 1's directory: " + most + "; the curve is in " + drawing);
        assertTrue(most.total() < (long) ENTRIES * ENTRY_BYTES, "the directory is as large as all writes: " + most);
    }

    private Sample check(int node, int entries) {
        final File directory = temp.resolve("pgdata" + node + ".pgraft").toFile();
        long log = 0;
        long snapshots = bytes(new File(directory, "snapshot"));
        for (File group : list(new File(directory, "raft"))) {
            log += bytes(new File(group, "current"));
            snapshots += bytes(new File(group, "sm"));
        }
        final Sample sample = new Sample(entries, log, bytes(new File(directory, "store")), snapshots);
        final String seen = "node " + node + ": " + sample;
        assertTrue(sample.log() > 0 && sample.store() > 0, seen);
        assertTrue(sample.log() <= LOG_MAX, () -> "the log exceeds " + LOG_MAX + " bytes, " + seen);
        assertTrue(sample.store() <= STORE_MAX, () -> "the store exceeds " + STORE_MAX + " bytes, " + seen);
        assertTrue(
                sample.snapshots() <= SNAPSHOTS_MAX, () -> "the snapshots exceed " + SNAPSHOTS_MAX + " bytes, " + seen);
        return sample;
    }

    /** The total size of all files in a directory. Files that disappear meanwhile are not counted. */
    private static long bytes(File directory) {
        long sum = 0;
        for (File file : list(directory)) {
            sum += file.isDirectory() ? bytes(file) : file.length();
        }
        return sum;
    }

    private static File[] list(File directory) {
        final File[] files = directory.listFiles();
        return files == null ? new File[0] : files;
    }
}
