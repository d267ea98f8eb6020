package org.pgraft.store;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.lmdbjava.Dbi;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.os.CorruptFileException;

/**
 * A {@link VersionedRecord} in the table "meta": version (8) and state. The store does not interpret the state.
 *
 * <p>Not thread-safe; apply thread only.
 */
final class RecordTable {
    private final Dbi<ByteBuffer> table;
    private final String name;
    private final ByteBuffer key;
    private VersionedRecord current = VersionedRecord.NONE;

    private RecordTable(Dbi<ByteBuffer> table, String name) {
        this.table = table;
        this.name = name;
        this.key = Tables.direct(name.getBytes(StandardCharsets.US_ASCII));
    }

    static RecordTable failover(Dbi<ByteBuffer> table) {
        return new RecordTable(table, "failover");
    }

    static RecordTable configuration(Dbi<ByteBuffer> table) {
        return new RecordTable(table, "configuration");
    }

    void load(Txn<ByteBuffer> txn) {
        final ByteBuffer found = table.get(txn, key);
        if (found == null) {
            return;
        }
        if (found.remaining() < Long.BYTES) {
            throw CorruptFileException.unchecked("the " + name + " record is invalid");
        }
        current = copy(found.getLong(0), found.position(found.position() + Long.BYTES));
    }

    /** Deletes the state, as if it had never been written. */
    void clear(Txn<ByteBuffer> txn) {
        table.delete(txn, key);
        current = VersionedRecord.NONE;
    }

    VersionedRecord current() {
        return current;
    }

    /**
     * Replaces the state.
     *
     * @throws PgraftException if another change was applied since the sender read the state
     */
    void replace(Txn<ByteBuffer> txn, ReplaceRecord request) throws PgraftException {
        final long version = request.version();
        final ByteBuffer state = request.state();
        if (version != current.version() + 1) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "the " + name + " state has version " + current.version() + ", not " + (version - 1));
        }
        set(txn, version, state);
    }

    void set(Txn<ByteBuffer> txn, long version, ByteBuffer state) {

        final ByteBuffer record = table.reserve(txn, key, Long.BYTES + state.remaining());
        record.putLong(0, version).put(record.position() + Long.BYTES, state, state.position(), state.remaining());
        current = copy(version, state);
    }

    private static VersionedRecord copy(long version, ByteBuffer state) {
        return new VersionedRecord(
                version,
                ByteBuffer.allocate(state.remaining())
                        .put(state.duplicate())
                        .flip()
                        .asReadOnlyBuffer());
    }
}
