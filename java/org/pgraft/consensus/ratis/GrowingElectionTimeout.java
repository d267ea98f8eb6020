package org.pgraft.consensus.ratis;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.TimeDuration;

/**
 * Doubles the election timeout after each failed election. A vote takes several fsyncs, on the candidate and on the
 * voter. With a fixed timeout and a slow disk, each election would be abandoned before its votes arrive.
 *
 * <p>An election has succeeded when this node has applied an entry of its term. Then the configured timeout applies
 * again. A node that reaches no majority fails in the pre-vote and keeps its term, so its timeout does not grow.
 *
 * <p>Three waits grow: a candidate waits longer for votes, a voter for the winner, and the winner for its followers.
 * The leases, the heartbeats and the wait for a known leader ({@link ElectionTimer}) stay the same. No rule of Raft or
 * of the leases depends on when an election starts.
 *
 * <p>Works around Ratis 3.3.1, which reads its timeouts from an immutable object; this one replaces it. Remove this
 * class when Ratis has a backoff for elections. {@code SlowDiskTest} covers it.
 *
 * <p>Thread-safe. Never blocks, because Ratis calls it while it holds the lock of the group.
 */
final class GrowingElectionTimeout implements DivisionProperties {
    /** The timeout does not grow beyond this. A disk that needs longer for a vote counts as hanging. */
    static final int MILLIS_MAX = 16_000;

    /** A voter waits for two fsyncs on its disk and two on the winner's. The other two are a reserve. */
    private static final int FSYNCS_PER_ELECTION = 6;

    /**
     * What this node knows about the elections.
     *
     * @param appliedTerm the term of the last applied entry
     */
    record Progress(long term, long appliedTerm, boolean leads) {}

    private final DivisionProperties configured;
    private final Supplier<Progress> progress;
    private final LongSupplier fsyncMillis;

    /** Ratis reads the minimum and then the maximum, and fails if the timeout has shrunk in between. */
    private final ThreadLocal<Integer> lastMinimum = ThreadLocal.withInitial(() -> 0);

    private long term;

    /** The number of terms that this node has seen since the last successful election. */
    private int elections;

    private volatile boolean restartsExpected;

    /** @param fsyncMillis how long an fsync takes on this node. If that is long, the first election needs more time */
    GrowingElectionTimeout(DivisionProperties configured, Supplier<Progress> progress, LongSupplier fsyncMillis) {
        this.configured = configured;
        this.progress = progress;
        this.fsyncMillis = fsyncMillis;
        this.term = progress.get().term();
    }

    /** Replaces the timeouts of a member whose log is open. */
    static void install(RaftServer.Division member, LongSupplier fsyncMillis) {
        final Supplier<Progress> progress = () -> new Progress(
                member.getInfo().getCurrentTerm(),
                member.getStateMachine().getLastAppliedTermIndex().getTerm(),
                member.getInfo().isLeader());
        RatisInternals.setProperties(member, new GrowingElectionTimeout(member.properties(), progress, fsyncMillis));
    }

    /** See {@link org.pgraft.consensus.group.RaftGroup#expectRestarts}. */
    void expectRestarts(boolean expected) {
        restartsExpected = expected;
    }

    private synchronized int shortestMillis(Progress now) {
        if (now.term() > term) {
            elections = now.appliedTerm() >= term ? 1 : elections + 1;
            term = now.term();
        }
        final long millis = configured.minRpcTimeoutMs();
        if (elections == 0 || now.appliedTerm() >= term) {
            return (int) millis;
        }
        final long doubled = millis << Math.min(elections - 1, Short.SIZE);
        final long needed = Math.max(doubled, FSYNCS_PER_ELECTION * fsyncMillis.getAsLong());
        return (int) Math.max(millis, Math.min(needed, MILLIS_MAX));
    }

    /** Ratis uses this one to decide whether a follower still has a leader, and rejects candidates. */
    @Override
    public TimeDuration minRpcTimeout() {
        return configured.minRpcTimeout();
    }

    /** Ratis uses this one for the election timeout, and on the leader for the interval of heartbeats. */
    @Override
    public int minRpcTimeoutMs() {
        final Progress now = progress.get();
        if (now.leads()) {
            return configured.minRpcTimeoutMs();
        }
        final int millis = shortestMillis(now);
        lastMinimum.set(millis);
        return millis;
    }

    @Override
    public TimeDuration maxRpcTimeout() {
        return TimeDuration.valueOf(maxRpcTimeoutMs(), TimeUnit.MILLISECONDS);
    }

    @Override
    public int maxRpcTimeoutMs() {
        // Ratis lets a leader step down if it has no majority for this time.
        if (restartsExpected && progress.get().leads()) {
            return Math.max(MILLIS_MAX, configured.maxRpcTimeoutMs());
        }
        final long shortest = Math.max(shortestMillis(progress.get()), lastMinimum.get());
        lastMinimum.set(0);
        return (int) (shortest * configured.maxRpcTimeoutMs() / configured.minRpcTimeoutMs());
    }

    @Override
    public TimeDuration rpcSleepTime() {
        return configured.rpcSleepTime();
    }

    @Override
    public TimeDuration rpcSlownessTimeout() {
        return configured.rpcSlownessTimeout();
    }
}
