package org.pgraft.database.leader;

import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Promotion;

/**
 * Measures how long no primary has served clients. Every node does so, because it can become the leader that records
 * the time.
 *
 * <p>Not thread-safe; the thread of {@code FailoverService}.
 */
public final class OutageMeter {
    /** The current epoch, and the first version of the state that this node has seen in it. */
    private long epoch;

    private long epochVersion;

    /** The epoch of the last primary that served clients, and when it was last known to do so. */
    private long servedEpoch;

    private long servedNanos;
    private long millis = Promotion.UNMEASURED;
    private LeaderView last = LeaderView.NONE;

    /**
     * Learns from an answer of the leader whether there is a primary.
     *
     * @param state the current state
     * @param heardNanos see {@code ClusterAccess.heardNanos}. An idle node can see an answer only after the failure
     */
    @SuppressWarnings("ReferenceEquality") // two answers can be equal
    public void see(LeaderView answer, FailoverState state, long heardNanos, long nowNanos) {
        if (epoch != state.epoch()) {
            epoch = state.epoch();
            epochVersion = state.version();
        }
        // An earlier answer is about the last primary. During a switchover, its lease has not expired yet. A later
        // answer can be about the next primary. It counts when this node has the same version.
        if (answer == last
                || !answer.served()
                || answer.version() < epochVersion
                || answer.version() > state.version()) {
            return;
        }
        if (servedEpoch != epoch) {
            millis = servedEpoch == 0 ? Promotion.UNMEASURED : TimeUnit.NANOSECONDS.toMillis(nowNanos - servedNanos);
            servedEpoch = epoch;
        }
        servedNanos = heardNanos == 0 ? nowNanos : heardNanos;
        last = answer;
    }

    /** Returns {@link Promotion#outageMillis} of an epoch; empty if its primary does not serve clients yet. */
    public OptionalLong before(long elected) {
        return servedEpoch == elected ? OptionalLong.of(millis) : OptionalLong.empty();
    }
}
