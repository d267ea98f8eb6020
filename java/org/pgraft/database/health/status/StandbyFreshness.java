package org.pgraft.database.health.status;

import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.shared.health.ServerState;

/**
 * What a standby has seen since its start. Its files and its store survive a restart and a partition, and so does the
 * state that the leader last knew. They can be of any age, so no health check passes because of them alone.
 *
 * <p>One thread calls {@link #see}, any thread the other methods.
 */
public final class StandbyFreshness {
    /** An election normally takes less. */
    private static final long VALID_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The end of the primary's WAL when this server has first heard of it. */
    private long wanted = Long.MAX_VALUE;

    private volatile boolean streamed;
    private volatile long currentUntilNanos = Long.MIN_VALUE;

    /** @param answeredNanos when the answer of the leader has arrived */
    public void see(ServerReport own, FailoverState state, LeaderView seen, long answeredNanos) {
        if (seen.version() > state.version()) {
            return;
        }
        final boolean streams = own.upstream().receiving();
        if (streams) {
            streamed = true;
        }
        final LeaderView.Server primary = seen.servers().get(state.primary());
        if (primary != null) {
            // The next primary can have less.
            wanted = Math.min(wanted, primary.end());
        }
        if (streamed && own.end().position() >= wanted && (streams || !seen.served())) {
            currentUntilNanos = answeredNanos + VALID_NANOS;
        }
    }

    /** Whether the server has streamed from the current primary, or from an earlier one since its start. */
    public boolean hasStreamed() {
        return streamed;
    }

    /**
     * Whether the server has replayed what it had missed before its start, and has recently been in contact with the
     * leader and the primary. Otherwise it cannot rely on its place in the quorum.
     */
    public boolean isCurrent(long nowNanos) {
        return nowNanos < currentUntilNanos;
    }

    /** Replaces a state that the leader knows from before the start of the server. */
    public ServerState correct(ServerState shown, ServerReport own) {
        final boolean earlier = shown == ServerState.STREAMING || shown == ServerState.RUNNING;
        return earlier && !streamed && own.role() == ServerReport.Role.STANDBY ? ServerState.STARTING : shown;
    }
}
