package org.pgraft.consensus.proposal;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;

/**
 * Appends entries of the engine: leases, members, compactions. They bypass the queue of session requests, so that they
 * succeed even if its batches are stuck, but use the same batch identities.
 *
 * <p>Thread-safe, never blocks.
 *
 * @param callbacks runs what depends on the responses. This may block.
 */
public record InternalProposals(Batches batches, RaftGroup raft, Executor callbacks) {
    private static final long LEADER_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Appends to the log of this node, which must be the Raft leader, with or without the lease. */
    public CompletableFuture<ByteBuffer> appendAsLeader(Request request) {
        return append(request, (batch, timeout) -> raft.append(batch.encode(), timeout), LEADER_NANOS);
    }

    /** Appends through the given leader. */
    public CompletableFuture<ByteBuffer> append(Request request, ProposalQueue.Leader via, long timeoutNanos) {
        final ByteBuffer bytes = request.encode();
        try {
            // In the log, it would stop all members.
            Requests.decode(bytes);
        } catch (PgraftException e) {
            return Responses.failed(e.failure());
        }
        final PendingProposal write =
                new PendingProposal(bytes, true, batches.clock().nanos() + timeoutNanos, new CompletableFuture<>());
        batches.thread().execute(() -> batches.propose(List.of(write), via, this::deliver));
        return write.response().thenApplyAsync(Function.identity(), callbacks);
    }

    private void deliver(InFlightBatch batch, BatchResult result) {
        batches.thread().execute(() -> {
            batch.deliver(result);
            batch.release();
        });
    }
}
