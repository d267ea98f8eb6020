package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.lmdbjava.Cursor;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.GrantRequest;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.store.files.SnapshotWriter;

/** Copies of a store with inconsistent TTL leases or grants. */
final class CopyCheckTest {
    private static final long LEASE = 1;

    @TempDir
    Path temporary;

    private TestStore store;
    private Path copy;

    @BeforeEach
    void fill() throws Exception {
        store = TestStore.create(temporary.resolve("store"));
        copy = temporary.resolve("copy");
        assertEquals(LEASE, store.call(Wire.grant(10_000)).i64());
        store.call(Wire.put("leased", "v", LEASE));
        store.put("free", "v");
        store.call(Wire.grant(10_000));
        store.call(Wire.keyGrant("role", "prefix", GrantRequest.ALL));
        SnapshotWriter.write(store.store, copy);
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static ByteBuffer bytes(String text) {
        return Tables.direct(text.getBytes(StandardCharsets.US_ASCII));
    }

    private void alter(BiConsumer<Tables, Txn<ByteBuffer>> change) {
        TestStore.alter(copy, change);
    }

    private void assertInconsistent(String what) {
        final StoreFailedException found = assertThrows(StoreFailedException.class, () -> DetachedStore.check(copy));
        assertTrue(found.getMessage().contains(what), found.getMessage());
    }

    private static ByteBuffer id(long lease) {
        return ByteBuffer.allocateDirect(Long.BYTES).putLong(0, lease);
    }

    private static void countKeys(Tables tables, Txn<ByteBuffer> txn, long lease, int keys) {
        new TtlLeases(tables).write(txn, new TtlLease(lease, 10_000, 0, keys));
    }

    @Test
    void when_leases_and_grants_are_consistent_then_the_check_passes() throws Exception {
        assertEquals(2, DetachedStore.check(copy).keys());
    }

    @Test
    void when_a_key_names_a_missing_lease_then_the_check_fails() {
        alter((tables, txn) -> tables.leases().delete(txn, id(LEASE)));
        assertInconsistent("keys name lease 1, which does not exist");
    }

    @Test
    void when_the_key_count_of_a_lease_is_wrong_then_the_check_fails() {
        alter((tables, txn) -> countKeys(tables, txn, LEASE, 2));
        assertInconsistent("the key count of lease 1 is 2, but 1 keys name the lease");
    }

    @Test
    void when_a_key_is_not_attached_to_its_lease_then_the_check_fails() {
        alter((tables, txn) -> {
            try (Cursor<ByteBuffer> entries = tables.leaseKeys().openCursor(txn)) {
                entries.first();
                entries.delete();
            }
        });
        assertInconsistent("1 keys name leases, but 0 keys are attached to leases");
    }

    @Test
    void when_a_key_is_attached_to_another_lease_then_the_check_fails() {
        alter((tables, txn) -> {
            final TtlLeases leases = new TtlLeases(tables);
            leases.load(txn);
            leases.attach(txn, LEASE, bytes("free"));
            countKeys(tables, txn, LEASE, 1);
        });
        assertInconsistent("a key is attached to lease 1, but does not name it");
    }

    @Test
    void when_a_lease_exists_that_was_never_granted_then_the_check_fails() {
        alter((tables, txn) -> countKeys(tables, txn, 77, 0));
        assertInconsistent("lease 77 exists, but the last granted lease is 2");
    }

    @Test
    void when_a_grant_is_invalid_then_the_check_fails() {
        alter((tables, txn) -> tables.keyGrants().put(txn, id(9), Tables.direct(new byte[] {0, 0})));
        assertInconsistent("a grant record is invalid");
    }
}
