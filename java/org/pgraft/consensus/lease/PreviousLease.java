package org.pgraft.consensus.lease;

import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.store.LeaderLeaseRecord;

/**
 * What a new leader knows about the lease of its predecessor. This is the last committed acquisition, which a new
 * leader always has in its log (Raft paper, section 5.4).
 *
 * <p>Callers of {@link #elected} and {@link #answered} hold the monitor of {@link LeaderLease}. Any thread may call the
 * other methods.
 */
final class PreviousLease {
    private final int self;
    private final LeaseQuorum quorum;

    /** If another leader released its lease early, what it has granted to others can be valid until this time. */
    private volatile long grantedUntil;

    /** See {@link LeaderLease#failedLeader}. */
    private volatile int failedLeader;

    PreviousLease(int self, LeaseQuorum quorum) {
        this.self = self;
        this.quorum = quorum;
    }

    /**
     * How long a new leader must wait before it may acquire the lease: from its election, or from the last confirmation
     * of the previous lease.
     */
    long waitNanos() {
        final Optional<LeaderLeaseRecord> last = quorum.lastAcquired();
        if (last.isEmpty() || last.get().released() || last.get().node() == self) {
            // An older lease of this node needs no wait: it is in the same word of shared memory, or was cleared at the
            // start.
            return 0;
        }
        return expiryNanos(last.get());
    }

    private static long expiryNanos(LeaderLeaseRecord lease) {
        return (long) (TimeUnit.MILLISECONDS.toNanos(lease.leaseMillis()) * (1 + BootClock.RATE_TOLERANCE));
    }

    /** Called when this node is the leader and has applied an entry of its term. */
    void elected(long electedNanos) {
        final Optional<LeaderLeaseRecord> other = quorum.lastAcquired().filter(last -> last.node() != self);
        failedLeader = other.filter(last -> !last.released())
                .map(LeaderLeaseRecord::node)
                .orElse(0);
        other.filter(LeaderLeaseRecord::released).ifPresent(last -> grantedUntil = electedNanos + expiryNanos(last));
    }

    /** Called when a voter has confirmed the term of this node. */
    void answered(int node) {
        failedLeader = node == failedLeader ? 0 : failedLeader;
    }

    /**
     * The duration for the acquisition of this node. The next leader knows only that entry, and what the last one has
     * granted can last longer than a lease of this node.
     */
    long durationToRecord(long leaseNanos, long now) {
        return Math.max(leaseNanos, (long) ((grantedUntil - now) / (1 + BootClock.RATE_TOLERANCE)));
    }

    long grantedUntilNanos() {
        return grantedUntil;
    }

    int failedLeader() {
        return failedLeader;
    }
}
