package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.GetOp;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.Limits;
import org.pgraft.shared.os.CorruptFileException;

/**
 * The results of the last batches of each node. A batch that is proposed again receives its first result and is not
 * applied twice. Only results of a node's newest run are stored, and of these the last {@link #RESULTS_MAX}. The
 * outcome of an older batch is unknown.
 *
 * <p>Table "dedupe": node (4), run (8), batch number (8) to the result. The newest batch of each node is also in
 * memory.
 *
 * <p>Not thread-safe; apply thread only.
 */
final class Dedupe {
    /** Number of stored results for each node. A node has far fewer batches in flight. */
    static final int RESULTS_MAX = 64;

    /** Maximum size of all stored results, in the largest cluster. */
    static final long RESULTS_BYTES_MAX = (long) RESULTS_MAX * Limits.BATCH_RESULT_BYTES_MAX * Limits.MEMBERS_MAX;

    private static final int NODE = 0;
    private static final int START = 4;
    private static final int SEQ = 12;
    private static final int KEY_BYTES = 20;

    /** How to handle a batch. */
    enum Status {
        /** It was not applied before. */
        NEW,
        /** It was applied, and its result is stored. */
        REPEATED,
        /** It may have been applied, but its result would no longer be stored. */
        TOO_OLD
    }

    private record Newest(long start, long seq) {}

    private final Dbi<ByteBuffer> table;
    private final Map<Integer, Newest> newest = new HashMap<>();
    private final ByteBuffer key = ByteBuffer.allocateDirect(KEY_BYTES);

    Dedupe(Dbi<ByteBuffer> table) {
        this.table = table;
    }

    /** Reads the newest batch of each node. */
    void load(Txn<ByteBuffer> txn) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            for (boolean found = cursor.first(); found; found = cursor.next()) {
                final ByteBuffer at = cursor.key();
                if (at.remaining() != KEY_BYTES) {
                    throw CorruptFileException.unchecked("the key of a stored batch result is invalid");
                }
                // The table is ordered, so the last entry of a node is its newest.
                newest.put(at.getInt(NODE), new Newest(at.getLong(START), at.getLong(SEQ)));
            }
        }
    }

    /** Decides how to handle a batch. */
    Status check(Txn<ByteBuffer> txn, Batch batch) {
        final Newest known = newest.get(batch.node());
        if (known == null || batch.start() > known.start()) {
            return Status.NEW;
        }
        if (batch.start() < known.start() || batch.seq() <= known.seq() - RESULTS_MAX) {
            return Status.TOO_OLD;
        }
        return batch.seq() <= known.seq() && result(txn, batch) != null ? Status.REPEATED : Status.NEW;
    }

    /** The stored result of a batch, as a view of the memory map; null if there is none. */
    ByteBuffer result(Txn<ByteBuffer> txn, Batch batch) {
        return table.get(txn, key(batch.node(), batch.start(), batch.seq()));
    }

    /** Stores the result of a new batch and deletes results that are now too old. */
    void store(Txn<ByteBuffer> txn, Batch batch, ByteBuffer result) {
        final Newest known = newest.get(batch.node());
        if (known == null || batch.start() > known.start()) {
            removeNode(txn, batch.node());
            newest.put(batch.node(), new Newest(batch.start(), batch.seq()));
        } else if (batch.seq() > known.seq()) {
            newest.put(batch.node(), new Newest(batch.start(), batch.seq()));
            final long end = Math.min(batch.seq() - RESULTS_MAX, known.seq());
            for (long old = known.seq() - RESULTS_MAX + 1; old <= end; old++) {
                table.delete(txn, key(batch.node(), batch.start(), old));
            }
        }
        table.reserve(txn, key(batch.node(), batch.start(), batch.seq()), result.remaining())
                .put(0, result, result.position(), result.remaining());
    }

    /** Deletes all results of a node. */
    void removeNode(Txn<ByteBuffer> txn, int node) {
        if (newest.remove(node) == null) {
            return;
        }
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            while (cursor.get(key(node, 0, 0), GetOp.MDB_SET_RANGE)
                    && cursor.key().getInt(NODE) == node) {
                cursor.delete();
            }
        }
    }

    private ByteBuffer key(int node, long start, long seq) {
        return key.putInt(NODE, node).putLong(START, start).putLong(SEQ, seq);
    }
}
