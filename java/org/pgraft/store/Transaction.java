package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.List;
import org.pgraft.node.protocol.Bytes;
import org.pgraft.node.protocol.Comparison;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.TxnOp;
import org.pgraft.node.protocol.WireWriter;

/**
 * Applies a transaction with etcd's semantics. All comparisons are evaluated before the first operation. Then the
 * operations of one branch run in order, and a range sees the writes before it. All changes have the same revision; a
 * transaction without changes does not use a revision.
 *
 * <p>All checks happen before the first change, so nothing has to be rolled back.
 *
 * <p>Not thread-safe; valid only during its write transaction.
 */
record Transaction(KeySpace keys, LeaseChanges leases, Quota quota, Counters counters, long timeMillis) {
    private static final int HEADER_BYTES = 16;

    /**
     * @param bytesMax maximum size of the response
     * @return the response
     * @throws PgraftException if the transaction is rejected; nothing was changed
     */
    ByteBuffer run(Request.Txn request, int bytesMax) throws PgraftException {
        final boolean succeeded = holds(request.comparisons());
        final List<TxnOp> ops = succeeded ? request.success() : request.failure();
        final long before = counters.get(Counter.REVISION);
        checkSize(ops, before, bytesMax);
        leases.checkPuts(ops);
        quota.check(ops);

        final WireWriter out = Responses.begin().flag(succeeded);
        final int revisionAt = out.length();
        out.i64(before).u16(ops.size());
        int changes = 0;
        for (TxnOp op : ops) {
            if (op instanceof Request.Put put) {
                keys.put(put.key(), put.value(), put.lease(), before + 1, changes++, timeMillis);
                out.u8(TxnOp.PUT);
            } else if (op instanceof Request.Delete delete) {
                final int deleted = keys.delete(delete.keys(), before + 1, changes, timeMillis);
                changes += deleted;
                out.u8(TxnOp.DELETE).i64(deleted);
            } else if (op instanceof Request.Range range) {
                out.u8(TxnOp.RANGE);
                RangeReader.write(
                        keys.versions(), range.at(changes == 0 ? before : before + 1), out, bytesMax, changes == 0);
            }
        }
        if (changes > 0) {
            counters.set(Counter.REVISION, before + 1);
            out.i64At(revisionAt, before + 1);
        }
        return out.done();
    }

    private boolean holds(List<Comparison> comparisons) {
        for (Comparison comparison : comparisons) {
            if (!holds(comparison)) {
                return false;
            }
        }
        return true;
    }

    private boolean holds(Comparison comparison) {
        final Versions versions = keys.versions();
        final boolean exists = versions.live(comparison.key());
        final Comparison.Relation relation = comparison.relation();
        return switch (comparison.target()) {
            case VALUE -> exists && relation.holds(Bytes.compare(versions.value(), comparison.value()));
            case VERSION -> relation.holds(Long.compare(exists ? versions.version() : 0, comparison.number()));
            case CREATE_REVISION ->
                relation.holds(Long.compare(exists ? versions.createRevision() : 0, comparison.number()));
            case MOD_REVISION -> relation.holds(Long.compare(exists ? versions.revision() : 0, comparison.number()));
            case LEASE -> relation.holds(Long.compare(exists ? versions.lease() : 0, comparison.number()));
        };
    }

    /**
     * Rejects a branch with changes if its result could be too long. A range may see keys that the branch puts, so all
     * puts of the branch are added to the size of each range. The estimate can be too low for a range with a limit
     * after a deletion, which may return longer values; such a result is truncated and marked as incomplete.
     */
    private void checkSize(List<TxnOp> ops, long revision, int bytesMax) throws PgraftException {
        boolean changes = false;
        long puts = 0;
        for (TxnOp op : ops) {
            changes |= !(op instanceof Request.Range);
            if (op instanceof Request.Put put) {
                puts += RangeReader.rowBytes(put.key().remaining(), put.value().remaining());
            }
        }
        if (!changes) {
            return;
        }
        long bytes = HEADER_BYTES + ops.size() * (1L + Long.BYTES);
        for (TxnOp op : ops) {
            if (op instanceof Request.Range range) {
                bytes += RangeReader.measure(keys.versions(), range.at(revision)) + (range.countOnly() ? 0 : puts);
                if (bytes > bytesMax) {
                    throw RangeReader.tooLong();
                }
            }
        }
    }
}
