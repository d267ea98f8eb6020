package org.pgraft.database.model;

import static org.pgraft.consensus.lease.LeaseSimulation.ELECTION_MILLIS;
import static org.pgraft.consensus.lease.LeaseSimulation.LEASE_MILLIS;
import static org.pgraft.consensus.lease.LeaseSimulation.MS;

import java.nio.ByteBuffer;
import java.util.function.LongUnaryOperator;
import org.pgraft.node.proto.FailoverProtos.LeaderViewProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;

/** A bug in the primary lease. It is inserted through the options of the service and the answers of the leader. */
enum LeaseBug {
    NONE,
    /** A primary whose node refuses connections is replaced without a wait for its lease. */
    REFUSAL_SKIPS_LEASE,
    /** The primary lease is not limited by the leader lease. */
    OUTLAST_LEADER_LEASE,
    /** The primary lease counts from the answer, not from the report. */
    COUNT_FROM_ANSWER,
    /** The primary is replaced as soon as its lease has expired. */
    REPLACE_AT_EXPIRY;

    /** A leader that counts with a tiny lease does not wait for the one that is {@link #granted}. */
    long leaseMillis() {
        return this == REFUSAL_SKIPS_LEASE ? 1 : LEASE_MILLIS;
    }

    long electionMillis() {
        return this == REPLACE_AT_EXPIRY ? LEASE_MILLIS : ELECTION_MILLIS;
    }

    /** @param leaderNanos how long the leader lease is still valid */
    ByteBuffer granted(ByteBuffer answer, long leaderNanos) {
        return switch (this) {
            case REFUSAL_SKIPS_LEASE -> withLease(answer, nanos -> leaderNanos);
            case OUTLAST_LEADER_LEASE -> withLease(answer, nanos -> LEASE_MILLIS * MS);
            default -> answer;
        };
    }

    /** @param waitedNanos the time since the report */
    ByteBuffer received(ByteBuffer answer, long waitedNanos) {
        return this == COUNT_FROM_ANSWER && answer.hasRemaining()
                ? withLease(answer, nanos -> nanos + waitedNanos)
                : answer;
    }

    private static ByteBuffer withLease(ByteBuffer answer, LongUnaryOperator change) {
        try {
            final LeaderViewProto view = Messages.decode(answer.duplicate(), LeaderViewProto.parser(), "answer");
            return view.getLeaseNanos() == 0
                    ? answer
                    : Messages.encode(view.toBuilder().setLeaseNanos(change.applyAsLong(view.getLeaseNanos())));
        } catch (PgraftException e) {
            throw new AssertionError(e);
        }
    }
}
