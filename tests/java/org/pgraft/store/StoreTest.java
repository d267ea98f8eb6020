package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.store.TestStore.Page;
import org.pgraft.store.TestStore.Row;

/** Keys, values, revisions and versions, with etcd's data model. */
final class StoreTest extends StoreFixture {
    private static final int KEYS_ONLY = 1;
    private static final int COUNT_ONLY = 2;

    @Test
    void when_the_store_is_empty_then_the_revision_is_one() throws Exception {
        assertEquals(1, store.store.stats().revision());
        assertEquals(LogPosition.NONE, store.store.position());
        assertEquals(new Page(1, 0, false, List.of()), store.range("k", ""));
    }

    @Test
    void when_a_key_is_stored_then_it_has_the_next_revision_and_version_one() throws Exception {
        assertEquals(2, store.put("k", "v"));

        assertEquals(new Page(2, 1, false, List.of(new Row("k", "v", 2, 2, 1))), store.range("k", ""));
    }

    @Test
    void when_a_key_is_stored_again_then_it_keeps_its_create_revision_and_counts_versions() throws Exception {
        store.put("k", "a");
        store.put("other", "x");
        assertEquals(4, store.put("k", "b"));

        assertEquals(List.of(new Row("k", "b", 2, 4, 2)), store.range("k", "").rows());
    }

    @Test
    void when_the_same_value_is_stored_again_then_the_revision_increases() throws Exception {
        store.put("k", "v");
        store.put("k", "v");

        assertEquals(List.of(new Row("k", "v", 2, 3, 2)), store.range("k", "").rows());
    }

    @Test
    void when_a_key_is_deleted_and_stored_again_then_its_versions_restart() throws Exception {
        store.put("k", "a");
        store.put("k", "b");
        assertEquals(1, store.delete("k", ""));
        assertEquals(List.of(), store.range("k", "").rows());
        assertEquals(4, store.store.stats().revision());
        store.put("k", "c");

        assertEquals(List.of(new Row("k", "c", 5, 5, 1)), store.range("k", "").rows());
    }

    @Test
    void when_nothing_is_deleted_then_the_revision_is_unchanged() throws Exception {
        store.put("k", "v");
        final WireReader response = store.call(Wire.delete("absent", ""));

        assertEquals(2, response.i64());
        assertEquals(0, response.i64());
        assertEquals(2, store.store.stats().revision());
    }

    @Test
    void when_a_range_is_deleted_then_all_deletions_have_one_revision() throws Exception {
        fill("a", "b", "c", "d");
        assertEquals(2, store.delete("b", "d"));

        assertEquals(6, store.store.stats().revision());
        assertEquals(List.of("a", "d"), store.range("", Wire.ALL).keys());
        assertEquals(
                List.of("a", "b", "c", "d"), store.range("", Wire.ALL, 0, 5, 0).keys());
    }

    @Test
    void when_a_range_is_read_then_its_end_is_exclusive() throws Exception {
        fill("a", "ab", "b", "c");

        assertEquals(List.of("a", "ab"), store.range("a", "b").keys());
        assertEquals(List.of("b", "c"), store.range("b", Wire.ALL).keys());
        assertEquals(List.of(), store.range("c", "a").keys());
        assertEquals(List.of("ab"), store.range("aa", "ac").keys(), "the bounds need not exist");
    }

    @Test
    void when_keys_are_not_ascii_then_they_are_in_byte_order() throws Exception {
        fill("é", "z", "~", "😀", "￿");

        assertEquals(
                List.of("z", "~", "é", "￿", "😀"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_there_is_a_limit_then_the_count_covers_the_whole_range() throws Exception {
        fill("a", "b", "c");

        final Page page = store.range("", Wire.ALL, 2, 0, 0);
        assertEquals(List.of("a", "b"), page.keys());
        assertEquals(3, page.count());
        assertTrue(page.more());
        assertFalse(store.range("", Wire.ALL, 3, 0, 0).more());
    }

    @Test
    void when_only_keys_are_requested_then_values_are_empty() throws Exception {
        store.put("k", "v");

        assertEquals(
                List.of(new Row("k", "", 2, 2, 1)),
                store.range("k", "", 0, 0, KEYS_ONLY).rows());
    }

    @Test
    void when_only_the_count_is_requested_then_there_are_no_keys() throws Exception {
        fill("a", "b");

        assertEquals(new Page(3, 2, false, List.of()), store.range("", Wire.ALL, 0, 0, COUNT_ONLY));
    }

    @Test
    void when_an_earlier_revision_is_read_then_its_state_is_returned() throws Exception {
        store.put("a", "1");
        store.put("b", "1");
        store.put("a", "2");
        store.delete("b", "");

        assertEquals(List.of(), store.all(1));
        assertEquals(List.of(new Row("a", "1", 2, 2, 1)), store.all(2));
        assertEquals(List.of(new Row("a", "1", 2, 2, 1), new Row("b", "1", 3, 3, 1)), store.all(3));
        assertEquals(List.of(new Row("a", "2", 2, 4, 2), new Row("b", "1", 3, 3, 1)), store.all(4));
        assertEquals(List.of(new Row("a", "2", 2, 4, 2)), store.all(5));
        assertEquals(5, store.range("a", "", 0, 2, 0).revision(), "the store's revision, not the requested one");
    }

    @Test
    void when_a_revision_does_not_exist_yet_then_the_read_is_rejected() throws Exception {
        store.put("a", "1");
        final PgraftException rejected = assertThrows(PgraftException.class, () -> store.all(3));

        assertEquals(SqlState.REVISION_NOT_KEPT, rejected.failure().sqlState());
    }

    @Test
    void when_keys_change_then_the_statistics_are_updated() throws Exception {
        store.put("key", "value");
        store.put("k", "v");
        store.put("key", "v");
        store.delete("k", "");

        assertEquals(1, store.store.stats().keys());
        assertEquals(4, store.store.stats().keyBytes());
        assertEquals(3, store.store.stats().puts());
        assertEquals(1, store.store.stats().deletes());
    }

    @Test
    void when_the_store_is_reset_then_keys_and_history_are_deleted() throws Exception {
        fill("a", "b");
        final WireReader response = store.call(Wire.reset());

        assertEquals(2, response.i64());
        assertEquals(4, response.i64());
        assertEquals(List.of(), store.all(0));
        assertEquals(0, store.store.stats().storedBytes());
        assertThrows(PgraftException.class, () -> store.all(3));
        assertEquals(5, store.put("a", "x"), "revisions never decrease");
        assertEquals(List.of(new Row("a", "x", 5, 5, 1)), store.all(0));
    }

    @Test
    void when_key_and_value_have_the_maximum_length_then_they_are_read_completely() throws Exception {
        final String longest = "x".repeat(1 << 20);
        final String key = "k".repeat(480);
        store.put(key, longest);

        assertEquals(
                List.of(new Row(key, longest, 2, 2, 1)), store.range(key, "").rows());
    }

    @Test
    void when_the_result_is_too_long_then_the_read_is_rejected() throws Exception {
        store.put("a", "x".repeat(1 << 20));
        store.put("b", "x".repeat(1 << 20));
        final PgraftException rejected = assertThrows(PgraftException.class, () -> store.all(0));

        assertEquals(SqlState.LIMIT_EXCEEDED, rejected.failure().sqlState());
        assertEquals(2, store.range("", Wire.ALL, 0, 0, KEYS_ONLY).count());
        assertEquals(1, store.range("", Wire.ALL, 1, 0, 0).rows().size());
    }

    private void fill(String... keys) throws Exception {
        for (String key : keys) {
            store.put(key, "v");
        }
    }
}
