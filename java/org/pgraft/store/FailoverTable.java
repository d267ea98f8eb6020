package org.pgraft.store;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.lmdbjava.Dbi;
import org.lmdbjava.Txn;
import org.pgraft.command.FailoverRequest;
import org.pgraft.command.PgraftException;
import org.pgraft.command.SqlState;
import org.pgraft.disk.CorruptFileException;

/**
 * The replicated state of failover: record "failover" of the table "meta", version (8) and state.
 * {@code org.pgraft.failover} defines the state.
 *
 * <p>Not thread-safe; apply thread only.
 */
final class FailoverTable {
    private final Dbi<ByteBuffer> table;
    private final ByteBuffer key = Tables.direct("failover".getBytes(StandardCharsets.US_ASCII));
    private FailoverRecord current = FailoverRecord.NONE;

    FailoverTable(Dbi<ByteBuffer> table) {
        this.table = table;
    }

    void load(Txn<ByteBuffer> txn) {
        final ByteBuffer found = table.get(txn, key);
        if (found == null) {
            return;
        }
        if (found.remaining() < Long.BYTES) {
            throw CorruptFileException.unchecked("the failover record is invalid");
        }
        current = copy(found.getLong(0), found.position(found.position() + Long.BYTES));
    }

    /** Deletes the state, as if failover had never been used. */
    void clear(Txn<ByteBuffer> txn) {
        table.delete(txn, key);
        current = FailoverRecord.NONE;
    }

    FailoverRecord current() {
        return current;
    }

    /**
     * Replaces the state.
     *
     * @throws PgraftException if another change was applied since the sender read the state
     */
    void change(Txn<ByteBuffer> txn, FailoverRequest.Change request) throws PgraftException {
        if (request.version() != current.version() + 1) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "the failover state has version " + current.version() + ", not " + (request.version() - 1));
        }
        final ByteBuffer state = request.state();
        final ByteBuffer record = table.reserve(txn, key, Long.BYTES + state.remaining());
        record.putLong(0, request.version())
                .put(record.position() + Long.BYTES, state, state.position(), state.remaining());
        current = copy(request.version(), state);
    }

    private static FailoverRecord copy(long version, ByteBuffer state) {
        return new FailoverRecord(
                version,
                ByteBuffer.allocate(state.remaining())
                        .put(state.duplicate())
                        .flip()
                        .asReadOnlyBuffer());
    }
}
