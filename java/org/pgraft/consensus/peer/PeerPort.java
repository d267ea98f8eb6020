package org.pgraft.consensus.peer;

import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedTransferQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.apache.ratis.thirdparty.io.netty.bootstrap.ServerBootstrap;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFactory;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInitializer;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.ServerChannel;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollChannelOption;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineThreads;

/**
 * The port on which this node accepts the connections of other members. It stays open from the first handshake until
 * the engine stops, so the members keep their connections when this node begins to participate.
 *
 * <p>Thread-safe. One event loop accepts connections and reads calls. A pool of threads runs the {@link Handler}. The
 * monitor guards the listening channel.
 */
public final class PeerPort implements AutoCloseable {
    /** Handlers may wait for an fsync, so there are more of them than processors. */
    private static final int HANDLERS = 32;

    private static final int HANDLER_IDLE_SECONDS = 10;
    private static final long CLOSE_MILLIS = 1000;

    /** Responds to calls. */
    @FunctionalInterface
    public interface Handler {
        /**
         * Returns the response. If the stage fails, the call fails. May block for a write to disk.
         *
         * @param timeoutNanos how long the caller still waits
         */
        CompletionStage<byte[]> handle(byte[] request, long timeoutNanos);
    }

    /** Responds to the calls that do not depend on whether this node participates. */
    @FunctionalInterface
    public interface Filter {
        /** Like {@link Handler#handle}; empty if the handler shall respond. */
        Optional<CompletionStage<byte[]>> handle(byte[] request);
    }

    private final InetSocketAddress address;
    private final UUID cluster;
    private final ConnectionLimiter limiter;
    private final EventLoopGroup loop = PeerChannels.eventLoop("pgraft-port");
    private final ThreadPoolExecutor handlers = handlerPool();

    private volatile CompletableFuture<Handler> handler = new CompletableFuture<>();
    private volatile Optional<Function<Channel, ChannelFuture>> logReceiver = Optional.empty();
    private volatile Filter filter = request -> Optional.empty();
    private Channel listening;

    /** Does not open the port yet. A connection counts as that of a member after a message of this cluster. */
    public PeerPort(InetSocketAddress address, UUID cluster, ConnectionLimiter limiter) {
        this.address = address;
        this.cluster = cluster;
        this.limiter = limiter;
    }

    /**
     * Passes all further calls to a handler, and opens the port unless it is open.
     *
     * @throws BindException if the port cannot be opened
     */
    public synchronized void serve(Handler next) throws BindException {
        handler.complete(next);
        handler = CompletableFuture.completedFuture(next);
        if (listening != null) {
            return;
        }
        final ChannelFactory<ServerChannel> channels = PeerChannels::newServerChannel;
        final ChannelFuture bound = new ServerBootstrap()
                .group(loop)
                .channelFactory(channels)
                .handler(limiter)
                .childOption(EpollChannelOption.EPOLL_MODE, PeerChannels.EPOLL_MODE)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel accepted) {
                        PeerChannels.keepAlive(accepted);
                        accepted.pipeline().addLast(new ProtocolSelector(PeerPort.this));
                    }
                })
                .bind(address)
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw (BindException) new BindException().initCause(bound.cause());
        }
        listening = bound.channel();
    }

    /** Shows all further calls to a filter first. */
    public void filter(Filter first) {
        filter = first;
    }

    /** Lets all further calls wait for the next {@link #serve}. */
    public synchronized void pause() {
        if (handler.isDone()) {
            handler = new CompletableFuture<>();
        }
    }

    /**
     * Accepts connections on which a leader sends its log. Until now, they have waited.
     *
     * @param receiver takes over a connection. The result completes when it can be read
     */
    public void receiveLog(Function<Channel, ChannelFuture> receiver) {
        logReceiver = Optional.of(receiver);
    }

    Optional<Function<Channel, ChannelFuture>> logReceiver() {
        return logReceiver;
    }

    /** Called when a message from a member has arrived from this address. */
    public void identified(SocketAddress from) {
        limiter.identified(from);
    }

    boolean isOfThisCluster(byte[] request) {
        try {
            return RaftGroup.isSameCluster(PeerMessage.decode(request).cluster(), cluster);
        } catch (PgraftException e) {
            return false;
        }
    }

    /** Runs the handler, unless the caller has given up before a thread is free. */
    CompletableFuture<byte[]> handle(byte[] request, long timeoutNanos) {
        final long receivedNanos = System.nanoTime();
        return handler.thenComposeAsync(
                current -> {
                    final long waitedNanos = System.nanoTime() - receivedNanos;
                    return waitedNanos < timeoutNanos
                            ? filter.handle(request)
                                    .orElseGet(() -> current.handle(request, timeoutNanos - waitedNanos))
                            : CompletableFuture.failedFuture(new TimeoutException(ConnectionFailure.NO_RESPONSE));
                },
                handlers);
    }

    /** Runs a task by way of the threads that a call needs, to check that they work. */
    public void execute(Runnable task) {
        loop.execute(() -> handlers.execute(task));
    }

    private static ThreadPoolExecutor handlerPool() {
        final HandoffQueue queue = new HandoffQueue();
        return new ThreadPoolExecutor(
                0,
                HANDLERS,
                HANDLER_IDLE_SECONDS,
                TimeUnit.SECONDS,
                queue,
                task -> EngineThreads.daemon("pgraft-peer", task),
                (task, pool) -> queue.put(task));
    }

    /**
     * Gives a task to an idle thread if there is one; otherwise the pool starts another thread. With an ordinary queue,
     * the pool would start only one thread.
     */
    private static final class HandoffQueue extends LinkedTransferQueue<Runnable> {
        private static final long serialVersionUID = 1L;

        @Override
        public boolean offer(Runnable task) {
            return tryTransfer(task);
        }
    }

    /** Closes the port, and then the connections for calls. So their clients find that new ones are refused. */
    @Override
    public synchronized void close() {
        if (listening != null && listening.isOpen()) {
            listening.close().awaitUninterruptibly(CLOSE_MILLIS);
        }
        loop.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly(CLOSE_MILLIS);
        handlers.shutdown();
    }
}
