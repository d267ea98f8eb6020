package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.lmdbjava.Cursor;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.version.Version;
import org.pgraft.store.files.SnapshotWriter;

/** Copies of a store: consistency check, and preparation for a new cluster. */
final class DetachedStoreTest {
    @TempDir
    Path temporary;

    private TestStore store;
    private Path copy;
    private Batch batch;

    @BeforeEach
    void fill() throws Exception {
        store = TestStore.create(temporary.resolve("store"));
        copy = temporary.resolve("copy");
        store.apply(store.batch(new Request.SetQuota(1L << 40).encode()));
        store.apply(store.batch(new Request.Acquire(1, 1, 800).encode()));
        store.apply(store.batch(new Request.NodeStart(
                        1, new java.util.UUID(1, 2), TestStore.RUN, 0, "host", 7001, "n1", Version.CURRENT)
                .encode()));
        store.put("a", "1");
        store.put("a", "2");
        store.put("b", "1");
        store.delete("b", "");
        batch = store.batch(Wire.put("c", "1"));
        store.apply(batch);
        SnapshotWriter.write(store.store, copy);
    }

    @AfterEach
    void close() {
        store.close();
    }

    private void alter(BiConsumer<Tables, Txn<ByteBuffer>> change) {
        TestStore.alter(copy, change);
    }

    @Test
    void when_the_copy_is_consistent_then_its_content_is_returned() throws Exception {
        assertEquals(
                new DetachedStore.Content(
                        store.store.position(), store.store.stats().revision(), 2),
                DetachedStore.check(copy));
    }

    @Test
    void when_a_version_in_history_is_missing_then_the_check_fails() {
        alter((tables, txn) -> {
            try (Cursor<ByteBuffer> records = tables.revisions().openCursor(txn)) {
                records.first();
                records.delete();
            }
        });

        assertThrows(StoreFailedException.class, () -> DetachedStore.check(copy));
    }

    @Test
    void when_a_key_is_missing_then_the_check_fails() {
        alter((tables, txn) -> tables.keys().delete(txn, Tables.direct(new byte[] {'a'})));

        final StoreFailedException found = assertThrows(StoreFailedException.class, () -> DetachedStore.check(copy));
        assertTrue(found.getMessage().contains("2 keys"), found.getMessage());
    }

    @Test
    void when_a_new_cluster_is_prepared_then_keys_are_kept_and_revisions_are_skipped_and_compacted() throws Exception {
        final List<TestStore.Row> rows = store.all(0);
        final long hash = store.hash();
        final long revision = store.store.stats().revision();
        final LogPosition position = store.store.position();
        DetachedStore.prepareNewCluster(copy);

        try (TestStore created = new TestStore(DetachedStore.open(copy))) {
            assertEquals(rows, created.all(0));
            assertEquals(hash, created.hash());
            assertEquals(position, created.store.position());
            assertEquals(
                    revision + DetachedStore.REVISIONS_SKIPPED,
                    created.store.stats().revision());
            assertEquals(
                    "PGR02",
                    assertThrows(PgraftException.class, () -> created.all(revision))
                            .failure()
                            .sqlState());
            assertEquals(
                    "PGR02",
                    assertThrows(PgraftException.class, () -> created.all(revision + 1))
                            .failure()
                            .sqlState());
            assertEquals(revision + DetachedStore.REVISIONS_SKIPPED + 1, created.put("a", "3"));
        }
    }

    @Test
    void when_a_new_cluster_is_prepared_then_the_data_of_the_old_cluster_is_deleted() throws Exception {
        DetachedStore.prepareNewCluster(copy);

        try (TestStore created = new TestStore(DetachedStore.open(copy))) {
            assertEquals(List.of(), created.store.members());
            assertEquals(Optional.empty(), created.store.lease());
            assertEquals(Counter.QUOTA.initial(), created.store.stats().quota());
            final long before = created.store.stats().revision();
            created.apply(batch);
            assertEquals(
                    before + 1, created.store.stats().revision(), "results of the old cluster's batches are deleted");
        }
    }
}
