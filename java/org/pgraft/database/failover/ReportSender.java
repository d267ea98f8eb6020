package org.pgraft.database.failover;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Sends the reports of this server to the leader. There is one at a time, so the leader never replaces a report by an
 * older one.
 *
 * <p>Not thread-safe; the thread of {@link FailoverService}. Answers arrive on any thread.
 */
final class ReportSender {
    private final ClusterAccess group;
    private final long timeoutNanos;
    private final Runnable requestRound;

    /** The leader when the last report was sent, 0 if there was none. */
    private int leader;

    private CompletableFuture<ByteBuffer> response = CompletableFuture.completedFuture(null);

    /** Completes when the response has been processed. */
    private CompletableFuture<Void> processed = CompletableFuture.completedFuture(null);

    private volatile boolean delayed;

    /**
     * @param timeoutNanos how long to wait for an answer
     * @param requestRound called when a report was not sent, and can be sent now
     */
    ReportSender(ClusterAccess group, long timeoutNanos, Runnable requestRound) {
        this.group = group;
        this.timeoutNanos = timeoutNanos;
        this.requestRound = requestRound;
    }

    /** Sends a report, unless the leader has not yet answered the last one. */
    void send(ByteBuffer report, Consumer<ByteBuffer> answered) {
        final int current = group.leader();
        if (current != 0 && current != leader) {
            // The last leader may never answer, and the new one waits for this report before it replaces the primary.
            response.cancel(false);
        }
        delayed = true;
        if (!processed.isDone()) {
            return;
        }
        delayed = false;
        leader = current;
        response = group.report(report, timeoutNanos);
        processed = response.thenAccept(answered);
        processed.thenRun(() -> {
            if (delayed) {
                requestRound.run();
            }
        });
    }
}
