package org.pgraft.store;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.TxnOp;

/**
 * Rejects puts that exceed the quota, on all nodes alike.
 *
 * <p>Locks, elections and leases must keep working when an application has filled the store. So there is a reserve
 * beyond the quota. Keys of locks and elections may use all of it, other keys with a lease half of it.
 *
 * <p>Immutable.
 */
record Quota(KeySpace keys, Counters counters) {
    private static final long RESERVED_PART = 16;
    private static final long RESERVE_BYTES_MAX = 16L << 20;

    /** Key prefixes of locks and elections. The extension's SQL script uses the same prefixes. */
    private static final List<ByteBuffer> QUEUES = List.of(ascii("/pgraft/lock/"), ascii("/pgraft/election/"));

    private static ByteBuffer ascii(String text) {
        return ByteBuffer.wrap(text.getBytes(StandardCharsets.US_ASCII)).asReadOnlyBuffer();
    }

    /** The size of the reserve for a quota, in bytes. */
    static long reserve(long quota) {
        return Math.min(Math.min(quota / RESERVED_PART, RESERVE_BYTES_MAX), Long.MAX_VALUE - quota);
    }

    /** @throws PgraftException if there is no room for the key even without history */
    void check(ByteBuffer key, ByteBuffer value, long lease) throws PgraftException {
        check(charge(key, value), limit(key, lease));
    }

    /** @throws PgraftException if there is no room for all puts together even without history */
    void check(List<TxnOp> ops) throws PgraftException {
        long charge = 0;
        long limit = Long.MAX_VALUE;
        for (TxnOp op : ops) {
            if (op instanceof Request.Put put) {
                charge += charge(put.key(), put.value());
                limit = Math.min(limit, limit(put.key(), put.lease()));
            }
        }
        if (charge > 0) {
            check(charge, limit);
        }
    }

    /** Drops history that no longer fits in addition to the keys. */
    void trimHistory() {
        final long quota = counters.get(Counter.QUOTA);
        keys.makeRoom(0, quota + reserve(quota));
    }

    private static long charge(ByteBuffer key, ByteBuffer value) {
        return Layout.charge(key.remaining(), value.remaining());
    }

    /** Maximum size of the store after a put of this key, in bytes. */
    private long limit(ByteBuffer key, long lease) {
        final long quota = counters.get(Counter.QUOTA);
        if (lease == LeaseRequest.NONE) {
            return quota;
        }
        return quota + (isQueue(key) ? reserve(quota) : reserve(quota) / 2);
    }

    private static boolean isQueue(ByteBuffer key) {
        return QUEUES.stream()
                .anyMatch(prefix -> key.remaining() >= prefix.remaining()
                        && key.slice(key.position(), prefix.remaining()).equals(prefix));
    }

    private void check(long charge, long limit) throws PgraftException {
        if (!keys.makeRoom(charge, limit)) {
            throw new PgraftException(
                    SqlState.STORE_FULL,
                    "the store is full",
                    "The keys and values, including storage overhead, use the whole quota. Nothing was changed.",
                    "Delete keys, or increase pgraft.max_store_size on all members and restart them.");
        }
    }
}
