package org.pgraft.consensus.lease;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.pgraft.store.LeaderLeaseRecord;

/**
 * What {@link LeaderLease} needs: the Raft group, the replicated lease record and the other members. Methods must not
 * block, because most are called with the monitor of {@link LeaderLease} held, and on the event loop of the log.
 */
interface LeaseQuorum {
    /** The term in which this node is the leader and has applied an entry of that term; otherwise 0. */
    long readyTerm();

    /** The ids of the voters of each current configuration: two sets during a membership change, otherwise one. */
    List<Set<Integer>> configurations();

    /** Sends an empty log message to each follower. The responses renew the lease. */
    void sendHeartbeats();

    /**
     * Sends a lease request: asks a member for its current term, and for the time when it last confirmed a lower one.
     *
     * @param timeoutNanos after this time, the future fails, but possibly not before the next request to this member
     */
    CompletableFuture<LeaseAck> confirm(int node, long timeoutNanos);

    /** The same for this node. */
    LeaseAck confirmOwn();

    /** A time since which the voters have not changed, on this node's clock. */
    long votersChangedNanos();

    /** The last lease acquisition that this node has applied. */
    Optional<LeaderLeaseRecord> lastAcquired();

    /** Appends a lease acquisition. Returns true when it is committed, applied on this node, and valid. */
    CompletableFuture<Boolean> acquire(long term, long leaseMillis);

    /** Appends a lease release. Returns true when it is committed and applied on this node. */
    CompletableFuture<Boolean> release(long term);

    /** Whether the disk of the log hangs, see {@link LogStall}. */
    boolean logIsStalled();
}
