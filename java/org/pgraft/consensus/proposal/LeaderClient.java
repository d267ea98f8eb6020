package org.pgraft.consensus.proposal;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.Errors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends reads and administrative requests to the node with the leader lease, and repeats them until their deadline.
 *
 * <p>Thread-safe, never blocks. Retries run on the given scheduler.
 */
public record LeaderClient(
        LeaderLog log, LeaderLease lease, BootClock clock, ScheduledExecutorService scheduler, Here local) {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderClient.class);
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Executes a request on this node. Responds with NOT_LEADER if it does not have the leader lease. */
    @FunctionalInterface
    public interface Here {
        CompletableFuture<PeerMessage.Answer> execute(ByteBuffer request, long timeoutNanos);
    }

    /**
     * How to send a request that is not part of a batch.
     *
     * @param repeatable whether it may be repeated although it may have been executed
     * @param attemptNanos maximum duration of an attempt
     * @param expired error at the deadline if the request was not executed
     * @param uncertain error if it may have been executed
     */
    public record Policy(boolean repeatable, long attemptNanos, Failure expired, Failure uncertain) {
        /** A read. It changes nothing. */
        public static Policy read() {
            return new Policy(true, LeaderLog.ATTEMPT_NANOS, Errors.readTimedOut(), Errors.readTimedOut());
        }

        /** Renews a TTL lease, or lists leases or their keys. */
        public static Policy ttlLease() {
            return new Policy(true, LeaderLog.ATTEMPT_NANOS, Errors.ttlLeaseTimedOut(), Errors.ttlLeaseTimedOut());
        }

        /** An order of an operator about failover. */
        public static Policy failoverOrder() {
            return new Policy(false, Long.MAX_VALUE, Errors.changeNotStarted(), Errors.orderOutcomeUnknown());
        }

        /** A change. An attempt may take as long as the sender waits. */
        public static Policy change(boolean repeatable) {
            return new Policy(repeatable, Long.MAX_VALUE, Errors.changeNotStarted(), Errors.changeOutcomeUnknown());
        }

        /**
         * Adjusts the response if an earlier attempt may have been executed. "Nothing was changed" is then only true of
         * the last attempt.
         */
        ByteBuffer afterUncertain(ByteBuffer answer) {
            return Responses.isError(answer, SqlState.NOT_ACCEPTED) ? Responses.error(uncertain) : answer;
        }
    }

    /**
     * Executes a request on the leader. The response always completes normally, at the deadline at the latest. If the
     * sender cancels it, the request is not repeated.
     */
    public CompletableFuture<ByteBuffer> execute(ByteBuffer request, long deadlineNanos, Policy policy) {
        final CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
        new Attempt(request, deadlineNanos, policy, response).run();
        return response;
    }

    private final class Attempt implements Runnable {
        private final ByteBuffer request;
        private final long deadline;
        private final Policy policy;
        private final CompletableFuture<ByteBuffer> response;
        /** Whether an earlier attempt may have been executed. Attempts are sequential. */
        private volatile boolean uncertain;

        Attempt(ByteBuffer request, long deadline, Policy policy, CompletableFuture<ByteBuffer> response) {
            this.request = request;
            this.deadline = deadline;
            this.policy = policy;
            this.response = response;
        }

        @Override
        public void run() {
            if (response.isCancelled()) {
                return;
            }
            final long left = deadline - clock.nanos();
            if (left <= 0) {
                response.complete(Responses.error(uncertain ? policy.uncertain() : policy.expired()));
                return;
            }
            if (lease.heldTerm(clock.nanos()) != 0) {
                local.execute(request.duplicate(), left).whenComplete(this::handleResponse);
                return;
            }
            log.execute(request.duplicate(), Math.min(left, policy.attemptNanos()))
                    .ifPresentOrElse(
                            response -> response.thenApply(LeaderClient::decode).whenComplete(this::handleResponse),
                            this::retry);
        }

        private void handleResponse(PeerMessage.Answer answer, Throwable failure) {
            final PeerMessage.Verdict verdict = failure != null ? PeerMessage.Verdict.UNKNOWN : answer.verdict();
            switch (verdict) {
                case ANSWERED -> response.complete(uncertain ? policy.afterUncertain(answer.body()) : answer.body());
                case REFUSED -> response.complete(Responses.error(Errors.wrongState(answer.reason(), "")));
                case NOT_LEADER, LATER_GENERATION -> retry();
                case UNKNOWN -> {
                    if (failure != null) {
                        LOG.debug("the leader did not respond to a request: {}", failure.toString());
                    }
                    uncertain = true;
                    if (policy.repeatable()) {
                        retry();
                    } else {
                        response.complete(Responses.error(policy.uncertain()));
                    }
                }
            }
        }

        private void retry() {
            scheduler.schedule(this, RETRY_NANOS, TimeUnit.NANOSECONDS);
        }
    }

    private static PeerMessage.Answer decode(byte[] bytes) {
        try {
            return PeerMessage.Answer.decode(bytes);
        } catch (PgraftException e) {
            LOG.warn("could not decode a response from the leader", e);
            return PeerMessage.Answer.of(PeerMessage.Verdict.UNKNOWN);
        }
    }
}
