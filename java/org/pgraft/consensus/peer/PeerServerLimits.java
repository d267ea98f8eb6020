package org.pgraft.consensus.peer;

import java.util.concurrent.LinkedTransferQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFactory;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ReflectiveChannelFactory;
import org.apache.ratis.thirdparty.io.netty.channel.ServerChannel;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.Epoll;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollServerSocketChannel;
import org.apache.ratis.thirdparty.io.netty.channel.socket.nio.NioServerSocketChannel;
import org.pgraft.node.protocol.Limits;

/**
 * Common settings of all gRPC servers on the peer port. They limit the resources that a client can use. By default,
 * gRPC does not limit connections, calls, threads or resets.
 *
 * <p>Thread-safe. Servers use it one after the other. Idle handler threads end.
 */
public final class PeerServerLimits {
    /** A member has at most one call per request slot in use. Further calls wait on the client. */
    private static final int CALLS_PER_CONNECTION = 1024;

    /** Maximum number of cancelled calls. Members cancel calls only after a timeout, which is much rarer. */
    private static final int RESETS_PER_WINDOW = 1000;

    private static final int RESET_WINDOW_SECONDS = 10;

    /** Handlers may wait for an fsync, so there are more of them than processors. */
    private static final int HANDLERS = 32;

    private static final int HANDLER_IDLE_SECONDS = 10;

    /** A client whose machine fails does not close its connection. Keep-alive detects that. */
    private static final int KEEP_ALIVE_SECONDS = 60;

    private static final int KEEP_ALIVE_TIMEOUT_SECONDS = 20;

    private final ConnectionLimiter connectionLimiter;
    private final ThreadPoolExecutor handlers;

    public PeerServerLimits(ConnectionLimiter connectionLimiter) {
        final AtomicInteger number = new AtomicInteger();
        final HandoffQueue queue = new HandoffQueue();
        this.connectionLimiter = connectionLimiter;
        this.handlers = new ThreadPoolExecutor(
                0,
                HANDLERS,
                HANDLER_IDLE_SECONDS,
                TimeUnit.SECONDS,
                queue,
                task -> {
                    final Thread thread = new Thread(task, "pgraft-peer-" + number.incrementAndGet());
                    thread.setDaemon(true);
                    return thread;
                },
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

    public ConnectionLimiter connectionLimiter() {
        return connectionLimiter;
    }

    /** Applies the limits to a server that does not receive the log. */
    public NettyServerBuilder guard(NettyServerBuilder builder) {
        return guard(builder, Channel::close);
    }

    /**
     * Applies the limits to a server.
     *
     * @param logConnections takes over a connection on which a leader sends its log. The result completes when it can
     *     be read
     */
    public NettyServerBuilder guard(NettyServerBuilder builder, Function<Channel, ChannelFuture> logConnections) {
        return builder.protocolNegotiator(new PeerProtocols(logConnections))
                .channelFactory(channelFactory())
                .executor(handlers)
                .maxInboundMessageSize(Limits.MESSAGE_BYTES_MAX)
                .maxConcurrentCallsPerConnection(CALLS_PER_CONNECTION)
                .maxRstFramesPerWindow(RESETS_PER_WINDOW, RESET_WINDOW_SECONDS)
                .keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                .keepAliveTimeout(KEEP_ALIVE_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Creates the same type of channel as gRPC and Ratis: epoll if available. */
    private ChannelFactory<ServerChannel> channelFactory() {
        final ChannelFactory<? extends ServerChannel> kind = new ReflectiveChannelFactory<>(
                Epoll.isAvailable() ? EpollServerSocketChannel.class : NioServerSocketChannel.class);
        return () -> {
            final ServerChannel channel = kind.newChannel();
            channel.pipeline().addLast(connectionLimiter);
            return channel;
        };
    }
}
