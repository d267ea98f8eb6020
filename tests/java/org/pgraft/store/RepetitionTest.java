package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.StoreFailedException;

/** Repeated batches, repeated entries, and logs that do not continue the store. */
final class RepetitionTest extends StoreFixture {
    /** Different from the node of {@link TestStore}. */
    private static final int NODE = 5;

    @Test
    void when_a_batch_is_proposed_again_then_it_returns_its_first_result_and_changes_nothing() throws Exception {
        final Batch batch = batch(10, 1, Wire.put("k", "a"), Wire.delete("x", ""), Wire.compact(99));
        final BatchResult first = store.apply(batch);
        store.put("k", "b");
        final long hash = store.hash();
        store.term = 2;
        final BatchResult second = store.apply(batch);

        assertEquals(first, second, "index, term and every response");
        assertEquals(0, second.index());
        assertEquals(1, second.term());
        assertEquals(
                SqlState.REVISION_NOT_KEPT,
                Responses.failure(second.responses().get(2)).sqlState());
        assertEquals(hash, store.hash());
        assertEquals(3, store.store.stats().revision());
        assertEquals(new LogPosition(2, 2), store.store.position(), "the entry itself is applied");
    }

    @Test
    void when_the_store_is_reopened_then_the_first_result_is_still_stored() throws Exception {
        final Batch batch = batch(10, 1, Wire.put("k", "a"));
        final BatchResult first = store.apply(batch);
        reopen();

        assertEquals(first, store.apply(batch));
        assertEquals(2, store.store.stats().revision());
    }

    @Test
    void when_node_run_or_number_differs_then_the_batch_is_applied() throws Exception {
        store.apply(batch(10, 1, Wire.put("k", "a")));
        store.apply(batch(10, 2, Wire.put("k", "a")));
        store.apply(new Batch(NODE + 1, 10, 1, 0, List.of(Wire.put("k", "a"))));
        store.apply(batch(11, 1, Wire.put("k", "a")));

        assertEquals(5, store.store.stats().revision());
    }

    @Test
    void when_batches_of_a_run_are_out_of_order_then_each_is_applied_once() throws Exception {
        for (long seq : new long[] {3, 1, 2, 1, 3, 2}) {
            store.apply(batch(10, seq, Wire.put("k", "v" + seq)));
        }

        assertEquals(4, store.store.stats().revision());
        assertEquals("v2", store.range("k", "").rows().get(0).value());
    }

    @Test
    void when_the_result_is_no_longer_stored_then_the_outcome_is_unknown_and_nothing_changes() throws Exception {
        for (int seq = 1; seq <= Dedupe.RESULTS_MAX + 1; seq++) {
            store.apply(batch(10, seq, Wire.put("k", "v" + seq)));
        }
        final long hash = store.hash();
        final BatchResult tooOld = store.apply(batch(10, 1, Wire.put("k", "v1"), Wire.put("k2", "v1")));

        assertEquals(2, tooOld.responses().size(), "each request has a response");
        assertEquals(
                SqlState.OUTCOME_UNKNOWN,
                Responses.failure(tooOld.responses().get(0)).sqlState());
        assertEquals(
                SqlState.OUTCOME_UNKNOWN,
                Responses.failure(tooOld.responses().get(1)).sqlState());
        assertEquals(hash, store.hash());
        final BatchResult oldestStored = store.apply(batch(10, 2, Wire.put("k", "v2")));
        assertEquals(1, oldestStored.index());
        assertEquals(hash, store.hash());
    }

    @Test
    void when_a_batch_is_of_an_earlier_run_then_the_outcome_is_unknown() throws Exception {
        store.apply(batch(10, 1, Wire.put("k", "old")));
        store.apply(batch(11, 1, Wire.put("k", "new")));
        final BatchResult late = store.apply(batch(10, 1, Wire.put("k", "old")));

        assertEquals(
                SqlState.OUTCOME_UNKNOWN,
                Responses.failure(late.responses().get(0)).sqlState());
        assertEquals("new", store.range("k", "").rows().get(0).value());
    }

    @Test
    void when_an_entry_is_applied_twice_then_the_second_one_is_skipped() throws Exception {
        final ByteBuffer entry = batch(10, 1, Wire.put("k", "a")).encode();
        assertTrue(store.store.apply(1, 0, entry).isPresent());
        final ByteBuffer other = batch(10, 2, Wire.put("k", "b")).encode();

        assertEquals(Optional.empty(), store.store.apply(1, 0, other));
        assertEquals("a", store.range("k", "").rows().get(0).value());
        assertEquals(new LogPosition(1, 0), store.store.position());
    }

    @Test
    void when_an_entry_changes_nothing_then_the_position_advances() throws Exception {
        store.store.advance(1, 0);
        store.store.advance(1, 0);
        store.store.advance(2, 1);

        assertEquals(new LogPosition(2, 1), store.store.position());
        assertEquals(1, store.store.stats().revision());
    }

    @Test
    void when_the_log_has_a_gap_then_the_store_fails() throws Exception {
        store.put("k", "a");
        final ByteBuffer entry = batch(10, 9, Wire.put("k", "b")).encode();

        assertThrows(StoreFailedException.class, () -> store.store.apply(1, 2, entry));
        assertTrue(store.store.failure().isPresent());
        assertThrows(
                StoreFailedException.class, () -> store.store.apply(1, 1, entry), "a failed store applies nothing");
        assertEquals(new LogPosition(1, 0), store.store.position());
    }

    @Test
    void when_the_term_decreases_then_the_store_fails() throws Exception {
        store.term = 5;
        store.put("k", "a");

        assertThrows(StoreFailedException.class, () -> store.store.advance(4, 1));
        assertTrue(store.store.failure().isPresent());
    }

    @Test
    void when_one_request_of_a_batch_is_rejected_then_the_others_are_applied() throws Exception {
        final ByteBuffer withoutLease = Wire.put("c", "1", 7);
        final BatchResult result = store.apply(batch(10, 1, Wire.put("a", "1"), withoutLease, Wire.put("b", "1")));

        assertTrue(Responses.isOk(result.responses().get(0)));
        assertFalse(Responses.isOk(result.responses().get(1)));
        assertTrue(Responses.isOk(result.responses().get(2)));
        assertEquals(List.of("a", "b"), store.range("", Wire.ALL).keys());
    }

    @Test
    void when_the_store_is_closed_then_nothing_is_applied_and_reads_can_be_retried() throws Exception {
        store.put("k", "a");
        store.close();

        assertThrows(StoreClosedException.class, () -> store.put("k", "b"));
        final PgraftException rejected = assertThrows(PgraftException.class, () -> store.range("k", ""));
        assertEquals(SqlState.NOT_ACCEPTED, rejected.failure().sqlState());
    }

    private static Batch batch(long run, long seq, ByteBuffer... requests) {
        return new Batch(NODE, run, seq, 1_700_000_000_000L, List.of(requests));
    }
}
