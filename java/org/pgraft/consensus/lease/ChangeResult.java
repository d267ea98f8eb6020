package org.pgraft.consensus.lease;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.pgraft.consensus.group.MemberChangeException;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Responses of the leader to requests that change the members or the leader. After {@link #retry}, the sender repeats
 * the request, to a new leader if there is one. After {@link #incomplete}, it also repeats the request if that is
 * allowed, and knows that something may have changed. All other responses are final.
 *
 * <p>Stateless.
 */
public final class ChangeResult {
    private static final Logger LOG = LoggerFactory.getLogger(ChangeResult.class);

    /** Time reserved for sending the response before the sender times out. */
    private static final long RESPONSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private ChangeResult() {}

    /** How long the leader may wait, so that its response arrives before the sender times out. */
    public static long waitNanos(long timeoutNanos) {
        return Math.max(0, timeoutNanos - Math.min(RESPONSE_NANOS, timeoutNanos / 4));
    }

    /** The requested state is reached. */
    public static Answer done() {
        return new Answer(Verdict.ANSWERED, Responses.success());
    }

    /** Something may have changed, but the request is not complete. The sender retries. */
    public static Answer incomplete() {
        return Answer.of(Verdict.UNKNOWN);
    }

    /** Nothing was changed, and the request cannot be processed now. The sender retries. */
    public static Answer retry() {
        return Answer.of(Verdict.NOT_LEADER);
    }

    /** The request failed permanently. The session reports the error. */
    public static Answer failed(Failure failure) {
        return new Answer(Verdict.ANSWERED, Responses.error(failure));
    }

    /** Result of {@link RaftGroup#add}; {@code failure} is null if the change was committed. */
    public static Answer ofVoters(Throwable failure) {
        if (failure == null) {
            return done();
        }
        final Throwable cause = EngineThreads.cause(failure);
        LOG.warn("could not change the membership: {}", cause.toString());
        if (cause instanceof MemberChangeException change) {
            return change.reason() == MemberChangeException.Reason.CONFLICT ? retry() : incomplete();
        }
        if (cause instanceof TimeoutException) {
            return incomplete();
        }
        return Answer.refused("could not change the membership: " + cause.getMessage());
    }

    /** Continues with {@code next} if the step succeeds; otherwise returns the response of the step. */
    public static CompletableFuture<Answer> whenDone(
            CompletableFuture<Answer> step, Supplier<CompletableFuture<Answer>> next) {
        return step.thenCompose(answer -> answer.verdict() == Verdict.ANSWERED && Responses.isOk(answer.body())
                ? next.get()
                : CompletableFuture.completedFuture(answer));
    }
}
