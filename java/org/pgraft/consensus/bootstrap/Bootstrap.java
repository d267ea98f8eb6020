package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.pgraft.node.runtime.EngineException;

/**
 * Starts this node once the other members allow it. The node performs handshakes with them until enough have responded.
 * If it has to wait, it runs the {@link HandshakeOnlyServer} meanwhile. It also continues with the members that have
 * not responded, because a late response may still forbid the start.
 *
 * <p>The thread that starts the engine calls {@link #start}. Afterwards only the scheduler's thread works here; it
 * blocks for up to two seconds at a time.
 */
public final class Bootstrap {
    private static final long ASK_MILLIS = 200;
    private static final long ASK_AGAIN_MILLIS = 5000;

    /** Opens the log and the store, so that this node participates. */
    @FunctionalInterface
    public interface Starter {
        void start() throws EngineException;
    }

    private final JoinVerifier joinVerifier;
    private final HandshakeOnlyServer handshakeOnlyServer;
    private final ScheduledExecutorService scheduler;
    private final Starter starter;
    private final Consumer<Exception> failed;
    private volatile boolean started;

    public Bootstrap(
            JoinVerifier joinVerifier,
            HandshakeOnlyServer handshakeOnlyServer,
            ScheduledExecutorService scheduler,
            Starter starter,
            Consumer<Exception> failed) {
        this.joinVerifier = joinVerifier;
        this.handshakeOnlyServer = handshakeOnlyServer;
        this.scheduler = scheduler;
        this.starter = starter;
        this.failed = failed;
    }

    /**
     * Starts this node, or opens the handshake server and starts the node later.
     *
     * @return whether this node has started
     */
    public boolean start() throws EngineException, IOException {
        // This node does not listen yet. A response from its own address would come from another server with the same
        // directory.
        joinVerifier.ask(false);
        if (joinVerifier.waitReason().isEmpty()) {
            started = true;
            starter.start();
        } else {
            handshakeOnlyServer.open();
        }
        askLater();
        return started;
    }

    private void askLater() {
        if (!scheduler.isShutdown() && !(started && joinVerifier.isComplete())) {
            scheduler.schedule(this::ask, started ? ASK_AGAIN_MILLIS : ASK_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void ask() {
        try {
            joinVerifier.ask(true);
            if (!started && joinVerifier.waitReason().isEmpty()) {
                started = true;
                handshakeOnlyServer.close();
                starter.start();
            }
            askLater();
        } catch (EngineException | IOException e) {
            failed.accept(e);
        } catch (RuntimeException e) {
            // While the engine stops, its connections are closed.
            if (!scheduler.isShutdown()) {
                failed.accept(e);
            }
        }
    }
}
