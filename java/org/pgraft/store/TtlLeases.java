package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.GetOp;
import org.lmdbjava.SeekOp;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.os.CorruptFileException;

/**
 * The TTL leases and their keys.
 *
 * <p>Table "lease": lease (8) to time to live (8), time of the grant (8), number of keys (4). Table "lease_key": lease
 * (8) and key to one unused byte. A key has an entry there while its current version names the lease. The entries do
 * not count against the quota, because there is at most one for each key, and it is not longer than the key's own
 * records.
 *
 * <p>Only the apply thread makes changes. The leases are also in memory, where any thread may read them; a reader can
 * see changes of an entry that is still being applied.
 */
final class TtlLeases {
    private static final int RECORD_BYTES = 8 + 8 + 4;
    private static final int TTL = 0;
    private static final int GRANTED = 8;
    private static final int KEYS = 16;

    private final Dbi<ByteBuffer> table;
    private final Dbi<ByteBuffer> keyTable;
    private final ConcurrentSkipListMap<Long, TtlLease> leases = new ConcurrentSkipListMap<>();
    private final ByteBuffer idKey = ByteBuffer.allocateDirect(Long.BYTES);
    private final ByteBuffer attached = ByteBuffer.allocateDirect(Long.BYTES + Limits.KEY_BYTES_MAX);
    private final ByteBuffer mark = Tables.direct(new byte[] {1});

    TtlLeases(Tables tables) {
        this.table = tables.leases();
        this.keyTable = tables.leaseKeys();
    }

    void load(Txn<ByteBuffer> txn) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            for (boolean found = cursor.first(); found; found = cursor.next()) {
                final ByteBuffer record = cursor.val();
                if (cursor.key().remaining() != Long.BYTES || record.remaining() != RECORD_BYTES) {
                    throw CorruptFileException.unchecked("a TTL lease record is invalid");
                }
                final long id = cursor.key().getLong(0);
                leases.put(id, new TtlLease(id, record.getLong(TTL), record.getLong(GRANTED), record.getInt(KEYS)));
            }
        }
    }

    /** All leases, in the order of their ids, as a live view. */
    Collection<TtlLease> all() {
        return Collections.unmodifiableCollection(leases.values());
    }

    /** @throws PgraftException if the lease does not exist */
    TtlLease require(long id) throws PgraftException {
        return find(id).orElseThrow(() -> new PgraftException(
                SqlState.NO_SUCH_OBJECT,
                "lease " + id + " does not exist",
                "It has expired, was revoked, or was never granted. The keys of an expired or revoked lease are"
                        + " deleted.",
                "Grant a new lease with pgraft_lease_grant()."));
    }

    Optional<TtlLease> find(long id) {
        return Optional.ofNullable(leases.get(id));
    }

    /** Inserts or updates a lease. */
    void write(Txn<ByteBuffer> txn, TtlLease lease) {
        table.reserve(txn, idKey.putLong(0, lease.id()), RECORD_BYTES)
                .putLong(TTL, lease.ttlMillis())
                .putLong(GRANTED, lease.grantedMillis())
                .putInt(KEYS, lease.keys());
        leases.put(lease.id(), lease);
    }

    /** Removes a lease without keys. */
    void remove(Txn<ByteBuffer> txn, long id) {
        table.delete(txn, idKey.putLong(0, id));
        leases.remove(id);
    }

    /** Attaches a key to a lease. The previous version of the key must not have named the lease. */
    void attach(Txn<ByteBuffer> txn, long id, ByteBuffer key) {
        keyTable.put(txn, attached(id, key), mark);
        count(txn, id, 1);
    }

    /** Detaches a key, because it was deleted or its current version names another lease. */
    void detach(Txn<ByteBuffer> txn, long id, ByteBuffer key) {
        keyTable.delete(txn, attached(id, key));
        count(txn, id, -1);
    }

    private void count(Txn<ByteBuffer> txn, long id, int change) {
        final TtlLease lease = leases.get(id);
        if (lease == null) {
            throw CorruptFileException.unchecked("a key names lease " + id + ", which does not exist");
        }
        write(txn, new TtlLease(id, lease.ttlMillis(), lease.grantedMillis(), lease.keys() + change));
    }

    /** Detaches all keys, because they were deleted. */
    void detachAll(Txn<ByteBuffer> txn) {
        keyTable.drop(txn);
        for (TtlLease lease : List.copyOf(leases.values())) {
            if (lease.keys() > 0) {
                write(txn, new TtlLease(lease.id(), lease.ttlMillis(), lease.grantedMillis(), 0));
            }
        }
    }

    /** Copies of the keys of a lease, in byte order. Thread-safe; each caller needs its own transaction. */
    static List<ByteBuffer> keys(Dbi<ByteBuffer> keyTable, Txn<ByteBuffer> txn, long id) {
        final List<ByteBuffer> keys = new ArrayList<>();
        final ByteBuffer from = ByteBuffer.allocateDirect(Long.BYTES).putLong(0, id);
        try (Cursor<ByteBuffer> cursor = keyTable.openCursor(txn)) {
            boolean found = cursor.get(from, GetOp.MDB_SET_RANGE);
            while (found && cursor.key().getLong(0) == id) {
                final ByteBuffer key = cursor.key();
                final int length = key.remaining() - Long.BYTES;
                keys.add(ByteBuffer.allocate(length)
                        .put(key.slice(Long.BYTES, length))
                        .flip());
                found = cursor.seek(SeekOp.MDB_NEXT);
            }
        }
        return keys;
    }

    private ByteBuffer attached(long id, ByteBuffer key) {
        return attached.clear().putLong(id).put(key.duplicate()).flip();
    }
}
