package org.pgraft.consensus.peer;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.pgraft.node.runtime.BootClock;

/**
 * Checks that this node responds on its own peer port. {@link EventLoops} detects threads that have ended. But a thread
 * may also hang, and then the port accepts connections without responding. So the node regularly sends a request to
 * itself, through the network.
 *
 * <p>Called on the worker's main thread. Responses arrive on gRPC's threads.
 */
public final class PortProbe implements BooleanSupplier {
    /** The time between two requests. The node is healthy if it responds before the next one. */
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** On a machine with too little CPU time, a response can be late. A restart would only need more of it. */
    private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** Sends a request to this node. */
    @FunctionalInterface
    public interface Question {
        CompletableFuture<?> ask(long timeoutNanos);
    }

    private final Question question;
    private final BootClock clock;
    private CompletableFuture<?> last = CompletableFuture.completedFuture(null);
    private long dueAt;
    private volatile boolean responded = true;

    public PortProbe(Question question, BootClock clock) {
        this.question = question;
        this.clock = clock;
        this.dueAt = clock.nanos();
    }

    /** False if the last request has failed or is late, until any request is answered. */
    @Override
    public boolean getAsBoolean() {
        final long now = clock.nanos();
        if (now >= dueAt || last.isCompletedExceptionally()) {
            responded = last.isDone() && !last.isCompletedExceptionally();
            dueAt = now + INTERVAL_NANOS;
            last = question.ask(TIMEOUT_NANOS);
            last.thenRun(() -> responded = true);
        }
        return responded;
    }
}
