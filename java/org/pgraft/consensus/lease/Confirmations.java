package org.pgraft.consensus.lease;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * The voters that have confirmed the term of this leader, and when. From that follows how long the leader lease is
 * valid, and since when the lease of an earlier leader has not been renewed.
 *
 * <p>A voter counts from its first answer to a lease request until it answers one without confirming the term. These
 * answers show that the voter still has its directory; its responses to log messages do not. So these count only on a
 * connection that is older than an answered request: a server cannot get another directory while a connection to it is
 * open.
 *
 * <p>Not thread-safe; guarded by the monitor of {@link LeaderLease}.
 */
final class Confirmations {
    /** Before any time on the clock. Adding a duration to it or to its negation does not overflow. */
    private static final long NEVER = Long.MIN_VALUE / 2;

    private static final class Voter {
        /** When the latest of the confirmed messages was sent. */
        private long sentNanos = NEVER;

        /** When the latest of the answered lease requests was sent. */
        private long askedNanos = NEVER;

        private long earlierNanos;

        /** Whether the voter has responded to a log message since {@link #takeResponded}. */
        private boolean responded;
    }

    private final Map<Integer, Voter> voters = new HashMap<>();

    /** Forgets all voters. Called when this node is the leader of another term. */
    void clear() {
        voters.clear();
    }

    /** Forgets a voter that does not confirm the term. */
    void remove(int node) {
        voters.remove(node);
    }

    /**
     * Adds the answer to a lease request.
     *
     * @param sentNanos time before the request was sent
     * @param earlierNanos time after which the voter has not confirmed a lower term
     */
    void answered(int node, long sentNanos, long earlierNanos) {
        final Voter voter = voters.computeIfAbsent(node, added -> new Voter());
        voter.sentNanos = Math.max(voter.sentNanos, sentNanos);
        voter.askedNanos = Math.max(voter.askedNanos, sentNanos);
        voter.earlierNanos = earlierNanos;
    }

    /**
     * Adds the response to a log message.
     *
     * @param connectedNanos time after the connection to the voter was established
     * @param sentNanos time before the message was created
     */
    void responded(int node, long connectedNanos, long sentNanos) {
        final Voter voter = voters.get(node);
        if (voter != null && voter.askedNanos >= connectedNanos) {
            voter.sentNanos = Math.max(voter.sentNanos, sentNanos);
            voter.responded = true;
        }
    }

    /** Whether a response of the voter to a log message was added since the last call. */
    boolean takeResponded(int node) {
        final Voter voter = voters.get(node);
        final boolean responded = voter != null && voter.responded;
        if (responded) {
            voter.responded = false;
        }
        return responded;
    }

    /**
     * The latest time such that a majority of each configuration has confirmed messages that were sent then or later.
     */
    long confirmedNanos(List<Set<Integer>> configurations) {
        return reachedByMajorities(configurations, voter -> voter.sentNanos);
    }

    /**
     * The earliest time such that a majority of each configuration has confirmed no lower term since then. Far in the
     * future if no such majority has answered.
     */
    long earlierNanos(List<Set<Integer>> configurations) {
        return -reachedByMajorities(configurations, voter -> -voter.earlierNanos);
    }

    /** The highest value that a majority of each configuration has reached. */
    private long reachedByMajorities(List<Set<Integer>> configurations, ToLongFunction<Voter> value) {
        long reached = configurations.isEmpty() ? NEVER : Long.MAX_VALUE;
        for (Set<Integer> configuration : configurations) {
            final long[] ascending = new long[configuration.size()];
            int count = 0;
            for (Integer node : configuration) {
                final Voter voter = voters.get(node);
                ascending[count++] = voter == null ? NEVER : value.applyAsLong(voter);
            }
            Arrays.sort(ascending);
            reached = Math.min(reached, ascending[(ascending.length - 1) / 2]);
        }
        return reached;
    }
}
