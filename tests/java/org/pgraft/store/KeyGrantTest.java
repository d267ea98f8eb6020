package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.lmdbjava.Cursor;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.Authorized;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.GrantRequest;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.StoreFailedException;

/** Grants on keys in the replicated state, and requests with a grants version. */
final class KeyGrantTest extends StoreFixture {
    private static final int READ = GrantRequest.READ;
    private static final int WRITE = GrantRequest.WRITE;
    private static final String LONG = "p".repeat(Limits.KEY_BYTES_MAX);
    private static final String LONG_ROLE = "r".repeat(Limits.ROLE_BYTES_MAX);

    private boolean changes(ByteBuffer request) throws Exception {
        return store.call(request).u8() != 0;
    }

    /** The current grants version, which is the only one that requests may have. */
    private long version() throws Exception {
        for (long version = 0; version < 100; version++) {
            if (passes(version, Wire.delete("none", ""))) {
                return version;
            }
        }
        throw new AssertionError("no version passes");
    }

    private boolean passes(long version, ByteBuffer request) throws Exception {
        final ByteBuffer response = store.apply(store.batch(Wire.authorized(version, request)))
                .responses()
                .get(0);
        return !Responses.isError(response, SqlState.GRANTS_CHANGED);
    }

    private void rejected(ByteBuffer request) throws Exception {
        final Failure failure = store.rejected(request);
        assertEquals(SqlState.GRANTS_CHANGED, failure.sqlState());
        assertEquals("Nothing was changed.", failure.detail());
    }

    @Test
    void when_a_new_cluster_is_prepared_then_grants_are_kept_and_enforced() throws Exception {
        store.call(Wire.keyGrant("app", "a/", WRITE));
        store.call(Wire.enforce(true));
        final long current = version();
        store.close();
        DetachedStore.prepareNewCluster(directory);
        reopen();

        rejected(Wire.put("a/1", "without version"));
        store.call(Wire.authorized(current, Wire.put("a/1", "with version")));
        assertEquals(current, version());
    }

    @Test
    void when_grants_are_enforced_then_only_writes_with_the_current_version_are_applied() throws Exception {
        store.call(Wire.keyGrant("app", "a/", WRITE));
        store.call(Wire.enforce(true));
        final long current = version();
        store.call(Wire.authorized(current, Wire.put("a/1", "first")));

        store.call(Wire.keyRevoke("app", "a/", WRITE));
        final long before = store.store.stats().revision();
        rejected(Wire.authorized(current, Wire.put("a/1", "late")));
        rejected(Wire.authorized(current, Wire.delete("a/", Wire.ALL)));
        rejected(Wire.authorized(current, new Wire.Txn().put("a/2", "late").done()));
        rejected(Wire.authorized(current, Wire.reset()));
        assertEquals(before, store.store.stats().revision());
        store.call(Wire.authorized(version(), Wire.put("a/1", "second")));
        assertEquals(before + 1, store.store.stats().revision());
    }

    @Test
    void when_grants_are_enforced_then_requests_without_a_version_are_rejected_and_those_of_superusers_are_not()
            throws Exception {
        store.put("k", "v");
        store.call(Wire.enforce(true));
        rejected(Wire.put("k", "x"));
        rejected(Wire.delete("k", ""));
        rejected(new Wire.Txn().put("k", "x").done());
        rejected(Wire.reset());
        store.call(Wire.authorized(Authorized.EXEMPT, Wire.put("k", "y")));
        store.call(Wire.compact(0));
        store.call(Wire.grant(10_000));

        store.call(Wire.enforce(false));
        store.put("k", "z");
        store.call(Wire.authorized(77, Wire.put("k", "any version")));
    }

    @Test
    void when_grants_are_enforced_then_a_read_checks_the_version_in_its_own_transaction() throws Exception {
        store.put("k", "v");
        final Request plain = Wire.range("k", "", 0, 0, 0);
        store.store.range(plain);
        store.call(Wire.enforce(true));
        final long current = version();

        final PgraftException rejected = assertThrows(PgraftException.class, () -> store.store.range(plain));
        assertEquals(SqlState.GRANTS_CHANGED, rejected.failure().sqlState());
        store.store.range(new Authorized(current, plain));
        store.store.range(new Authorized(Authorized.EXEMPT, plain));
        store.call(Wire.keyGrant("app", "", READ));
        assertThrows(PgraftException.class, () -> store.store.range(new Authorized(current, plain)));
        store.store.range(new Authorized(current + 1, plain));
    }

