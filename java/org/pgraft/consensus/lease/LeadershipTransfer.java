package org.pgraft.consensus.lease;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.NodeLabels;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Transfers leadership to another member (Raft dissertation, section 3.10). It releases the lease first, so that the
 * new leader does not have to wait until the lease expires.
 *
 * <p>Stateless and thread-safe, never blocks.
 *
 * @param maxTransferNanos how long a transfer may take; there is no leader during that time
 */
public record LeadershipTransfer(
        int self, RaftGroup raft, LeaderLease lease, Supplier<List<MemberStatus>> members, long maxTransferNanos) {
    private static final Logger LOG = LoggerFactory.getLogger(LeadershipTransfer.class);
    private static final int ANY_MEMBER = 0;
    private static final long STEP_DOWN_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * Transfers leadership to a reachable member.
     *
     * @param target node id, or 0 for the reachable member with the longest log
     */
    public CompletableFuture<PeerMessage.Answer> to(int target, long timeoutNanos) {
        if (target == self) {
            return CompletableFuture.completedFuture(ChangeResult.done());
        }
        final List<MemberStatus> candidates = members.get().stream()
                .filter(member -> member.nodeId() != self && member.voter())
                .filter(member -> target == ANY_MEMBER || member.nodeId() == target)
                .toList();
        final Optional<MemberStatus> successor = candidates.stream()
                .filter(member -> Boolean.TRUE.equals(member.reachable()))
                .max(Comparator.comparingLong(MemberStatus::matchIndex));
        if (successor.isEmpty() && candidates.stream().anyMatch(member -> member.reachable() == null)) {
            // A new leader may not have contacted all members yet.
            return CompletableFuture.completedFuture(ChangeResult.retry());
        }
        if (successor.isEmpty()) {
            return CompletableFuture.completedFuture(PeerMessage.Answer.refused(
                    target == ANY_MEMBER
                            ? "no other member is reachable"
                            : new NodeLabels(this::nameOf).of(target) + " is not a reachable member"));
        }
        final int next = successor.get().nodeId();
        final long term = raft.currentTerm();
        final CompletableFuture<Boolean> release = lease.release();
        return release.thenCompose(released -> raft.transferLeadership(next, Math.min(timeoutNanos, maxTransferNanos)))
                .handle((nothing, failure) -> failure == null
                        ? CompletableFuture.completedFuture(ChangeResult.done())
                        : afterFailure(next, term, !release.isCompletedExceptionally() && release.join(), failure))
                .thenCompose(answer -> answer);
    }

    /** Releases the lease and steps down. Any member may be elected. */
    public CompletableFuture<PeerMessage.Answer> stepDown() {
        return lease.release()
                .thenCompose(released -> raft.stepDown(STEP_DOWN_NANOS))
                .handle((nothing, failure) -> {
                    if (failure == null) {
                        return ChangeResult.done();
                    }
                    LOG.warn(
                            "could not step down: {}",
                            EngineThreads.cause(failure).toString());
                    return ChangeResult.incomplete();
                });
    }

    /**
     * Called after a failed transfer. If there was no election, this node acquires its lease again, which is faster
     * than an election. The request then ends with an error, because another attempt would interrupt the clients again.
     * After an election, the sender may repeat the request. If this node has won the election, it stays the leader.
     *
     * @param released whether the release is committed. Otherwise it can still arrive, so this node steps down
     */
    private CompletableFuture<PeerMessage.Answer> afterFailure(
            int next, long term, boolean released, Throwable failure) {
        LOG.warn(
                "could not transfer leadership to {}: {}",
                new NodeLabels(this::nameOf).of(next),
                EngineThreads.cause(failure).toString());
        if (raft.currentTerm() != term) {
            return CompletableFuture.completedFuture(ChangeResult.incomplete());
        }
        if (released) {
            lease.resume(term);
            return CompletableFuture.completedFuture(ChangeResult.failed(Errors.changeOutcomeUnknown()));
        }
        return raft.stepDown(STEP_DOWN_NANOS).handle((gone, failed) -> {
            if (failed != null) {
                LOG.warn("could not step down: {}", EngineThreads.cause(failed).toString());
            }
            return ChangeResult.failed(Errors.changeOutcomeUnknown());
        });
    }

    private String nameOf(int node) {
        return members.get().stream()
                .filter(member -> member.nodeId() == node)
                .map(MemberStatus::name)
                .findAny()
                .orElse("");
    }
}
