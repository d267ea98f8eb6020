package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.store.files.SnapshotWriter;
import org.pgraft.store.files.StoreDirectory;

/** Snapshots that one member writes and another member installs. */
final class SnapshotTest {
    @TempDir
    Path temporary;

    private TestStore store;
    private StoreDirectory receiver;
    private TestStore installed;

    @BeforeEach
    void create() throws Exception {
        store = TestStore.create(temporary.resolve("sender"));
        receiver = new StoreDirectory(Files.createDirectory(temporary.resolve("receiver")), TestStore.LIMITS);
    }

    @AfterEach
    void close() {
        store.close();
        if (installed != null) {
            installed.close();
        }
    }

    @Test
    void when_a_snapshot_is_installed_then_the_new_generation_is_the_same_store() throws Exception {
        final Store before = receiver.open(Optional.empty());
        before.close();
        final Batch batch = store.batch(Wire.put("k", "a"));
        final BatchResult first = store.apply(batch);
        store.put("k", "b");
        store.delete("k", "");
        store.put("k", "c");
        final SnapshotWriter.Copy copy = SnapshotWriter.write(store.store, temporary.resolve("copy"));
        installed = new TestStore(receiver.install(copy.file()));

        assertEquals(2, installed.store.generation());
        assertEquals(store.store.position(), copy.position());
        assertEquals(store.store.stats(), installed.store.stats());
        assertEquals(store.hash(), installed.hash());
        assertEquals(store.hash(3), installed.hash(3), "with its history");
        assertEquals(first, installed.apply(batch), "with the results of batches");
        assertFalse(Files.exists(temporary.resolve("receiver").resolve("1")), "the previous generation is deleted");
    }

    @Test
    void when_the_store_changes_then_the_snapshot_does_not() throws Exception {
        store.put("k", "a");
        final long hash = store.hash();
        final SnapshotWriter.Copy copy = SnapshotWriter.write(store.store, temporary.resolve("copy"));
        store.put("k", "b");
        installed = new TestStore(receiver.open(Optional.of(copy.file())));

        assertEquals(hash, installed.hash());
        assertEquals(new LogPosition(1, 0), installed.store.position());
        installed.put("k", "b");
        assertEquals(store.hash(), installed.hash(), "the log brings it up to date");
    }

    /** A recovery applies the whole log to such a copy, after a power failure before the first snapshot. */
    @Test
    void when_a_store_has_applied_nothing_then_it_can_be_copied() throws Exception {
        try (Store empty = receiver.open(Optional.empty())) {
            assertEquals(
                    empty.position(),
                    SnapshotWriter.write(empty, temporary.resolve("copy")).position());
        }
    }

    @Test
    void when_a_snapshot_fails_then_its_files_are_deleted() throws Exception {
        store.put("k", "a");
        final Path scratch = temporary.resolve("copy");
        store.corrupt();

        assertThrows(StoreFailedException.class, () -> SnapshotWriter.write(store.store, scratch));
        try (Stream<Path> left = Files.list(scratch)) {
            assertEquals(List.of(), left.toList());
        }
    }

    @Test
    void when_a_snapshot_cannot_be_installed_then_its_files_are_deleted() throws Exception {
        store.put("k", "a");
        final SnapshotWriter.Copy copy = SnapshotWriter.write(store.store, temporary.resolve("copy"));
        Files.writeString(copy.file().resolveSibling(copy.file().getFileName() + ".md5"), "another");

        assertThrows(StoreFailedException.class, () -> receiver.install(copy.file()));
        assertFalse(Files.exists(temporary.resolve("receiver").resolve("incoming")));
    }

    @Test
    void when_the_scratch_directory_is_not_empty_then_it_is_emptied_first() throws Exception {
        store.put("k", "a");
        final Path scratch = temporary.resolve("copy");
        Files.createDirectories(scratch.resolve("left"));
        Files.writeString(scratch.resolve(Tables.DATA_FILE), "interrupted");
        final SnapshotWriter.Copy copy = SnapshotWriter.write(store.store, scratch);

        assertEquals(new LogPosition(1, 0), SnapshotWriter.position(copy.file()));
        assertFalse(Files.exists(scratch.resolve("left")));
    }

    @Test
    void when_the_checksum_matches_then_the_snapshot_is_installed() throws Exception {
        final Path file = snapshot();
        writeChecksum(file, Files.readAllBytes(file));
        installed = new TestStore(receiver.install(file));

        assertEquals(List.of("k"), installed.range("", Wire.ALL).keys());
    }

    @Test
    void when_the_checksum_does_not_match_then_the_snapshot_is_rejected() throws Exception {
        final Path file = snapshot();
        writeChecksum(file, new byte[] {1});

        final StoreFailedException rejected = assertThrows(StoreFailedException.class, () -> receiver.install(file));
        assertTrue(rejected.getMessage().contains(file.toString()), rejected.getMessage());
        assertFalse(Files.exists(temporary.resolve("receiver").resolve("1")));
        Files.delete(checksumOf(file));
        installed = new TestStore(receiver.open(Optional.empty()));
        assertEquals(LogPosition.NONE, installed.store.position(), "files of the rejected snapshot are not used");
    }

    @Test
    void when_the_file_is_not_a_store_then_the_snapshot_is_rejected() throws Exception {
        final Path file = Files.writeString(temporary.resolve("snapshot"), "x".repeat(100_000));

        assertThrows(StoreFailedException.class, () -> SnapshotWriter.position(file));
        assertThrows(StoreFailedException.class, () -> receiver.install(file));
    }

    @Test
    void when_the_store_is_closed_then_no_snapshot_is_taken() {
        store.close();

        assertThrows(StoreClosedException.class, () -> SnapshotWriter.write(store.store, temporary.resolve("copy")));
    }

    private Path snapshot() throws Exception {
        store.put("k", "a");
        return SnapshotWriter.write(store.store, temporary.resolve("copy")).file();
    }

    private static Path checksumOf(Path file) {
        return file.resolveSibling(file.getFileName() + ".md5");
    }

    private static void writeChecksum(Path file, byte[] content) throws Exception {
        final String md5 =
                HexFormat.of().formatHex(MessageDigest.getInstance("MD5").digest(content));
        Files.writeString(checksumOf(file), md5 + " *" + file.getFileName() + "\n");
    }
}
