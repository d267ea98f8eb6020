package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.store.TestStore.Row;

/** Writes that exceed the quota are rejected, with the same result on every member. */
final class QuotaTest {
    private static final String VALUE = "v".repeat(1000);

    /** What a key of two characters with that value counts against the quota. */
    private static final long EACH = Layout.charge(2, 1000);

    @TempDir
    Path directory;

    private TestStore store;
    private TestStore other;

    @BeforeEach
    void create() throws Exception {
        store = TestStore.create(directory.resolve("1"));
        other = TestStore.create(directory.resolve("2"));
    }

    @AfterEach
    void close() {
        store.close();
        other.close();
    }

    @Test
    void when_the_quota_is_reached_then_the_next_put_is_rejected_and_nothing_changes() throws Exception {
        fill(store, 3);
        final long hash = store.hash();
        final StoreStats before = store.store.stats();
        final Failure rejected = store.rejected(Wire.put("k4", VALUE));

        assertEquals(SqlState.STORE_FULL, rejected.sqlState());
        assertFalse(rejected.hint().isEmpty());
        assertEquals(hash, store.hash());
        assertEquals(before.revision(), store.store.stats().revision());
        assertEquals(before.storedBytes(), store.store.stats().storedBytes());
        assertEquals(before.keys(), store.store.stats().keys());
        assertEquals(before.puts(), store.store.stats().puts());
        assertEquals(before.position().index() + 1, store.store.position().index());
    }

    @Test
    void when_two_members_apply_the_same_log_then_both_reject_the_same_puts() throws Exception {
        for (TestStore each : List.of(store, other)) {
            each.call(Wire.quota(5 * EACH));
            for (int i = 0; i < 40; i++) {
                each.apply(each.batch(Wire.put("k" + i % 7, VALUE), Wire.put("x" + i, "y".repeat(i * 13))));
            }
        }

        assertEquals(store.hash(), other.hash());
        assertEquals(store.store.stats(), other.store.stats());
        assertTrue(store.store.stats().puts() < 80, "nothing was rejected");
    }

    @Test
    void when_a_transaction_does_not_fit_then_the_whole_transaction_is_rejected() throws Exception {
        fill(store, 2);
        final long hash = store.hash();

        final Failure rejected = store.rejected(new Wire.Txn()
                .delete("k1", "")
                .put("k8", VALUE)
                .put("k9", VALUE)
                .done());
        assertEquals(SqlState.STORE_FULL, rejected.sqlState());
        assertEquals(hash, store.hash());
    }

    @Test
    void when_history_fills_the_store_then_the_oldest_history_is_dropped() throws Exception {
        fill(store, 3);
        store.call(Wire.quota(4 * EACH));
        store.put("k1", VALUE);
        store.put("k1", VALUE);

        assertEquals(
                List.of(new Row("k1", VALUE, 2, 6, 3)), store.range("k1", "").rows());
        assertEquals(3, store.store.stats().keys());
        assertTrue(store.store.stats().compactedRevision() > 0, "dropped history must be marked as compacted");
        assertTrue(store.store.stats().storedBytes() <= store.store.stats().quota());
    }

