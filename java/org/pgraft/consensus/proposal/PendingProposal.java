package org.pgraft.consensus.proposal;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.RequestCounters;

/**
 * A request that is waiting to be committed.
 *
 * @param alone whether it needs its own log entry
 * @param deadlineNanos when the sender times out, on {@code BootClock}
 * @param response encoded response; always completes normally
 */
public record PendingProposal(
        ByteBuffer request, boolean alone, long deadlineNanos, CompletableFuture<ByteBuffer> response) {
    /** Responds with the result. Like the other methods, it has no effect if there is a response already. */
    void respond(ByteBuffer result, RequestCounters counters) {
        if (response.complete(result)) {
            counters.answered(result);
        }
    }

    /** Responds that there is no leader and that nothing was changed. */
    void reject(RequestCounters counters) {
        if (response.complete(Responses.error(Errors.noLeader()))) {
            counters.failed();
        }
    }

    /** Responds that the outcome is unknown. */
    void reportUnknown(RequestCounters counters) {
        if (response.complete(Responses.error(Errors.outcomeUnknown()))) {
            counters.unknown();
        }
    }
}
