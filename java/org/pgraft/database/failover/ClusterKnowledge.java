package org.pgraft.database.failover;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ReplayLag;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.store.VersionedRecord;

/**
 * What this node knows about the cluster: the replicated state, and the last answer of the leader. It also proposes
 * changes of the state.
 *
 * <p>Threads: that of the rounds calls {@link #readState} and {@link #propose}; any thread may call the rest.
 */
final class ClusterKnowledge {
    private static final long PROPOSAL_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** After this time without an answer, a leader does not respond. An idle node asks rarely. */
    private static final long SILENCE_NANOS = TimeUnit.MILLISECONDS.toNanos(Pace.IDLE.millis + 3000);

    private final int self;
    private final ClusterAccess group;
    private final Runnable requestRound;
    private final BootClock clock;
    private volatile FailoverState state = FailoverState.INITIAL;
    private volatile LeaderView view = LeaderView.NONE;
    private volatile long answeredNanos;
    private CompletableFuture<ByteBuffer> proposal = CompletableFuture.completedFuture(null);

    /** @param requestRound called when a proposal was accepted */
    ClusterKnowledge(int self, ClusterAccess group, Runnable requestRound, BootClock clock) {
        this.self = self;
        this.group = group;
        this.requestRound = requestRound;
        this.clock = clock;
    }

    /** The state that the last round has read. */
    FailoverState state() {
        return state;
    }

    /** The last answer of the leader. */
    LeaderView view() {
        return view;
    }

    void answered(LeaderView answer) {
        view = answer;
        answeredNanos = clock.nanos();
    }

    /** How long the leader has not answered. */
    long silenceNanos() {
        return clock.nanos() - answeredNanos;
    }

    /** Whether a leader with a lease answers the reports of this node. */
    boolean isAnswered() {
        return view.version() != LeaderView.NONE.version() && !isLeaderSilent();
    }

    /** Whether no leader answers this node. */
    boolean isLeaderSilent() {
        return group.leader() == 0 || silenceNanos() > SILENCE_NANOS;
    }

    /** The state that this node has applied. */
    VersionedRecord stored() {
        return group.stored().orElse(VersionedRecord.NONE);
    }

    FailoverState readState() throws PgraftException {
        final VersionedRecord record = stored();
        if (record.version() > state.version()) {
            state = FailoverState.decode(record.state());
        }
        return state;
    }

    /** Decodes a record, unless the last round has done so. */
    FailoverState stateOf(VersionedRecord record) throws PgraftException {
        final FailoverState decoded = record.version() == 0 ? FailoverState.INITIAL : state;
        return record.version() == decoded.version() ? decoded : FailoverState.decode(record.state());
    }

    /** Returns false if the previous proposal has no result yet. A later round then decides again. */
    boolean propose(FailoverState next) {
        if (!proposal.isDone()) {
            return false;
        }
        proposal = record(next, PROPOSAL_NANOS);
        proposal.thenAccept(response -> {
            if (Responses.isOk(response)) {
                requestRound.run();
            }
        });
        return true;
    }

    /** Replaces the replicated state, unless it has changed meanwhile. */
    CompletableFuture<ByteBuffer> record(FailoverState next, long timeoutNanos) {
        return group.propose(ReplaceRecord.failover(next.version(), next.encode()), timeoutNanos);
    }

    /** Whether another node is the Raft leader and can act as such. */
    boolean isLedElsewhere() {
        final int current = group.leader();
        return current != 0 && current != self && group.lease().acquiredElsewhere();
    }

    /** Whether the members that respond remain a majority without this node, or all of them respond. */
    boolean othersSuffice() {
        final Set<Integer> members = group.voters();
        final long responding = members.stream()
                .filter(node -> node != self && view.servers().containsKey(node))
                .count();
        return responding > members.size() / 2 || responding == members.size() - 1;
    }

    /** Whether the replay of a standby is too far behind for a change of the primary. */
    boolean isBehind(int node) {
        final Map<Integer, LeaderView.Server> servers = view.servers();
        final LeaderView.Server source = servers.get(state.primary());
        final LeaderView.Server standby = servers.get(node);
        return source != null && standby != null && ReplayLag.isFar(standby.end(), source.end());
    }

    /** During a switch, the voters of the old site are no majority while their primary restarts. */
    boolean isAtSilentSite(int node) {
        final String target = state.orders().sites().target();
        return !target.isEmpty()
                && target.equals(state.orders().sites().of(node))
                && group.leader() != node
                && !view.servers().containsKey(node);
    }
}
