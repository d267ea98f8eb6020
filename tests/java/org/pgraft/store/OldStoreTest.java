package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;

/** A store whose counters pass the limits of narrower types: int, unsigned int, double, and half of long. */
final class OldStoreTest extends StoreFixture {
    private static final int NODE_ID_MAX = 1_000_000;

    @ParameterizedTest
    @ValueSource(longs = {1L << 31, 1L << 32, 1L << 53, 1L << 62})
    void when_counters_pass_a_power_of_two_then_keys_leases_history_and_repetitions_work(long limit) throws Exception {
        final long old = limit - 3;
        age(old);

        for (long count = old + 1; count <= limit + 2; count++) {
            store.term = count;
            assertEquals(count, store.call(Wire.grant(10_000)).i64(), "the id of the lease");
            final Batch batch = new Batch(NODE_ID_MAX, limit, count, 0, List.of(Wire.put("k", "v" + count, count)));
            final BatchResult first = store.apply(batch);
            assertEquals(first, store.apply(batch), "the result of a repetition");
            assertEquals(count, first.term());
            assertEquals(count, store.store.stats().revision());
        }
        store.call(Wire.compact(limit));
        final long hash = store.hash();
        final LogPosition position = store.store.position();
        reopen();

        assertEquals(hash, store.hash());
        assertEquals(position, store.store.position());
        assertEquals(List.of(new TestStore.Row("k", "v" + limit, old + 1, limit, 3)), store.all(limit));
        store.call(Wire.revoke(limit + 2));
        assertEquals(List.of(), store.all(0));
    }

    private void age(long count) throws Exception {
        store.close();
        TestStore.alter(directory, (tables, txn) -> {
            final Counters counters = new Counters();
            counters.load(txn, tables.meta());
            List.of(
                            Counter.REVISION,
                            Counter.COMPACTED,
                            Counter.PRUNED,
                            Counter.APPLIED_INDEX,
                            Counter.APPLIED_TERM,
                            Counter.PUTS,
                            Counter.DELETES,
                            Counter.LAST_LEASE)
                    .forEach(counter -> counters.set(counter, count));
            counters.save(txn, tables.meta());
        });
        reopen();
    }
}
