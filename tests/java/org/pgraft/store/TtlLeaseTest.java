package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.WireReader;
import org.pgraft.store.TestStore.Row;

/** TTL leases in the replicated state: attached keys, revocation and expiry. */
final class TtlLeaseTest extends StoreFixture {
    private static final int LEASE = 4;

    private long grant() throws Exception {
        return store.call(Wire.grant(10_000)).i64();
    }

    private void put(String key, long lease) throws Exception {
        store.call(Wire.put(key, "v", lease));
    }

    private List<String> keysOf(long lease) throws Exception {
        final WireReader in = new WireReader(Responses.body(store.store.leaseKeys(lease)), "keys");
        final List<String> keys = new ArrayList<>();
        for (int i = in.i32(); i > 0; i--) {
            keys.add(Wire.text(in.bytes()));
        }
        return keys;
    }

    private int count(long lease) throws Exception {
        return store.store.requireTtlLease(lease).keys();
    }

    private List<String> keys() throws Exception {
        return store.all(0).stream().map(Row::key).toList();
    }

    @Test
    void when_a_lease_is_revoked_then_only_its_keys_are_deleted_at_one_revision() throws Exception {
        final long lease = grant();
        final long other = grant();
        put("a", lease);
        put("b", other);
        put("c", lease);
        store.put("d", "v");
        final long before = store.store.stats().revision();

        final WireReader response = store.call(Wire.revoke(lease));
        assertEquals(before + 1, response.i64());
        assertEquals(2, response.i64());

        assertEquals(List.of("b", "d"), keys());
        assertEquals(before + 1, store.store.stats().revision());
        assertEquals(4, store.all(before).size(), "history is kept");
        assertEquals(SqlState.NO_SUCH_OBJECT, store.rejected(Wire.revoke(lease)).sqlState());
        assertEquals(List.of("b"), keysOf(other));
    }

    @Test
    void when_a_lease_without_keys_is_revoked_then_no_revision_is_used() throws Exception {
        final long before = store.store.stats().revision();
        final WireReader response = store.call(Wire.revoke(grant()));

        assertEquals(before, response.i64());
        assertEquals(0, response.i64());
        assertEquals(before, store.store.stats().revision());
    }

    @Test
    void when_a_key_is_put_again_then_the_last_put_determines_its_lease() throws Exception {
        final long first = grant();
        final long second = grant();
        put("moved", first);
        put("moved", second);
        put("kept", first);
        put("kept", first);
        put("freed", first);
        store.put("freed", "v");

        assertEquals(List.of("kept"), keysOf(first));
        assertEquals(List.of("moved"), keysOf(second));
        assertEquals(1, count(first));
        store.call(Wire.revoke(first));
        assertEquals(List.of("freed", "moved"), keys());
    }

    @Test
    void when_a_key_is_deleted_then_it_is_detached_from_its_lease() throws Exception {
        final long lease = grant();
        put("a", lease);
        put("b", lease);
        store.delete("a", "");
        assertEquals(List.of("b"), keysOf(lease));

        store.call(Wire.reset());
        assertEquals(0, count(lease));
        store.put("b", "v");
        store.call(Wire.revoke(lease));
        assertEquals(List.of("b"), keys());
    }

    @Test
    void when_a_put_names_a_missing_lease_then_the_whole_transaction_is_rejected() throws Exception {
        final Failure failure = store.rejected(Wire.put("a", "v", 77));
        assertEquals(SqlState.NO_SUCH_OBJECT, failure.sqlState());
        assertEquals("lease 77 does not exist", failure.message());

        store.rejected(new Wire.Txn().put("b", "v").put("c", "v", 77).done());
        assertEquals(List.of(), keys());
    }

    @Test
    void when_a_transaction_compares_a_lease_then_the_current_version_is_used() throws Exception {
        final long lease = grant();
        put("k", lease);

        final WireReader holds = store.call(new Wire.Txn()
                .when(LEASE, Wire.EQUAL, "k", lease)
                .put("x", "v", lease)
                .done());
        assertEquals(1, holds.u8());
        assertEquals(List.of("k", "x"), keysOf(lease));
        store.put("k", "v");
        assertEquals(
                0,
                store.call(new Wire.Txn()
                                .when(LEASE, Wire.EQUAL, "k", lease)
                                .put("x", "v")
                                .done())
                        .u8());
    }

    @Test
    void when_leases_expire_then_their_keys_are_deleted_together_unless_the_term_has_changed() throws Exception {
        final long first = grant();
        final long second = grant();
        final long kept = grant();
        put("a", first);
        put("b", second);
        put("c", kept);
        final long before = store.store.stats().revision();

        final Failure late = store.rejected(Wire.expire(store.term + 1, first));
        assertEquals(SqlState.WRONG_STATE, late.sqlState());
        assertEquals(3, keys().size());

        store.call(Wire.expire(store.term, first, 99L, second));
        assertEquals(List.of("c"), keys());
        assertEquals(before + 1, store.store.stats().revision());
        assertEquals(1, store.store.ttlLeases().size());
    }

    @Test
    void when_the_store_is_reopened_then_it_has_leases_and_their_keys() throws Exception {
        final long lease = grant();
        put("a", lease);
        reopen();

        assertEquals(List.of("a"), keysOf(lease));
        assertEquals(10_000, store.store.requireTtlLease(lease).ttlMillis());
        assertEquals(lease + 1, grant());
    }

    @Test
    void when_a_lease_has_the_maximum_number_of_keys_then_more_puts_are_rejected() throws Exception {
        final long lease = grant();
        for (int i = 0; i < Limits.LEASE_KEYS_MAX; i += 100) {
            final Wire.Txn txn = new Wire.Txn();
            for (int j = i; j < i + 100; j++) {
                txn.put("k" + j, "v", lease);
            }
            store.call(txn.done());
        }
        assertEquals(
                SqlState.LIMIT_EXCEEDED,
                store.rejected(Wire.put("one more", "v", lease)).sqlState());
        assertEquals(Limits.LEASE_KEYS_MAX, count(lease));
        final WireReader response = store.call(Wire.revoke(lease));
        response.i64();
        assertEquals(Limits.LEASE_KEYS_MAX, response.i64());
    }

    @Test
    void when_a_time_to_live_is_out_of_range_then_the_grant_is_rejected() throws Exception {
        for (long millis : new long[] {-1, 0, Limits.LEASE_MILLIS_MIN - 1, Limits.LEASE_MILLIS_MAX + 1}) {
            assertEquals(
                    SqlState.BAD_ARGUMENT, store.rejected(Wire.grant(millis)).sqlState());
        }
    }
}
