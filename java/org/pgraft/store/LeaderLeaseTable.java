package org.pgraft.store;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.lmdbjava.Dbi;
import org.lmdbjava.Txn;
import org.pgraft.node.proto.MemberProtos.LeaderLeaseRecordProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.shared.os.CorruptFileException;

/**
 * The last acquisition of the leader lease: record "lease" of the table "meta", a {@link LeaderLeaseRecordProto}.
 *
 * <p>Not thread-safe; apply thread only.
 */
final class LeaderLeaseTable {
    private final Dbi<ByteBuffer> table;
    private final ByteBuffer key = Tables.direct("lease".getBytes(StandardCharsets.US_ASCII));
    private Optional<LeaderLeaseRecord> last = Optional.empty();

    LeaderLeaseTable(Dbi<ByteBuffer> table) {
        this.table = table;
    }

    void load(Txn<ByteBuffer> txn) {
        final ByteBuffer found = table.get(txn, key);
        if (found == null) {
            return;
        }
        try {
            final LeaderLeaseRecordProto in = Messages.decodeStored(found, LeaderLeaseRecordProto.parser(), "lease");
            last = Optional.of(
                    new LeaderLeaseRecord(in.getNode(), in.getTerm(), in.getLeaseMillis(), in.getReleased()));
        } catch (PgraftException e) {
            throw CorruptFileException.unchecked("the leader lease record is invalid");
        }
    }

    Optional<LeaderLeaseRecord> last() {
        return last;
    }

    /** Deletes the record, as if the lease had never been acquired. */
    void clear(Txn<ByteBuffer> txn) {
        table.delete(txn, key);
        last = Optional.empty();
    }

    /**
     * Records an acquisition.
     *
     * @param entryTerm the term of its log entry
     * @throws PgraftException if the node was no longer the leader of the current term
     */
    void acquire(Txn<ByteBuffer> txn, Request.Acquire request, long entryTerm) throws PgraftException {
        if (request.term() != entryTerm) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "the leader lease was requested in term " + request.term() + ", but the log is in term "
                            + entryTerm);
        }
        if (request.leaseMillis() <= 0) {
            throw new PgraftException(SqlState.BAD_ARGUMENT, "the duration of the leader lease must be positive");
        }
        write(txn, new LeaderLeaseRecord(request.node(), request.term(), request.leaseMillis(), false));
    }

    /**
     * Records the release of the lease.
     *
     * @throws PgraftException if the last acquisition was another one
     */
    void release(Txn<ByteBuffer> txn, Request.Release request) throws PgraftException {
        final LeaderLeaseRecord held = last.orElse(null);
        if (held == null || held.node() != request.node() || held.term() != request.term()) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "the last acquisition of the leader lease was not by node " + request.node() + " in term "
                            + request.term());
        }
        write(txn, new LeaderLeaseRecord(held.node(), held.term(), held.leaseMillis(), true));
    }

    private void write(Txn<ByteBuffer> txn, LeaderLeaseRecord lease) {
        final ByteBuffer bytes = Messages.encode(LeaderLeaseRecordProto.newBuilder()
                .setNode(lease.node())
                .setTerm(lease.term())
                .setLeaseMillis(lease.leaseMillis())
                .setReleased(lease.released()));
        table.reserve(txn, key, bytes.remaining()).put(bytes);
        last = Optional.of(lease);
    }
}
