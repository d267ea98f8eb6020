package org.pgraft.consensus.membership;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.MemberChangeException;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.ChangeResult;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds a new node as a learner until it has caught up, one at a time (Raft dissertation, section 4.2.1). The leader
 * sends it the snapshot and the log, and appends the joint configuration when it has almost all entries. Until then, no
 * configuration contains the node, so it does not count for majorities.
 *
 * <p>The catch-up continues if the caller times out. A repeated call waits for the same catch-up. It ends when the
 * learner has caught up, when it has not responded for ten seconds, or when this node is no longer the leader.
 *
 * <p>Thread-safe, never blocks. There are no locks; an atomic reference holds the learner.
 */
final class LearnerCatchUp {
    private static final Logger LOG = LoggerFactory.getLogger(LearnerCatchUp.class);

    private final RaftGroup raft;
    private final MembershipErrors errors;
    private final Supplier<List<MemberStatus>> members;
    private final AtomicReference<Learner> current = new AtomicReference<>();

    /** @param members status of the members and learners, on the leader */
    LearnerCatchUp(RaftGroup raft, Supplier<List<MemberStatus>> members, MembershipErrors errors) {
        this.errors = errors;
        this.raft = raft;
        this.members = members;
    }

    /** The node that is catching up. */
    Optional<Learner> learner() {
        return Optional.ofNullable(current.get());
    }

    /**
     * Lets a new node catch up, and then adds it to the configuration.
     *
     * @param append see {@link RaftGroup#add}
     * @return the result of {@link Learner#awaitCompletion}; empty if another node is catching up, and nothing was done
     */
    Optional<CompletableFuture<Answer>> begin(
            Member peer, boolean votes, List<Member> voters, long timeoutNanos, Runnable append) {
        final Learner learner = new Learner(peer, votes);
        if (!current.compareAndSet(null, learner)) {
            return Optional.empty();
        }
        raft.add(voters, peer, votes, append).whenComplete((nothing, failure) -> {
            current.set(null);
            if (failure == null) {
                learner.change.complete(null);
            } else {
                learner.change.completeExceptionally(failure);
            }
        });
        return Optional.of(learner.awaitCompletion(timeoutNanos));
    }

    /** A node that is catching up, or has caught up. */
    final class Learner {
        private final Member peer;
        private final boolean votes;

        /** Completes when the new configuration is committed, or when this leader has given up. */
        private final CompletableFuture<Void> change = new CompletableFuture<>();

        private Learner(Member peer, boolean votes) {
            this.votes = votes;
            this.peer = peer;
        }

        int id() {
            return peer.node();
        }

        /** Whether it is the given node with the given address and role. */
        boolean is(Member asked, boolean asVoter) {
            return peer.equals(asked) && votes == asVoter;
        }

        /** Waits for the catch-up. If the caller is about to time out, responds that it continues. */
        CompletableFuture<Answer> awaitCompletion(long timeoutNanos) {
            return awaitChange(timeoutNanos)
                    .handle((nothing, failure) -> isTimeout(failure)
                            ? ChangeResult.failed(errors.stillCatchingUp(id(), position(), lastIndex()))
                            : toResponse(failure));
        }

        /**
         * Response to another change: the sender retries after this one, or receives an error if it is about to time
         * out.
         */
        CompletableFuture<Answer> retryAfterwards(long timeoutNanos) {
            return awaitChange(timeoutNanos)
                    .handle((nothing, failure) -> isTimeout(failure)
                            ? ChangeResult.failed(errors.changeInProgress(id()))
                            : ChangeResult.retry());
        }

        private CompletableFuture<Void> awaitChange(long timeoutNanos) {
            return change.copy().orTimeout(ChangeResult.waitNanos(timeoutNanos), TimeUnit.NANOSECONDS);
        }

        private Answer toResponse(Throwable failure) {
            if (failure != null
                    && EngineThreads.cause(failure) instanceof MemberChangeException change
                    && change.reason() == MemberChangeException.Reason.MEMBER_SILENT) {
                LOG.warn("could not change the membership: {}", change.toString());
                return ChangeResult.failed(errors.learnerStoppedResponding(id(), peer.address()));
            }
            return ChangeResult.ofVoters(failure);
        }

        /** Last index in its log, -1 if unknown. */
        private long position() {
            return members.get().stream()
                    .filter(member -> member.nodeId() == id())
                    .mapToLong(MemberStatus::matchIndex)
                    .findAny()
                    .orElse(-1);
        }
    }

    private static boolean isTimeout(Throwable failure) {
        return failure != null && EngineThreads.cause(failure) instanceof TimeoutException;
    }

    private long lastIndex() {
        return raft.log().map(LogReader::lastIndex).orElse(-1L);
    }
}
