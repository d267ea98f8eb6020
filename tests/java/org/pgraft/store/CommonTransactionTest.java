package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.runtime.StoreFailedException;

/** Several log entries in one transaction of the store. */
final class CommonTransactionTest extends StoreFixture {
    private static final int ENTRIES = 400;
    private static final int TOGETHER_MAX = 12;

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void when_entries_share_transactions_then_results_and_state_are_the_same(long seed) throws Exception {
        final Random random = new Random(seed);
        final List<Store.Entry> log = new ArrayList<>();
        for (int index = 0; index < ENTRIES; index++) {
            log.add(new Store.Entry(
                    1, index, store.batch(request(random), request(random)).encode()));
        }
        try (TestStore single = TestStore.create(temp.resolve("single"))) {
            int applied = 0;
            while (applied < ENTRIES) {
                final int end = Math.min(ENTRIES, applied + 1 + random.nextInt(TOGETHER_MAX));
                final List<BatchResult> expected = new ArrayList<>();
                for (Store.Entry entry : log.subList(applied, end)) {
                    expected.add(single.store
                            .apply(entry.term(), entry.index(), entry.batch())
                            .orElseThrow());
                }
                assertEquals(
                        expected,
                        store.store.apply(log.subList(applied, end).iterator()),
                        "entries " + applied + " to " + end);
                assertEquals(single.store.stats(), store.store.stats());
                applied = end;
            }
            assertEquals(single.hash(), store.hash());
            reopen();
            assertEquals(single.store.stats(), store.store.stats());
            for (long revision = store.store.stats().compactedRevision();
                    revision <= store.store.stats().revision();
                    revision++) {
                assertEquals(single.all(revision), store.all(revision), "revision " + revision);
            }
        }
    }

    private static ByteBuffer request(Random random) {
        final String key = "k" + random.nextInt(20);
        return switch (random.nextInt(10)) {
            case 0 -> Wire.delete(key, "");
            case 1 -> Wire.compact(1 + random.nextInt(ENTRIES));
            case 2 -> Wire.grant(60_000);
            case 3 -> Wire.revoke(1 + random.nextInt(20));
            case 4 -> Wire.put(key, "v", 1 + random.nextInt(20));
            case 5 ->
                new Wire.Txn()
                        .whenValue(Wire.EQUAL, key, "v")
                        .delete(key, "")
                        .otherwise()
                        .put(key, "v")
                        .range("", Wire.ALL)
                        .done();
            default -> Wire.put(key, "v" + random.nextInt());
        };
    }

    @Test
    void when_one_entry_fails_then_none_of_the_transaction_is_applied() throws Exception {
        store.put("before", "x");
        final List<Store.Entry> entries = List.of(
                new Store.Entry(1, 1, store.batch(Wire.put("a", "x")).encode()),
                new Store.Entry(1, 3, store.batch(Wire.put("b", "x")).encode()));

        assertThrows(StoreFailedException.class, () -> store.store.apply(entries.iterator()));
        assertEquals(new LogPosition(1, 0), store.store.position());
        assertEquals(List.of("before"), store.range("", Wire.ALL).keys());

        reopen();
        assertEquals(new LogPosition(1, 0), store.store.position());
        assertEquals(List.of("before"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_the_first_entry_was_applied_before_then_nothing_is_applied() throws Exception {
        store.put("before", "x");
        final List<Store.Entry> entries = List.of(
                new Store.Entry(1, 0, store.batch(Wire.put("a", "x")).encode()),
                new Store.Entry(1, 1, store.batch(Wire.put("b", "x")).encode()));

        assertEquals(List.of(), store.store.apply(entries.iterator()));
        assertEquals(List.of("before"), store.range("", Wire.ALL).keys());
    }
}
