package org.pgraft.node.runtime;

/**
 * Publishes the leader lease. In the server, the lease is a word in shared memory that sessions read.
 *
 * <p>{@link #publish} and {@link #clear} are called under the lock of {@code LeaderLease}. Each call must be visible to
 * other processes when it returns, and must not block.
 */
public interface LeasePublisher {
    /** The lease ended because this node could no longer rely on it. */
    int CLEARED = 1;

    /** The lease was released through the log. */
    int RELEASED = 2;

    /**
     * Starts or extends the lease of a term. Within a term, the expiry never decreases.
     *
     * @param term the Raft term in which this node was elected
     * @param expiryNanos expiry on the {@link BootClock}
     * @return false if the lease has already expired. Then nothing was published
     */
    boolean publish(long term, long expiryNanos);

    /**
     * Sets the store that sessions may read. Called before this node can acquire a lease for the contents of that
     * store. Calls do not overlap, but may come from another thread than those of the other methods.
     *
     * @param generation generation of the store, 0 if none may be read
     */
    void publishStore(long generation);

    /**
     * Ends the lease immediately, if there is one.
     *
     * @param reason {@link #CLEARED} or {@link #RELEASED}
     */
    void clear(int reason);
}
