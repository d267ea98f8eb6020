package org.pgraft.consensus.peer;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;

/**
 * Calls other members at their {@link PeerPort}. There is one connection per address, and another one for {@link #bulk}
 * messages.
 *
 * <p>Thread-safe, never blocks. Futures complete on one event loop, so what depends on them must not block.
 */
@SuppressWarnings("CollectionUndefinedEquality") // each call has its own future, so identity is right
public final class PeerClients implements AutoCloseable {
    private final EventLoopGroup loop;
    private final Optional<SslContext> tls;
    private final PeerClients bulk;
    private final Map<InetSocketAddress, PeerClient> clients = new ConcurrentHashMap<>();
    private final Set<CompletableFuture<byte[]>> inProgress = ConcurrentHashMap.newKeySet();

    private final MovedMembers moved;
    private volatile Consumer<ByteBuffer> superseded = notice -> {};

    /** @param tls empty if connections are not encrypted */
    public PeerClients(Optional<SslContext> tls) {
        this(PeerChannels.eventLoop("pgraft-calls"), tls, new MovedMembers(), false);
    }

    private PeerClients(EventLoopGroup loop, Optional<SslContext> tls, MovedMembers moved, boolean isBulk) {
        this.moved = moved;
        this.loop = loop;
        this.tls = tls;
        this.bulk = isBulk ? this : new PeerClients(loop, tls, moved, true);
    }

    /** The members that are no longer at the address with which they were added. */
    public MovedMembers moved() {
        return moved;
    }

    /** Sets the receiver of the bodies of all responses with {@link PeerMessage.Verdict#LATER_GENERATION}. */
    public void onLaterGeneration(Consumer<ByteBuffer> receiver) {
        superseded = receiver;
        bulk.superseded = receiver;
    }

    /**
     * The clients for messages that can be large or many. On a slow network, votes and leases must not wait behind
     * these. They are closed together with this object.
     */
    public PeerClients bulk() {
        return bulk;
    }

    /** Returns clients with the same settings, which have no connections yet. The caller closes them. */
    public PeerClients unconnected() {
        return new PeerClients(tls);
    }

    /**
     * Sends a message.
     *
     * @param address address of the member; the host name is resolved for each connection
     * @param timeoutNanos after this time, the future fails
     * @return the response; after a failure, the member may or may not have received the message
     */
    public CompletableFuture<byte[]> call(InetSocketAddress address, byte[] request, long timeoutNanos) {
        return call(address, request, timeoutNanos, false);
    }

    /** Like {@link #call}, but waits until the member is reachable. */
    public CompletableFuture<byte[]> callWhenReachable(InetSocketAddress address, byte[] request, long timeoutNanos) {
        return call(address, request, timeoutNanos, true);
    }

    private CompletableFuture<byte[]> call(
            InetSocketAddress address, byte[] request, long timeoutNanos, boolean waits) {
        final long deadlineNanos = System.nanoTime() + timeoutNanos;
        final CompletableFuture<byte[]> response = new CompletableFuture<>();
        inProgress.add(response);
        response.whenComplete((bytes, failure) -> {
            inProgress.remove(response);
            if (bytes != null) {
                PeerMessage.Answer.laterGeneration(bytes).ifPresent(superseded);
            }
        });
        if (!execute(() -> client(address).call(request, deadlineNanos, waits, response))) {
            abort(response);
        }
        return response;
    }

    /** Whether there is a connection now. If not, starts to connect. */
    public boolean connected(InetSocketAddress address) {
        final PeerClient client = client(address);
        if (client.isConnected()) {
            return true;
        }
        execute(client::connectUnlessRefused);
        return false;
    }

    /** Why the last request to a member has failed; empty if it has not. */
    public Optional<ConnectionFailure> failure(InetSocketAddress address) {
        return client(address).failure();
    }

    private PeerClient client(InetSocketAddress address) {
        // The connection for bulk messages can be idle, so only the other one shows that the member has failed.
        return clients.computeIfAbsent(
                address,
                key -> new PeerClient(loop, key, tls, () -> bulk.client(key).retireConnection()));
    }

    /** Runs a task on the event loop. Returns false if that has ended. */
    public boolean execute(Runnable task) {
        if (loop.isShuttingDown()) {
            return false;
        }
        try {
            loop.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    private static void abort(CompletableFuture<byte[]> response) {
        response.completeExceptionally(new IllegalStateException("the peer clients are closed"));
    }

    /** Closes the connections. All calls in progress fail. */
    @Override
    public void close() {
        loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
        inProgress.forEach(PeerClients::abort);
        bulk.inProgress.forEach(PeerClients::abort);
    }
}
