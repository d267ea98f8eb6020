package org.pgraft.consensus.proposal;

import java.util.concurrent.TimeUnit;

/**
 * Decides when the next batch is sent. The cost of a batch hardly depends on its number of requests, and sessions often
 * send the next request as soon as they receive a response. So after a batch has completed, the next one waits for
 * these sessions. The wait ends when enough requests are waiting, when no more arrive for a while, or after the
 * duration of the previous batch. With few sessions, it waits for all of them. With many sessions, it waits for half of
 * them, so that one half prepares requests while the other half's batch is in flight. This is similar to
 * {@code commit_delay} in PostgreSQL, but needs no setting. A single session never waits.
 *
 * <p>Not thread-safe. Times are in nanoseconds of one clock.
 */
final class GroupCommit {
    /** The wait ends if no request arrives during this fraction of the previous batch's duration. */
    private static final int CHECKS_PER_BATCH = 4;

    /** Up to this number of sessions, a batch waits for all of them. */
    private static final int FEW_SESSIONS = 8;

    /**
     * Upper limit for the wait. The duration of a batch with a large value, or without a leader, does not show how soon
     * sessions write again.
     */
    private static final long WAIT_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(10);

    private int expected;
    private long completed;
    private long wait;
    private int lastWaiting;

    /**
     * Called when a batch has completed and no other one is in flight.
     *
     * @param requests number of requests in the batch
     * @param waiting number of requests that arrived in the meantime
     * @param durationNanos duration of the batch
     */
    void completed(int requests, int waiting, long durationNanos, long now) {
        final int sessions = requests + waiting;
        expected = Math.max(Math.min(sessions, FEW_SESSIONS), sessions / 2);
        completed = now;
        wait = Math.min(durationNanos, WAIT_NANOS_MAX);
        lastWaiting = -1;
    }

    /** Number of waiting requests at which the batch is sent. */
    int expected() {
        return expected;
    }

    /**
     * How long to wait until this method is called again; 0 if the batch must be sent now.
     *
     * @param waiting number of waiting requests, at least 1
     */
    long nanosToWait(int waiting, long now) {
        final long left = completed + wait - now;
        if (waiting >= expected || left <= 0 || waiting == lastWaiting) {
            expected = 0;
            return 0;
        }
        lastWaiting = waiting;
        return Math.min(left, Math.max(1, wait / CHECKS_PER_BATCH));
    }
}
