package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.store.TestStore.Row;

/** Compaction drops history up to a revision and keeps the current keys. */
final class CompactionTest extends StoreFixture {
    @Test
    void when_history_is_compacted_then_only_later_revisions_can_be_read() throws Exception {
        for (int i = 0; i < 4; i++) {
            store.put("k", "v" + i);
        }
        assertEquals(4, store.call(Wire.compact(4)).i64());

        assertEquals(4, store.store.stats().compactedRevision());
        for (long revision = 1; revision < 4; revision++) {
            final long compacted = revision;
            final PgraftException rejected = assertThrows(PgraftException.class, () -> store.all(compacted));
            assertEquals(SqlState.REVISION_NOT_KEPT, rejected.failure().sqlState());
            assertTrue(rejected.failure().detail().contains("4"), "the oldest available revision");
            assertThrows(PgraftException.class, () -> store.hash(compacted));
        }
        assertEquals(List.of(new Row("k", "v2", 2, 4, 3)), store.all(4));
        assertEquals(List.of(new Row("k", "v3", 2, 5, 4)), store.all(0));
    }

    @Test
    void when_the_current_revision_is_compacted_then_only_current_keys_are_kept() throws Exception {
        store.put("k", "a");
        store.put("k", "b");
        store.put("gone", "x");
        store.delete("gone", "");
        assertEquals(5, store.call(Wire.compact(0)).i64());

        assertEquals(List.of(new Row("k", "b", 2, 3, 2)), store.all(0));
        assertEquals(List.of(new Row("k", "b", 2, 3, 2)), store.all(5));
        assertEquals(Layout.charge(1, 1), store.store.stats().storedBytes(), "one version of one key");
    }

    @Test
    void when_a_revision_is_compacted_or_does_not_exist_yet_then_it_cannot_be_compacted() throws Exception {
        store.put("k", "a");
        store.put("k", "b");
        store.call(Wire.compact(2));
        final long position = store.store.position().index();

        for (long revision : new long[] {1, 2, 4}) {
            final Failure rejected = store.rejected(Wire.compact(revision));
            assertEquals(SqlState.REVISION_NOT_KEPT, rejected.sqlState(), "revision " + revision);
        }
        assertEquals(SqlState.BAD_ARGUMENT, store.rejected(Wire.compact(-1)).sqlState());
        assertEquals(2, store.store.stats().compactedRevision());
        assertEquals(position + 4, store.store.position().index(), "rejected requests advance the position too");
    }

    @Test
    void when_an_older_key_is_changed_after_compaction_then_its_versions_continue() throws Exception {
        store.put("k", "a");
        store.put("k", "b");
        store.call(Wire.compact(0));
        store.put("k", "c");
        store.delete("k", "");
        store.put("k", "d");

        assertEquals(List.of(new Row("k", "c", 2, 4, 3)), store.all(4));
        assertEquals(List.of(), store.all(5));
        assertEquals(List.of(new Row("k", "d", 6, 6, 1)), store.all(0));
    }

    @Test
    void when_a_version_is_readable_at_the_compacted_revision_then_it_is_kept() throws Exception {
        store.put("a", "1");
        store.put("b", "1");
        store.put("a", "2");
        store.delete("b", "");
        store.call(Wire.compact(3));
        store.put("c", "1");

        assertEquals(List.of(new Row("a", "1", 2, 2, 1), new Row("b", "1", 3, 3, 1)), store.all(3));
        assertEquals(List.of(new Row("a", "2", 2, 4, 2), new Row("b", "1", 3, 3, 1)), store.all(4));
        assertEquals(List.of(new Row("a", "2", 2, 4, 2)), store.all(5));
    }

    @Test
    void when_there_is_more_history_than_one_entry_prunes_then_later_entries_prune_the_rest() throws Exception {
        final int batch = 100;
        final int batches = 220;
        final ByteBuffer[] puts = new ByteBuffer[batch];
        Arrays.fill(puts, Wire.put("k", "v"));
        for (int i = 0; i < batches; i++) {
            store.apply(store.batch(puts));
        }
        store.call(Wire.compact(0));
        assertTrue(store.store.stats().storedBytes() > Layout.charge(1, 1), "one entry pruned all history");

        for (int i = 0; i < 20; i++) {
            store.call(Wire.logAppend(0, "tick"));
        }
        assertEquals(Layout.charge(1, 1), store.store.stats().storedBytes());
        assertEquals(List.of(new Row("k", "v", 2, 1 + batch * batches, batch * batches)), store.all(0));
    }
}
