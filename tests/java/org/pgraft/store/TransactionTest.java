package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.TxnOp;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.store.TestStore.Page;
import org.pgraft.store.TestStore.Row;

/** Transactions: comparisons, branches and their revision. */
final class TransactionTest extends StoreFixture {
    private static final int VERSION = 0;
    private static final int CREATE_REVISION = 1;
    private static final int MOD_REVISION = 2;

    @BeforeEach
    void fill() throws Exception {
        store.put("k", "b");
        store.put("other", "x");
        store.put("k", "m");
    }

    @Test
    void when_all_comparisons_hold_then_the_first_branch_is_applied() throws Exception {
        final Wire.Txn txn = new Wire.Txn()
                .whenValue(Wire.EQUAL, "k", "m")
                .when(MOD_REVISION, Wire.EQUAL, "k", 4)
                .put("k", "yes")
                .otherwise()
                .put("k", "no");
        final WireReader response = store.call(txn.done());

        assertEquals(1, response.u8());
        assertEquals(5, response.i64());
        assertEquals(List.of(new Row("k", "yes", 2, 5, 3)), store.range("k", "").rows());
    }

    @Test
    void when_one_comparison_fails_then_the_other_branch_is_applied() throws Exception {
        final Wire.Txn txn = new Wire.Txn()
                .whenValue(Wire.EQUAL, "k", "m")
                .when(MOD_REVISION, Wire.EQUAL, "k", 3)
                .put("k", "yes")
                .otherwise()
                .put("k", "no");
        final WireReader response = store.call(txn.done());

        assertEquals(0, response.u8());
        assertEquals(5, response.i64());
        assertEquals("no", store.range("k", "").rows().get(0).value());
    }

    @Test
    void when_the_branch_is_empty_then_nothing_changes() throws Exception {
        final WireReader response = store.call(
                new Wire.Txn().whenValue(Wire.EQUAL, "k", "z").put("k", "yes").done());

        assertEquals(0, response.u8());
        assertEquals(4, response.i64());
        assertEquals(0, response.u16());
        assertEquals(4, store.store.stats().revision());
    }

    @ParameterizedTest
    @CsvSource({
        "k, 0, m, true",
        "k, 0, b, false",
        "k, 1, l, true",
        "k, 1, m, false",
        "k, 2, n, true",
        "k, 2, m, false",
        "k, 3, b, true",
        "k, 3, m, false",
        "k, 1, ma, false",
        "k, 2, ma, true",
        "absent, 0, '', false",
        "absent, 3, m, false",
        "absent, 2, m, false"
    })
    void when_a_value_is_compared_then_byte_order_is_used_and_an_absent_key_never_matches(
            String key, int relation, String value, boolean holds) throws Exception {
        assertEquals(holds, holds(new Wire.Txn().whenValue(relation, key, value)));
    }

    @ParameterizedTest
    @CsvSource({
        "0, k, 2",
        "1, k, 2",
        "2, k, 4",
        "4, k, 0",
        "0, absent, 0",
        "1, absent, 0",
        "2, absent, 0",
        "4, absent, 0"
    })
    void when_a_number_is_compared_then_an_absent_key_has_zero(int target, String key, long number) throws Exception {
        assertTrue(holds(new Wire.Txn().when(target, Wire.EQUAL, key, number)));
        assertFalse(holds(new Wire.Txn().when(target, Wire.EQUAL, key, number + 1)));
        assertTrue(holds(new Wire.Txn().when(target, Wire.LESS, key, number + 1)));
        assertFalse(holds(new Wire.Txn().when(target, Wire.LESS, key, number)));
        assertTrue(holds(new Wire.Txn().when(target, Wire.GREATER, key, number - 1)));
        assertFalse(holds(new Wire.Txn().when(target, Wire.GREATER, key, number)));
        assertTrue(holds(new Wire.Txn().when(target, Wire.NOT_EQUAL, key, number + 1)));
        assertFalse(holds(new Wire.Txn().when(target, Wire.NOT_EQUAL, key, number)));
    }

