package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * Requests on TTL leases, which work like those of etcd: keys are attached to a lease when they are put, and are
 * deleted when the lease expires or is revoked. They are unrelated to the leader lease. Immutable.
 */
public sealed interface LeaseRequest extends Request {
    /** The lease of a key without a lease. */
    long NONE = 0;

    /** Grants a lease. Body: time to live in milliseconds (8). Response: lease (8). */
    record Grant(long ttlMillis) implements LeaseRequest {
        @Override
        public String describe() {
            return ttlMillis + " ms";
        }

        static Grant read(WireReader in) throws PgraftException {
            final Grant grant = new Grant(in.i64());
            Checks.timeToLive(grant.ttlMillis);
            return grant;
        }
    }

    /** Revokes a lease and deletes its keys. Body: lease (8). Response: revision (8), number of deleted keys (8). */
    record Revoke(long lease) implements LeaseRequest {
        @Override
        public String describe() {
            return "lease " + lease;
        }
    }

    /**
     * Removes leases that the leader of that term found expired, and deletes their keys. Leases that no longer exist
     * are skipped. Body: term (8), number of leases (2), leases (8 each).
     */
    record Expire(long term, List<Long> leases) implements LeaseRequest {
        @Override
        public ByteBuffer encode() {
            return Requests.header(op()).i64(term).list(leases, WireWriter::i64).done();
        }

        @Override
        public String describe() {
            return "leases " + leases;
        }

        static Expire read(WireReader in) throws PgraftException {
            final Expire expire = new Expire(in.i64(), in.list(WireReader::i64));
            Checks.count(expire.leases.size(), Limits.LEASES_MAX, "leases");
            return expire;
        }
    }

    /** Renews a lease. Body: lease (8). Response: time to live in milliseconds (8). */
    record KeepAlive(long lease) implements LeaseRequest {}

    /**
     * Lists all leases. Response: number of leases (4), then for each: lease (8), time to live (8) and remaining time
     * (8) in milliseconds, number of keys (4), time of the grant in milliseconds of the Unix epoch (8).
     */
    record ListAll() implements LeaseRequest {}

    /** Lists the keys of a lease. Body: lease (8). Response: number of keys (4), keys. */
    record Keys(long lease) implements LeaseRequest {}
}