    @Test
    void when_the_store_is_full_then_deleting_keys_makes_room() throws Exception {
        fill(store, 3);
        assertEquals(SqlState.STORE_FULL, store.rejected(Wire.put("k4", VALUE)).sqlState());
        assertEquals(2, store.delete("k1", "k3"));

        assertEquals(6, store.put("k4", VALUE));
        assertEquals(List.of("k3", "k4"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_the_quota_is_increased_then_puts_are_accepted_again() throws Exception {
        fill(store, 3);
        store.call(Wire.quota(4 * EACH));

        assertEquals(5, store.put("k4", VALUE));
        assertEquals(4 * EACH, store.store.stats().quota());
    }

    @Test
    void when_a_put_is_rejected_then_history_is_kept() throws Exception {
        store.call(Wire.quota(3 * EACH));
        store.put("k1", VALUE);
        store.put("k1", "changed");
        final List<Row> past = store.all(2);
        assertEquals(
                SqlState.STORE_FULL,
                store.rejected(Wire.put("k2", "x".repeat(100_000))).sqlState());

        assertEquals(0, store.store.stats().compactedRevision(), "the error says that nothing was changed");
        assertEquals(past, store.all(2));
    }

    @Test
    void when_an_application_fills_the_store_then_locks_elections_and_leases_still_work() throws Exception {
        fill(store, 100);
        final long lease = store.call(Wire.grant(10_000)).i64();
        assertEquals(SqlState.STORE_FULL, store.rejected(Wire.put("more", "")).sqlState());

        store.call(Wire.put("service/1", VALUE, lease));
        store.call(Wire.put("/pgraft/lock/job/1", VALUE, lease));
        store.call(Wire.put("/pgraft/election/office/1", VALUE, lease));
        assertTrue(store.store.stats().usedBytes() > store.store.stats().quota());

        store.call(Wire.revoke(lease));
        assertEquals(store.store.stats().quota(), store.store.stats().usedBytes());
    }

    @Test
    void when_keys_with_leases_fill_their_part_of_the_reserve_then_locks_still_work() throws Exception {
        fill(store, 100);
        final long lease = store.call(Wire.grant(10_000)).i64();
        final long reserve = Quota.reserve(store.store.stats().quota());
        for (int i = 0;
                store.store.stats().usedBytes() + EACH <= store.store.stats().quota() + reserve / 2;
                i++) {
            store.call(Wire.put("s" + i, VALUE, lease));
        }
        assertEquals(
                SqlState.STORE_FULL,
                store.rejected(Wire.put("s9", VALUE, lease)).sqlState());
        assertEquals(
                SqlState.STORE_FULL,
                store.rejected(Wire.put("/pgraft/lock/job/1", VALUE)).sqlState(),
                "no lease");
        final ByteBuffer both = new Wire.Txn()
                .put("/pgraft/lock/job/1", "", lease)
                .put("k1", "")
                .done();
        assertEquals(SqlState.STORE_FULL, store.rejected(both).sqlState(), "one of the keys may not use the reserve");

        store.call(Wire.put("/pgraft/lock/job/1", VALUE, lease));
    }

    @Test
    void when_the_reserve_is_in_use_then_history_stays_bounded() throws Exception {
        fill(store, 100);
        final long lease = store.call(Wire.grant(10_000)).i64();
        for (int i = 0; i < 50; i++) {
            store.call(Wire.put("/pgraft/lock/job/1", VALUE, lease));
        }

        assertEquals(101, store.store.stats().keys());
        assertTrue(store.store.stats().storedBytes()
                <= store.store.stats().quota()
                        + Quota.reserve(store.store.stats().quota()));
    }

    @Test
    void when_the_quota_is_invalid_then_it_is_rejected() throws Exception {
        assertEquals(SqlState.BAD_ARGUMENT, store.rejected(Wire.quota(0)).sqlState());
        assertEquals(SqlState.BAD_ARGUMENT, store.rejected(Wire.quota(-1)).sqlState());
        assertEquals(2L << 30, store.store.stats().quota());
    }

    /** Stores a number of keys and sets the quota to exactly their size. */
    private static void fill(TestStore store, int keys) throws Exception {
        long quota = 0;
        for (int i = 1; i <= keys; i++) {
            quota += Layout.charge(("k" + i).length(), VALUE.length());
        }
        store.call(Wire.quota(quota));
        for (int i = 1; i <= keys; i++) {
            store.put("k" + i, VALUE);
        }
        assertEquals(store.store.stats().quota(), store.store.stats().storedBytes());
        assertEquals(store.store.stats().quota(), store.store.stats().usedBytes());
    }
}
