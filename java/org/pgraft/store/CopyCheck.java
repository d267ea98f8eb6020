package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.lmdbjava.Cursor;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.KeyRange;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.shared.os.CorruptFileException;

/**
 * Checks the consistency of a copy of a store: all versions of all keys, the counters, and the TTL leases and grants.
 * Each check throws {@link CorruptFileException} with a description of the inconsistency.
 *
 * <p>Not thread-safe; valid only during its transaction.
 */
record CopyCheck(Tables copy, Txn<ByteBuffer> txn, Versions versions, Counters counters) {
    void run() {
        history();
        leases(keys());
        new KeyGrants(copy).load(txn);
    }

    private void history() {
        try (Cursor<ByteBuffer> positions = copy.keys().openCursor(txn)) {
            for (boolean found = positions.first(); found; found = positions.next()) {
                final ByteBuffer position = positions.val();
                versions.load(~position.getLong(0), position.getInt(Layout.POSITION_SUB));
                if (!versions.key().equals(positions.key())) {
                    throw CorruptFileException.unchecked("revision " + versions.revision() + " belongs to another key");
                }
            }
        }
    }

    /** Checks the counters of keys. Returns the number of keys that name each lease. */
    private Map<Long, Integer> keys() {
        final Map<Long, Integer> attached = new HashMap<>();
        long keys = 0;
        long bytes = 0;
        for (boolean found = versions.first(KeyRange.ALL, counters.get(Counter.REVISION));
                found;
                found = versions.next()) {
            keys++;
            bytes += versions.keyLength() + versions.valueLength();
            if (versions.lease() != LeaseRequest.NONE) {
                attached.merge(versions.lease(), 1, Integer::sum);
            }
        }
        if (keys != counters.get(Counter.KEYS) || bytes != counters.get(Counter.KEY_BYTES)) {
            throw CorruptFileException.unchecked(
                    "the counters say " + counters.get(Counter.KEYS) + " keys with " + counters.get(Counter.KEY_BYTES)
                            + " bytes, but there are " + keys + " keys with " + bytes + " bytes");
        }
        return attached;
    }

    private void leases(Map<Long, Integer> attached) {
        final TtlLeases leases = new TtlLeases(copy);
        leases.load(txn);
        for (TtlLease lease : leases.all()) {
            if (lease.id() > counters.get(Counter.LAST_LEASE)) {
                throw CorruptFileException.unchecked("lease " + lease.id() + " exists, but the last granted lease is "
                        + counters.get(Counter.LAST_LEASE));
            }
            final int named = attached.getOrDefault(lease.id(), 0);
            if (lease.keys() != named) {
                throw CorruptFileException.unchecked("the key count of lease " + lease.id() + " is " + lease.keys()
                        + ", but " + named + " keys name the lease");
            }
        }
        for (long id : attached.keySet()) {
            if (leases.find(id).isEmpty()) {
                throw CorruptFileException.unchecked("keys name lease " + id + ", which does not exist");
            }
        }
        attachments(attached);
    }

    /** Checks that the table "lease_key" contains exactly the keys that name a lease. */
    private void attachments(Map<Long, Integer> attached) {
        final long named =
                attached.values().stream().mapToLong(Integer::longValue).sum();
        long count = 0;
        try (Cursor<ByteBuffer> entries = copy.leaseKeys().openCursor(txn)) {
            for (boolean found = entries.first(); found; found = entries.next()) {
                count++;
                final ByteBuffer entry = entries.key();
                if (entry.remaining() <= Long.BYTES) {
                    throw CorruptFileException.unchecked("an entry of the lease key table is invalid");
                }
                final long id = entry.getLong(0);
                final ByteBuffer key = entry.slice(Long.BYTES, entry.remaining() - Long.BYTES);
                if (!versions.live(key) || versions.lease() != id) {
                    throw CorruptFileException.unchecked("a key is attached to lease " + id + ", but does not name it");
                }
            }
        }
        if (count != named) {
            throw CorruptFileException.unchecked(
                    named + " keys name leases, but " + count + " keys are attached to leases");
        }
    }
}
