package org.pgraft.store.files;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.store.LogPosition;
import org.pgraft.store.StoreStats;
import org.pgraft.store.Tables;
import org.pgraft.store.TestStore;
import org.pgraft.store.Wire;
import org.pgraft.store.files.StoreMark.Condition;

/** Which stores are used again after a restart, and which are rebuilt. */
final class StoreDirectoryTest {
    @TempDir
    Path temporary;

    private Path root;
    private StoreDirectory directory;
    private TestStore store;

    @BeforeEach
    void createRoot() throws IOException {
        root = Files.createDirectory(temporary.resolve("store"));
    }

    @AfterEach
    void close() {
        if (store != null) {
            store.close();
        }
    }

    @Test
    void when_the_directory_is_empty_then_an_empty_store_is_created() throws Exception {
        open();

        assertEquals(1, store.store.generation());
        assertEquals(LogPosition.NONE, store.store.position());
        assertEquals(Condition.OPEN, mark().condition());
    }

    @Test
    void when_the_store_was_closed_cleanly_then_it_is_used_again() throws Exception {
        open();
        store.put("k", "v");
        store.call(Wire.quota(1 << 20));
        final long hash = store.hash();
        final StoreStats stats = store.store.stats();
        store.close();
        assertEquals(Condition.CLEAN, mark().condition());
        open();

        assertEquals(1, store.store.generation());
        assertEquals(stats, store.store.stats());
        assertEquals(hash, store.hash());
        assertEquals(3, store.put("k", "w"), "revisions continue");
    }

    @Test
    void when_a_reader_finds_corruption_while_the_store_is_closed_then_the_mark_stays_failed() throws Exception {
        open();
        store.put("k", "v");
        store.corrupt();
        assertEquals(
                SqlState.CORRUPTION,
                assertThrows(PgraftException.class, () -> store.store.hash(0))
                        .failure()
                        .sqlState());
        assertEquals(Condition.FAILED, mark().condition());
        directory.ended(1, true);

        assertEquals(Condition.FAILED, mark().condition());
    }

