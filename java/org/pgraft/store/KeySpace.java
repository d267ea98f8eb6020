package org.pgraft.store;

import java.nio.ByteBuffer;
import org.lmdbjava.Cursor;
import org.lmdbjava.PutFlags;
import org.lmdbjava.SeekOp;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.KeyRange;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.shared.os.CorruptFileException;

/**
 * Changes keys within one write transaction, and maintains history and counters. The caller assigns one new revision to
 * each request that changes keys, and numbers the changes within it.
 *
 * <p>Pruning deletes records that no readable revision can return: replaced versions and deletions up to the compacted
 * revision. It processes the revisions in order, a limited number of records with each entry, so that no entry takes
 * long. It depends only on the log, so all nodes delete the same records.
 *
 * <p>Not thread-safe; valid only during its transaction.
 */
final class KeySpace implements AutoCloseable {
    private final Tables tables;
    private final Txn<ByteBuffer> txn;
    private final Scratch scratch;
    private final Counters counters;
    private final TtlLeases leases;
    private final Versions versions;
    private long recordsWritten;

    KeySpace(Tables tables, Txn<ByteBuffer> txn, Scratch scratch, Counters counters, TtlLeases leases) {
        this.tables = tables;
        this.txn = txn;
        this.scratch = scratch;
        this.counters = counters;
        this.leases = leases;
        this.versions = new Versions(tables, txn, scratch);
    }

    /** Reads in the same transaction. */
    Versions versions() {
        return versions;
    }

    /** The number of versions and deletions written so far. */
    long recordsWritten() {
        return recordsWritten;
    }

    /**
     * Stores a value.
     *
     * @param lease the lease that the key is attached to from now on, which must exist; 0 for none
     * @param revision the new revision, higher than all earlier ones
     * @param sub the number of the change within the revision, higher than all earlier ones
     * @param timeMillis the time of the log entry
     */
    void put(ByteBuffer key, ByteBuffer value, long lease, long revision, int sub, long timeMillis) {
        final int keyLength = key.remaining();
        final int valueLength = value.remaining();
        long createRevision = revision;
        long version = 1;
        long createTime = timeMillis;
        long previousRevision = 0;
        int previousSub = 0;
        long previousLease = LeaseRequest.NONE;
        if (versions.live(key)) {
            previousLease = versions.lease();
            createRevision = versions.createRevision();
            version = versions.version() + 1;
            createTime = versions.createTimeMillis();
            previousRevision = versions.revision();
            previousSub = versions.sub();
            counters.add(Counter.KEY_BYTES, (long) valueLength - versions.valueLength());
            counters.add(Counter.LIVE_BYTES, -Layout.charge(keyLength, versions.valueLength()));
        } else {
            counters.add(Counter.KEYS, 1);
            counters.add(Counter.KEY_BYTES, (long) keyLength + valueLength);
        }
        final ByteBuffer record = reserve(revision, sub, Layout.recordBytes(keyLength, valueLength));
        record.putLong(Layout.RECORD_FLAGS, 0);
        record.putInt(Layout.RECORD_KEY_LENGTH, keyLength);
        record.putLong(Layout.RECORD_CREATE_REVISION, createRevision);
        record.putLong(Layout.RECORD_VERSION, version);
        record.putLong(Layout.RECORD_LEASE, lease);
        writeHistory(record, previousRevision, previousSub, timeMillis, createTime);
        record.put(Layout.RECORD_HEADER_BYTES, key, key.position(), keyLength);
        record.put(Layout.RECORD_HEADER_BYTES + keyLength, value, value.position(), valueLength);
        link(scratch.key(key), revision, sub);
        counters.add(Counter.STORED_BYTES, Layout.charge(keyLength, valueLength));
        counters.add(Counter.LIVE_BYTES, Layout.charge(keyLength, valueLength));
        counters.add(Counter.PUTS, 1);
        if (lease != previousLease) {
            detach(previousLease, key);
            if (lease != LeaseRequest.NONE) {
                leases.attach(txn, lease, key);
            }
        }
    }

    private void detach(long lease, ByteBuffer key) {
        if (lease != LeaseRequest.NONE) {
            leases.detach(txn, lease, key);
        }
    }

    /**
     * Deletes the existing keys of a range.
     *
     * @param revision the new revision, higher than all earlier ones
     * @param firstSub the number of the first change within the revision
     * @param timeMillis the time of the log entry
     * @return the number of deleted keys
     */
    int delete(KeyRange range, long revision, int firstSub, long timeMillis) {
        int sub = firstSub;
        for (boolean found = versions.first(range, revision); found; found = versions.next()) {
            writeTombstone(revision, sub++, timeMillis);
        }
        return sub - firstSub;
    }

    /** Writes the deletion of the current version of {@link #versions}. */
    private void writeTombstone(long revision, int sub, long timeMillis) {
        final int keyLength = versions.keyLength();
        final int valueLength = versions.valueLength();
        final long createRevision = versions.createRevision();
        final long createTime = versions.createTimeMillis();
        final long previousRevision = versions.revision();
        final int previousSub = versions.sub();
        final long lease = versions.lease();
        final ByteBuffer key = scratch.key(versions.key());
        final ByteBuffer record = reserve(revision, sub, Layout.recordBytes(keyLength, 0));
        record.putLong(Layout.RECORD_FLAGS, 0);
        record.put(Layout.RECORD_FLAGS, Layout.TOMBSTONE);
        record.putInt(Layout.RECORD_KEY_LENGTH, keyLength);
        record.putLong(Layout.RECORD_CREATE_REVISION, createRevision);
        record.putLong(Layout.RECORD_VERSION, 0);
        record.putLong(Layout.RECORD_LEASE, 0);
        writeHistory(record, previousRevision, previousSub, timeMillis, createTime);
        record.put(Layout.RECORD_HEADER_BYTES, key, 0, keyLength);
        link(key, revision, sub);
        counters.add(Counter.STORED_BYTES, Layout.charge(keyLength, 0));
        counters.add(Counter.LIVE_BYTES, -Layout.charge(keyLength, valueLength));
        counters.add(Counter.KEYS, -1);
        counters.add(Counter.KEY_BYTES, -((long) keyLength + valueLength));
        counters.add(Counter.DELETES, 1);
        detach(lease, key);
    }

