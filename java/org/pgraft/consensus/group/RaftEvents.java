package org.pgraft.consensus.group;

import java.util.Set;
import org.pgraft.store.LogPosition;
import org.pgraft.store.Store;

/**
 * Receives what happens in the Raft group. Called on its threads. Implementations may write a small file, but must not
 * block otherwise.
 */
public interface RaftEvents {
    /** The store that opens next was rebuilt, and may contain fewer entries than this node had applied before. */
    void storeRebuilt();

    /** The store is open. After the installation of a snapshot, it has a new directory. */
    void storeOpened(Store store);

    /** The store is closed, temporarily or permanently. */
    void storeClosed();

    /** This node is the leader and has applied an entry of its term. */
    void leaderReady();

    /** This node is not the leader, or no longer. */
    void leaderLost();

    /** There is a leader in the current term. */
    void leaderElected(int leader);

    /**
     * A configuration was applied.
     *
     * @param voters ids of its voters
     * @param before ids of the previous voters during a change; otherwise empty
     * @param again whether this node had already applied it before it started
     */
    void configurationChanged(Set<Integer> voters, Set<Integer> before, boolean again);

    /** The store with a snapshot from the leader is open. It replaces log entries. */
    void snapshotOpened(LogPosition position);

    /** The store contains the entries up to an index. */
    void applied(long index);

    /**
     * A follower has responded to a log message. Called on the {@link RaftGroup#logThread}.
     *
     * @param term the term of the follower, which it has confirmed
     * @param connectedNanos time on the engine's clock after the connection was established
     * @param sentNanos time on the engine's clock before the message was created that the follower has answered
     */
    void followerResponded(int follower, long term, long connectedNanos, long sentNanos);

    /** This node cannot continue, because its log or its store failed. */
    void failed(Throwable cause);
}
