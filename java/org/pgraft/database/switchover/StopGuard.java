package org.pgraft.database.switchover;

import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.RestartDecision;

/**
 * Decides whether a shutdown of this server would end the majority of a cluster that works. It then waits for up to
 * {@code pgraft.stop_wait}. Without a primary, waiting would not help.
 *
 * <p>Not thread-safe; the thread of the rounds of failover.
 */
public final class StopGuard {
    /** The last decision lasts through a change of the leader or the primary. */
    private static final long VALID_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Within this time, a member has begun its shutdown, and the leader's answer has reached the next one. */
    private static final long STOP_NANOS = TimeUnit.SECONDS.toNanos(4);

    /**
     * Members that wait for the same one must not stop together when it returns. Each waits this much longer than the
     * one with the next lower id, which is enough to learn whether that one has stopped.
     */
    private final long turnNanos;

    private long servedNanos;
    private long neededNanos;
    private long untilNanos;

    /** @param silenceNanos how long the leader still counts a member that has stopped */
    public StopGuard(long silenceNanos) {
        turnNanos = STOP_NANOS + silenceNanos;
    }

    /**
     * Returns until when a shutdown waits, unless a later call extends that.
     *
     * @param answered whether {@code seen} is a recent answer of the leader
     */
    public long neededUntil(int self, Set<Integer> voters, LeaderView seen, boolean answered, long now) {
        final long turn = voters.stream().filter(node -> node < self).count() * turnNanos;
        if (answered && seen.served()) {
            servedNanos = now;
            if (voters.contains(self) && !RestartDecision.canSpare(self, voters, seen)) {
                neededNanos = now;
                untilNanos = now + VALID_NANOS + turn;
            } else {
                untilNanos = Math.min(untilNanos, neededNanos + turn);
            }
        } else if (now < untilNanos) {
            // The member before this one can have been the primary or the leader. The election needs this one.
            untilNanos = servedNanos + VALID_NANOS + turn;
        }
        return untilNanos;
    }
}