    private ByteBuffer reserve(long revision, int sub, int bytes) {
        recordsWritten++;
        return versions.recordCursor().reserve(scratch.position(revision, sub), bytes, PutFlags.MDB_APPEND);
    }

    private static void writeHistory(
            ByteBuffer record, long previousRevision, int previousSub, long timeMillis, long createTimeMillis) {
        record.putLong(Layout.RECORD_PREVIOUS_REVISION, previousRevision);
        record.putInt(Layout.RECORD_PREVIOUS_SUB, previousSub);
        record.putInt(Layout.RECORD_PREVIOUS_SUB + Integer.BYTES, 0);
        record.putLong(Layout.RECORD_TIME, timeMillis);
        record.putLong(Layout.RECORD_CREATE_TIME, createTimeMillis);
    }

    private void link(ByteBuffer key, long revision, int sub) {
        versions.keyCursor().put(key, scratch.duplicate(revision, sub));
    }

    /**
     * Deletes all keys and their history.
     *
     * @param revision the new revision, higher than all earlier ones
     * @return the number of keys deleted
     */
    long clear(long revision) {
        final long deleted = counters.get(Counter.KEYS);
        tables.keys().drop(txn);
        tables.revisions().drop(txn);
        leases.detachAll(txn);
        counters.set(Counter.REVISION, revision);
        counters.set(Counter.COMPACTED, revision);
        counters.set(Counter.PRUNED, revision);
        counters.set(Counter.KEYS, 0);
        counters.set(Counter.KEY_BYTES, 0);
        counters.set(Counter.STORED_BYTES, 0);
        counters.set(Counter.LIVE_BYTES, 0);
        counters.add(Counter.DELETES, deleted);
        return deleted;
    }

    /**
     * Makes room for more data. Drops history if necessary, oldest first.
     *
     * @param bytes size of the new data
     * @param limit maximum size of all data afterwards, in bytes as counted against the quota
     * @return false if there is not enough room even without history; the history is then kept
     */
    boolean makeRoom(long bytes, long limit) {
        if (fits(bytes, limit)) {
            return true;
        }
        if (counters.get(Counter.LIVE_BYTES) + bytes > limit) {
            return false;
        }
        final long end = counters.get(Counter.REVISION);
        while (counters.get(Counter.PRUNED) < end) {
            pruneNextRevision(end);
            if (fits(bytes, limit)) {
                break;
            }
        }
        if (counters.get(Counter.PRUNED) > counters.get(Counter.COMPACTED)) {
            counters.set(Counter.COMPACTED, counters.get(Counter.PRUNED));
        }
        return fits(bytes, limit);
    }

    private boolean fits(long bytes, long limit) {
        return counters.get(Counter.STORED_BYTES) + bytes <= limit;
    }

    /**
     * Prunes revisions up to the compacted one.
     *
     * @param records about how many records to check; at least one revision is finished
     */
    void prune(long records) {
        final long end = counters.get(Counter.COMPACTED);
        long left = records;
        while (left > 0 && counters.get(Counter.PRUNED) < end) {
            left -= pruneNextRevision(end);
        }
    }

    /** Prunes the next revision that has records. Returns the number of records checked. */
    private int pruneNextRevision(long end) {
        final long from = counters.get(Counter.PRUNED) + 1;
        if (!versions.loadFrom(from, 0) || versions.revision() > end) {
            counters.set(Counter.PRUNED, end);
            return 1;
        }
        final long revision = versions.revision();
        int checked = 0;
        int sub;
        do {
            checked++;
            sub = versions.sub();
            final boolean tombstone = versions.tombstone();
            final long previousRevision = versions.previousRevision();
            final int previousSub = versions.previousSub();
            if (tombstone) {
                drop();
            }
            if (previousRevision != 0) {
                versions.load(previousRevision, previousSub);
                drop();
            }
        } while (versions.loadFrom(revision, sub + 1) && versions.revision() == revision);
        counters.set(Counter.PRUNED, revision);
        return checked;
    }

    /** Deletes the current record of {@link #versions} and its entry in the key table. */
    private void drop() {
        final Cursor<ByteBuffer> keys = versions.keyCursor();
        final ByteBuffer key = scratch.key(versions.key());
        final ByteBuffer duplicate = scratch.duplicate(versions.revision(), versions.sub());
        counters.add(Counter.STORED_BYTES, -Layout.charge(versions.keyLength(), versions.valueLength()));
        versions.recordCursor().delete();
        if (!keys.get(key, duplicate, SeekOp.MDB_GET_BOTH)) {
            throw CorruptFileException.unchecked(
                    "the key table has no entry for revision " + versions.revision() + " of a key");
        }
        keys.delete();
    }

    @Override
    public void close() {
        versions.close();
    }
}