    @Test
    void when_a_key_is_created_if_absent_then_the_second_attempt_fails() throws Exception {
        final Wire.Txn create =
                new Wire.Txn().when(CREATE_REVISION, Wire.EQUAL, "lock", 0).put("lock", "mine");

        assertEquals(1, store.call(create.done()).u8());
        final Wire.Txn again =
                new Wire.Txn().when(CREATE_REVISION, Wire.EQUAL, "lock", 0).put("lock", "yours");
        assertEquals(0, store.call(again.done()).u8());
        assertEquals("mine", store.range("lock", "").rows().get(0).value());
    }

    @Test
    void when_several_keys_change_then_all_have_one_revision() throws Exception {
        store.call(new Wire.Txn().put("a", "1").put("b", "1").delete("k", "").done());

        assertEquals(
                List.of(new Row("a", "1", 5, 5, 1), new Row("b", "1", 5, 5, 1), new Row("other", "x", 3, 3, 1)),
                store.all(0));
        assertEquals(5, store.store.stats().revision());
    }

    @Test
    void when_a_range_follows_a_change_then_it_sees_it() throws Exception {
        final WireReader response = store.call(new Wire.Txn()
                .range("", Wire.ALL)
                .put("new", "v")
                .delete("k", "")
                .range("", Wire.ALL)
                .done());

        assertEquals(1, response.u8());
        final long revision = response.i64();
        assertEquals(5, revision);
        assertEquals(4, response.u16());
        assertEquals(TxnOp.RANGE, response.u8());
        assertEquals(List.of("k", "other"), TestStore.page(response, revision).keys());
        assertEquals(TxnOp.PUT, response.u8());
        assertEquals(TxnOp.DELETE, response.u8());
        assertEquals(1, response.i64());
        assertEquals(TxnOp.RANGE, response.u8());
        final Page after = TestStore.page(response, revision);
        assertEquals(List.of(new Row("new", "v", 5, 5, 1), new Row("other", "x", 3, 3, 1)), after.rows());
        response.end();
    }

    @Test
    void when_keys_are_compared_then_the_state_before_the_transaction_is_used() throws Exception {
        final Wire.Txn txn = new Wire.Txn()
                .when(VERSION, Wire.EQUAL, "fresh", 0)
                .put("fresh", "1")
                .otherwise()
                .put("fresh", "2");
        store.call(txn.done());

        assertEquals("1", store.range("fresh", "").rows().get(0).value());
    }

    @Test
    void when_a_transaction_only_reads_then_it_uses_no_revision() throws Exception {
        final WireReader response = store.call(new Wire.Txn().range("k", "").done());

        response.u8();
        assertEquals(4, response.i64());
        assertEquals(4, store.store.stats().revision());
    }

    @Test
    void when_a_key_is_changed_twice_then_the_transaction_is_rejected() throws Exception {
        final long before = store.hash();

        assertEquals(
                SqlState.BAD_ARGUMENT,
                store.rejected(new Wire.Txn().put("a", "1").put("a", "2").done())
                        .sqlState());
        assertEquals(
                SqlState.BAD_ARGUMENT,
                store.rejected(new Wire.Txn().put("a", "1").delete("", Wire.ALL).done())
                        .sqlState());
        assertEquals(before, store.hash());
    }

    @Test
    void when_the_result_could_be_too_long_then_the_transaction_is_rejected_before_the_first_change() throws Exception {
        store.put("big1", "x".repeat(1 << 20));
        store.put("big2", "x".repeat(1 << 20));
        final long before = store.hash();

        final Wire.Txn txn = new Wire.Txn().put("a", "1").range("big", "bih");
        assertEquals(SqlState.LIMIT_EXCEEDED, store.rejected(txn.done()).sqlState());
        assertEquals(before, store.hash());
        assertEquals(6, store.store.stats().revision());
    }

    private boolean holds(Wire.Txn txn) throws Exception {
        return store.call(txn.done()).u8() == 1;
    }
}
