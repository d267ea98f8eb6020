package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.KeyRange;
import org.pgraft.node.protocol.LeaseRequest;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.protocol.TxnOp;

/**
 * Grants and removes TTL leases, and checks whether puts may use a lease. The keys of a removed lease are deleted at
 * one revision.
 *
 * <p>Not thread-safe; valid only during its write transaction.
 */
record LeaseChanges(Txn<ByteBuffer> txn, KeySpace keys, TtlLeases leases, Counters counters, long timeMillis) {
    private static final ByteBuffer NO_END = ByteBuffer.allocate(0);

    /** @throws PgraftException if there are too many leases */
    ByteBuffer grant(LeaseRequest.Grant request) throws PgraftException {
        if (leases.all().size() >= Limits.LEASES_MAX) {
            throw new PgraftException(
                    SqlState.LIMIT_EXCEEDED,
                    "too many leases",
                    "The limit is " + Limits.LEASES_MAX + ".",
                    "Attach several keys to one lease, and revoke leases that are no longer needed.");
        }
        final long id = counters.get(Counter.LAST_LEASE) + 1;
        counters.set(Counter.LAST_LEASE, id);
        leases.write(txn, new TtlLease(id, request.ttlMillis(), timeMillis, 0));
        return Responses.number(id);
    }

    /** @throws PgraftException if the lease does not exist */
    ByteBuffer revoke(LeaseRequest.Revoke request) throws PgraftException {
        final long before = counters.get(Counter.REVISION);
        final int deleted = remove(leases.require(request.lease()), before + 1, 0);
        final long after = deleted > 0 ? before + 1 : before;
        counters.set(Counter.REVISION, after);
        return Responses.begin().i64(after).i64(deleted).done();
    }

    /**
     * @param entryTerm the term of the log entry
     * @throws PgraftException if the leader that found them expired was no longer the leader: a later leader may have
     *     renewed them
     */
    void expire(LeaseRequest.Expire request, long entryTerm) throws PgraftException {
        if (request.term() != entryTerm) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "the leases expired in term " + request.term() + ", but the log is in term " + entryTerm);
        }
        final long before = counters.get(Counter.REVISION);
        int deleted = 0;
        for (long id : request.leases()) {
            final Optional<TtlLease> lease = leases.find(id);
            if (lease.isPresent()) {
                deleted += remove(lease.get(), before + 1, deleted);
            }
        }
        counters.set(Counter.REVISION, deleted > 0 ? before + 1 : before);
    }

    /**
     * Deletes the keys of a lease, then the lease.
     *
     * @param revision the new revision, used if there are keys
     * @param firstSub the number of the first change within it
     * @return the number of deleted keys
     */
    private int remove(TtlLease lease, long revision, int firstSub) {
        int deleted = 0;
        for (ByteBuffer key : keys.versions().attachedTo(lease.id())) {
            deleted += keys.delete(new KeyRange(key, NO_END), revision, firstSub + deleted, timeMillis);
        }
        leases.remove(txn, lease.id());
        return deleted;
    }

    /**
     * Checks the lease of a put.
     *
     * @throws PgraftException if the lease does not exist or has too many keys
     */
    void checkPut(long lease) throws PgraftException {
        if (lease != LeaseRequest.NONE) {
            check(lease, 1);
        }
    }

    /**
     * Checks the leases of a transaction.
     *
     * @param ops the operations of the branch that is taken
     */
    void checkPuts(List<TxnOp> ops) throws PgraftException {
        final Map<Long, Integer> puts = new HashMap<>();
        for (TxnOp op : ops) {
            if (op instanceof Request.Put put && put.lease() != LeaseRequest.NONE) {
                puts.merge(put.lease(), 1, Integer::sum);
            }
        }
        for (Map.Entry<Long, Integer> of : puts.entrySet()) {
            check(of.getKey(), of.getValue());
        }
    }

    /**
     * Keys that are already attached to the lease are counted again. This rejects a few puts early, but avoids a
     * lookup.
     */
    private void check(long id, int puts) throws PgraftException {
        final TtlLease lease = leases.require(id);
        if (lease.keys() + puts > Limits.LEASE_KEYS_MAX) {
            throw new PgraftException(
                    SqlState.LIMIT_EXCEEDED,
                    "too many keys for lease " + id,
                    "The lease has " + lease.keys() + " keys, and the request puts " + puts + ". The limit is "
                            + Limits.LEASE_KEYS_MAX + ".",
                    "Use another lease for more keys.");
        }
    }
}