    @Test
    void when_grants_change_then_the_version_increases() throws Exception {
        store.call(Wire.enforce(true));
        final long first = version();
        assertEquals(
                List.of(true, false),
                List.of(changes(Wire.keyGrant("a", "p", READ)), changes(Wire.keyGrant("a", "p", READ))));
        assertEquals(
                List.of(true, false), List.of(changes(Wire.keyGrant("a", "p", WRITE)), changes(Wire.enforce(true))));
        assertEquals(false, changes(Wire.keyRevoke("a", "p/longer", READ)));
        assertEquals(first + 2, version());
        assertEquals(
                List.of(true, false),
                List.of(changes(Wire.keyRevoke("a", "p", READ)), changes(Wire.keyRevoke("a", "p", READ))));
        assertEquals(true, changes(Wire.keyRevoke("a", "p", READ | WRITE)));
        assertEquals(first + 4, version());
    }

    @Test
    void when_the_store_is_reopened_then_it_has_grants_and_their_enforcement() throws Exception {
        store.call(Wire.keyGrant(LONG_ROLE, LONG, READ));
        store.call(Wire.keyGrant("public", "", WRITE));
        store.call(Wire.enforce(true));
        final long version = version();
        reopen();

        rejected(Wire.put("k", "v"));
        assertEquals(version, version());
        assertEquals(false, changes(Wire.keyGrant(LONG_ROLE, LONG, READ)));
        assertEquals(true, changes(Wire.keyRevoke("public", "", WRITE)));
    }

    @Test
    void when_the_maximum_number_of_grants_exists_then_more_grants_are_rejected() throws Exception {
        for (int i = 0; i < Limits.GRANTS_MAX; i++) {
            store.call(Wire.keyGrant("role", "p" + i, READ));
        }
        assertEquals(
                SqlState.LIMIT_EXCEEDED,
                store.rejected(Wire.keyGrant("role", "one more", READ)).sqlState());
        assertEquals(true, changes(Wire.keyGrant("role", "p7", WRITE)));
        assertEquals(true, changes(Wire.keyRevoke("role", "p7", READ | WRITE)));
        assertEquals(true, changes(Wire.keyGrant("role", "one more", READ)));
    }

    @Test
    void when_a_grant_is_invalid_then_it_is_rejected() throws Exception {
        assertEquals(
                SqlState.BAD_ARGUMENT,
                store.rejected(Wire.keyGrant("", "p", READ)).sqlState());
        assertEquals(
                SqlState.BAD_ARGUMENT,
                store.rejected(Wire.keyGrant(LONG_ROLE + "r", "p", READ)).sqlState());
        assertEquals(
                SqlState.BAD_ARGUMENT,
                store.rejected(Wire.keyGrant("r", "p", 0)).sqlState());
        assertEquals(
                SqlState.BAD_ARGUMENT,
                store.rejected(Wire.keyGrant("r", "p", 4)).sqlState());
        assertEquals(
                SqlState.LIMIT_EXCEEDED,
                store.rejected(Wire.keyGrant("r", LONG + "p", READ)).sqlState());
    }

    @Test
    void when_an_envelope_contains_no_request_on_keys_then_it_is_rejected() {
        final ByteBuffer inner = Wire.authorized(1, Wire.put("k", "v"));
        for (ByteBuffer request :
                List.of(inner, Wire.compact(0), Wire.quota(1), Wire.enforce(false), ByteBuffer.allocate(0))) {
            assertThrows(PgraftException.class, () -> Requests.decode(Wire.authorized(1, request)));
        }
    }

    @Test
    void when_a_grant_record_is_corrupted_then_the_store_is_not_opened() throws Exception {
        store.call(Wire.keyGrant("role", "prefix", READ));
        store.close();
        try (Tables tables = Tables.open(directory, TestStore.LIMITS);
                Txn<ByteBuffer> txn = tables.env().txnWrite()) {
            try (Cursor<ByteBuffer> grants = tables.keyGrants().openCursor(txn)) {
                assertEquals(true, grants.first());
                grants.put(grants.key(), Tables.direct(new byte[] {READ, 60, 'r'}));
            }
            txn.commit();
        }
        assertThrows(StoreFailedException.class, () -> Store.open(directory, 1, TestStore.LIMITS, clean -> {}));
        store = TestStore.create(temp.resolve("another"));
    }
}