    @Test
    void when_the_system_was_restarted_after_a_clean_close_then_the_store_is_used_again() throws Exception {
        open();
        store.put("k", "v");
        store.close();
        new StoreMark(
                        1,
                        Condition.CLEAN,
                        new BootAndMount("another boot", "another mount"),
                        mark().bytes(),
                        mark().checksum())
                .write(root);
        open();

        assertEquals(List.of("k"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_only_the_process_crashed_then_the_store_is_used_again() throws Exception {
        open();
        store.put("k", "v");
        store.close();
        writeMark(Condition.OPEN, BootAndMount.of(root));
        open();

        assertEquals(1, store.store.generation());
        assertEquals(List.of("k"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_the_system_crashed_then_the_store_is_rebuilt_from_the_snapshot() throws Exception {
        final Path snapshot = storeWithSnapshot();
        writeMark(
                Condition.OPEN,
                new BootAndMount("another boot", BootAndMount.of(root).mount()));
        open(snapshot);

        assertEquals(2, store.store.generation());
        assertEquals(List.of("before"), store.range("", Wire.ALL).keys(), "the rest comes from the log");
        assertEquals(new LogPosition(1, 0), store.store.position());
        assertEquals(Condition.OPEN, mark().condition());
        assertEquals(2, mark().generation());
        assertFalse(Files.exists(root.resolve("1")), "the old generation is deleted");
    }

    @Test
    void when_another_file_system_is_mounted_then_the_store_is_rebuilt() throws Exception {
        final Path snapshot = storeWithSnapshot();
        writeMark(Condition.OPEN, new BootAndMount(BootAndMount.of(root).boot(), "another mount"));
        open(snapshot);

        assertEquals(new LogPosition(1, 0), store.store.position());
    }

    @Test
    void when_kernel_and_mount_are_unknown_then_an_unclean_store_is_rebuilt() throws Exception {
        final Path snapshot = storeWithSnapshot();
        writeMark(Condition.OPEN, new BootAndMount("", ""));
        open(snapshot);

        assertEquals(2, store.store.generation());
    }

    @Test
    void when_there_is_no_snapshot_then_the_store_is_rebuilt_from_the_log_alone() throws Exception {
        open();
        store.put("k", "v");
        store.close();
        writeMark(
                Condition.OPEN,
                new BootAndMount("another boot", BootAndMount.of(root).mount()));
        open();

        assertEquals(LogPosition.NONE, store.store.position());
        assertEquals(2, store.store.generation());
    }

    @Test
    void when_the_store_failed_then_it_is_marked_and_not_used_again() throws Exception {
        final Path snapshot = storeWithSnapshot();
        open(snapshot);
        assertEquals(1, store.store.generation(), "closed cleanly, so it is used again");
        assertThrows(StoreFailedException.class, () -> store.store.advance(1, 99));
        assertEquals(Condition.FAILED, mark().condition());
        store.close();
        assertEquals(Condition.FAILED, mark().condition(), "close does not clear the failure");
        open(snapshot);

        assertEquals(2, store.store.generation());
        assertEquals(new LogPosition(1, 0), store.store.position());
    }

    @Test
    void when_the_mark_is_missing_or_invalid_then_the_store_is_rebuilt_as_a_new_generation() throws Exception {
        final Path snapshot = storeWithSnapshot();
        Files.delete(root.resolve("mark"));
        open(snapshot);
        assertEquals(2, store.store.generation());
        store.close();
        Files.writeString(root.resolve("mark"), "condition=what\n");
        open(snapshot);

        assertEquals(3, store.store.generation());
        assertEquals(new LogPosition(1, 0), store.store.position());
    }

    @Test
    void when_the_data_file_is_missing_then_the_store_is_rebuilt() throws Exception {
        final Path snapshot = storeWithSnapshot();
        Files.delete(root.resolve("1").resolve(Tables.DATA_FILE));
        open(snapshot);

        assertEquals(2, store.store.generation());
        assertEquals(List.of("before"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_a_cleanly_closed_store_is_truncated_then_open_fails_and_the_file_is_kept() throws Exception {
        final Path snapshot = storeWithSnapshot();
        final Path data = root.resolve("1").resolve(Tables.DATA_FILE);
        final byte[] cut = Arrays.copyOf(Files.readAllBytes(data), (int) Files.size(data) - 4096);
        Files.write(data, cut);

        final StoreFailedException failed = assertThrows(StoreFailedException.class, () -> open(snapshot));
        assertTrue(failed.getMessage().contains(root.resolve("1").toString()), failed.getMessage());
        assertEquals(cut.length, Files.size(data));
        assertEquals(Condition.CLEAN, mark().condition());
    }

    @Test
    void when_a_bit_of_a_cleanly_closed_store_is_flipped_then_open_fails() throws Exception {
        final Path snapshot = storeWithSnapshot();
        final Path data = root.resolve("1").resolve(Tables.DATA_FILE);
        final byte[] flipped = Files.readAllBytes(data);
        flipped[flipped.length / 2] ^= 4;
        Files.write(data, flipped);

        final StoreFailedException failed = assertThrows(StoreFailedException.class, () -> open(snapshot));
        assertTrue(failed.getMessage().contains(data.toString()), failed.getMessage());
    }

    @Test
    void when_pages_are_missing_after_a_crash_then_open_fails_before_they_are_read() throws Exception {
        final Path snapshot = storeWithSnapshot();
        final Path data = root.resolve("1").resolve(Tables.DATA_FILE);
        Files.write(data, Arrays.copyOf(Files.readAllBytes(data), 8192));
        writeMark(Condition.OPEN, BootAndMount.of(root));

        assertThrows(StoreFailedException.class, () -> open(snapshot));
    }

    @Test
    void when_corruption_was_reported_then_the_store_is_rebuilt_and_the_report_is_deleted() throws Exception {
        final Path snapshot = storeWithSnapshot();
        writeMark(Condition.OPEN, BootAndMount.of(root));
        Files.createFile(root.resolve("suspect"));
        open(snapshot);

        assertEquals(2, store.store.generation());
        assertEquals(List.of("before"), store.range("", Wire.ALL).keys());
        assertFalse(Files.exists(root.resolve("suspect")));
    }

    @Test
    void when_the_snapshot_is_newer_than_the_store_then_it_replaces_the_store() throws Exception {
        open();
        store.put("k", "old");
        store.close();
        final Path ahead = temporary.resolve("ahead");
        try (TestStore other = TestStore.create(temporary.resolve("other"))) {
            other.put("k", "old");
            other.put("k", "new");
            SnapshotWriter.write(other.store, ahead);
        }
        open(ahead.resolve(Tables.DATA_FILE));

        assertEquals(2, store.store.generation());
        assertEquals("new", store.range("k", "").rows().get(0).value());
    }

    @Test
    void when_the_store_is_newer_than_the_snapshot_then_it_is_used_again() throws Exception {
        final Path snapshot = storeWithSnapshot();
        open(snapshot);

        assertEquals(1, store.store.generation());
        assertEquals(List.of("after", "before"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_an_operation_was_interrupted_then_its_files_are_deleted() throws Exception {
        Files.createDirectories(root.resolve("incoming"));
        Files.writeString(root.resolve("incoming").resolve(Tables.DATA_FILE), "half");
        Files.createDirectories(root.resolve("7"));
        Files.writeString(root.resolve("7").resolve(Tables.DATA_FILE), "left over");
        open();

        assertEquals(8, store.store.generation(), "a generation number is not reused");
        try (Stream<Path> left = Files.list(root)) {
            assertEquals(
                    List.of("8", "mark"),
                    left.map(path -> path.getFileName().toString()).sorted().toList());
        }
    }

    private Path storeWithSnapshot() throws Exception {
        open();
        store.put("before", "v");
        final Path snapshot =
                SnapshotWriter.write(store.store, temporary.resolve("snapshot")).file();
        store.put("after", "v");
        store.close();
        return snapshot;
    }

    private void open(Path... snapshot) throws StoreFailedException {
        final Optional<Path> newest = Stream.of(snapshot).findFirst();
        directory = new StoreDirectory(root, TestStore.LIMITS);
        store = new TestStore(directory.open(newest));
    }

    private StoreMark mark() throws IOException {
        return StoreMark.read(root).orElseThrow();
    }

    private void writeMark(Condition condition, BootAndMount machine) throws IOException {
        new StoreMark(mark().generation(), condition, machine, 0, StoreMark.NO_CHECKSUM).write(root);
    }
}
