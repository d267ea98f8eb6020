package org.pgraft.consensus.proposal;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.pgraft.consensus.group.ProposalResult;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.runtime.BootClock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The log of the node with the leader lease. Appends batches to it: locally through the {@link RaftGroup}, or on
 * another node through {@link PeerClients}. A batch is proposed once per call; {@link ProposalQueue} repeats it.
 *
 * <p>Thread-safe, never blocks.
 */
public record LeaderLog(int self, UUID cluster, RaftGroup raft, LeaderLease lease, PeerClients clients, BootClock clock)
        implements ProposalQueue.Leader {
    private static final Logger LOG = LoggerFactory.getLogger(LeaderLog.class);

    /** Maximum duration of an attempt, so that a request reaches the next leader if the current one hangs. */
    static final long ATTEMPT_NANOS = TimeUnit.SECONDS.toNanos(2);

    @Override
    public CompletableFuture<ProposalResult> append(Batch batch, long timeoutNanos) {
        final long attemptNanos = Math.min(timeoutNanos, ATTEMPT_NANOS);
        final long term = lease.heldTerm(clock.nanos());
        if (term != 0) {
            return appendLocally(batch.encode(), term, attemptNanos);
        }
        return call(clients.bulk(), PeerMessage.Kind.FORWARD, batch::encode, attemptNanos)
                .map(response -> response.handle(LeaderLog::proposalResult))
                .orElseGet(() -> CompletableFuture.completedFuture(ProposalResult.NOT_APPENDED));
    }

    /**
     * Appends a batch to the log of this node. The result counts if the entry was committed in the term of the lease,
     * even if the lease has ended since. All earlier leases had expired before, and each later leader has the entry
     * (Raft paper, section 5.4.3).
     *
     * <p>In a later term, this node may be the leader again while the lease of another node is still valid. The outcome
     * is then unknown. The same batch is proposed again, and the store returns its first result.
     *
     * @param term the term in which the caller has found the lease valid
     */
    private CompletableFuture<ProposalResult> appendLocally(ByteBuffer batch, long term, long timeoutNanos) {
        return raft.append(batch, timeoutNanos)
                .thenApply(result -> result.kind() == ProposalResult.Kind.DONE && raft.openTerm() != term
                        ? ProposalResult.UNKNOWN
                        : result);
    }

    private static ProposalResult proposalResult(byte[] bytes, Throwable failure) {
        if (failure != null) {
            LOG.debug("the outcome of a forwarded batch is unknown: {}", failure.toString());
            return ProposalResult.UNKNOWN;
        }
        try {
            final PeerMessage.Answer answer = PeerMessage.Answer.decode(bytes);
            return switch (answer.verdict()) {
                case ANSWERED -> ProposalResult.done(BatchResult.decode(answer.body()));
                case NOT_LEADER, LATER_GENERATION -> ProposalResult.NOT_APPENDED;
                case UNKNOWN -> ProposalResult.UNKNOWN;
                case REFUSED -> {
                    LOG.warn("the leader rejected a batch: {}", answer.reason());
                    yield ProposalResult.NOT_APPENDED;
                }
            };
        } catch (PgraftException e) {
            LOG.warn("could not decode the response to a forwarded batch", e);
            return ProposalResult.UNKNOWN;
        }
    }

    /** Appends a batch from another member, unless this node does not understand it. It would stop all members. */
    public CompletableFuture<PeerMessage.Answer> appendForwarded(ByteBuffer batch) {
        final long term = lease.heldTerm(clock.nanos());
        if (term == 0) {
            return CompletableFuture.completedFuture(PeerMessage.Answer.of(PeerMessage.Verdict.NOT_LEADER));
        }
        try {
            if (batch.remaining() > Limits.ENTRY_BYTES_MAX) {
                return CompletableFuture.completedFuture(PeerMessage.Answer.refused("the batch is too large"));
            }
            for (Request request : Batch.decode(batch).decodeRequests()) {
                if (request instanceof AdminRequest.ConfirmVersion confirm) {
                    confirm.requireKnown();
                }
            }
        } catch (PgraftException e) {
            return CompletableFuture.completedFuture(PeerMessage.Answer.refused(e.getMessage()));
        }
        return appendLocally(batch, term, ATTEMPT_NANOS).thenApply(proposalResult -> switch (proposalResult.kind()) {
            case DONE ->
                new PeerMessage.Answer(
                        PeerMessage.Verdict.ANSWERED, proposalResult.result().encode());
            case NOT_APPENDED -> PeerMessage.Answer.of(PeerMessage.Verdict.NOT_LEADER);
            case UNKNOWN -> PeerMessage.Answer.of(PeerMessage.Verdict.UNKNOWN);
        });
    }

    /**
     * Runs {@code read} while this node has the leader lease. The lease must be valid in the same term before and after
     * the read; otherwise the result is discarded. A check before the read is not sufficient, because the thread may be
     * suspended in between.
     */
    public <T> Optional<T> underLease(Function<Long, T> read) {
        final long term = lease.heldTerm(clock.nanos());
        if (term == 0) {
            return Optional.empty();
        }
        final T result = read.apply(term);
        return lease.heldTerm(clock.nanos()) == term ? Optional.of(result) : Optional.empty();
    }

    /**
     * Sends a message to the leader, if that is another node to which there is a connection.
     *
     * @return the response; empty if there is no such leader
     */
    Optional<CompletableFuture<byte[]>> execute(ByteBuffer request, long timeoutNanos) {
        // Reports renew the lease of the primary, so they do not wait behind the requests of sessions.
        final boolean isReport = Requests.peek(request).orElse(null) == Op.Leader.STATUS_REPORT;
        return call(isReport ? clients : clients.bulk(), PeerMessage.Kind.EXECUTE, () -> request, timeoutNanos);
    }

    private Optional<CompletableFuture<byte[]>> call(
            PeerClients through, PeerMessage.Kind kind, Supplier<ByteBuffer> body, long timeoutNanos) {
        final int leader = raft.leader();
        return leader == 0 || leader == self
                ? Optional.empty()
                : raft.addressOf(leader)
                        .filter(through::connected)
                        .map(address -> through.call(
                                address, new PeerMessage(kind, cluster, self, body.get()).encode(), timeoutNanos));
    }
}
