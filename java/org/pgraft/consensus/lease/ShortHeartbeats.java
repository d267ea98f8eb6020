package org.pgraft.consensus.lease;

import java.util.concurrent.TimeUnit;

/**
 * When a heartbeat may bypass Ratis. A short heartbeat contains only the time of sending. It stands for the last full
 * message on its connection, without the entries.
 *
 * <p>The leader sends one if a full heartbeat would say nothing new. The follower records the contact in Ratis, and
 * then confirms its term as in any response. If it does not follow that leader in that term, it passes a full heartbeat
 * to Ratis instead.
 *
 * <p>Immutable. An instance is what a follower has reported in its last response to a full message.
 *
 * @param sentNanos when that message was sent
 * @param nextIndex the index after the follower's last entry
 * @param commitIndex the last entry of which the follower knows that it is committed
 */
public record ShortHeartbeats(long sentNanos, long nextIndex, long commitIndex) {
    /** The follower has not responded, or its log does not match. */
    public static final ShortHeartbeats NONE = new ShortHeartbeats(0, -1, -1);

    /** After this time, a heartbeat passes through Ratis on both nodes. So neither can hang unnoticed. */
    private static final long NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /** On the leader: whether the next heartbeat may be short. The indexes are those of the leader's log. */
    public boolean maySend(long nowNanos, long leaderNextIndex, long leaderCommitIndex) {
        return nextIndex == leaderNextIndex && commitIndex == leaderCommitIndex && nowNanos - sentNanos < NANOS_MAX;
    }

    /**
     * On a follower: whether it may record the contact without Ratis.
     *
     * @param leader the leader that this node follows; 0 if there is none
     */
    public static boolean mayAccept(int sender, long senderTerm, int leader, long term) {
        return sender == leader && senderTerm == term;
    }
}
