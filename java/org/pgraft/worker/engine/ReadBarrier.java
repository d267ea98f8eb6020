package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.pgraft.consensus.proposal.LeaderClient;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.ConditionWaiter;
import org.pgraft.node.runtime.Errors;

/**
 * Waits until this node's store contains everything that was acknowledged before the call. A read of the store that
 * starts afterwards is linearizable.
 *
 * <p>Thread-safe; does not block.
 */
record ReadBarrier(LeaderClient leader, AppliedIndex applied, CurrentStore store, ConditionWaiter waiter) {

    /**
     * The leader's response to {@link Request.Barrier}, once this node has applied as much; an error after the
     * deadline.
     */
    CompletableFuture<ByteBuffer> pass(long deadlineNanos) {
        return leader.execute(new Request.Barrier().encode(), deadlineNanos, LeaderClient.Policy.read())
                .thenCompose(response -> Responses.isOk(response)
                        ? waiter.until(applied.reached(index(response)), deadlineNanos)
                                .thenApply(reached -> reached ? passed(response) : timedOut())
                        : CompletableFuture.completedFuture(response));
    }

    private static long index(ByteBuffer response) {
        return Responses.body(response).getLong(Long.BYTES);
    }

    private ByteBuffer passed(ByteBuffer response) {
        store.caughtUp();
        return response;
    }

    private static ByteBuffer timedOut() {
        return Responses.error(Errors.timedOut("the leader's log position"));
    }
}
