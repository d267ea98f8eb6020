package org.pgraft.consensus.peer;

import static org.pgraft.node.protocol.Limits.MESSAGE_BYTES_MAX;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandler.Sharable;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.util.concurrent.ScheduledFuture;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.ProcessLimits;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the resources that unidentified clients can use on the peer port. A connection is unidentified until a message
 * from a member has arrived on it. Until then, its time and its data are limited, and so is the data of all
 * unidentified connections together. The number of connections is limited, too, because the log needs file descriptors.
 * At the limit, a new connection replaces an unidentified one, from the host that has most of them. So members can
 * connect even if other clients occupy the port.
 *
 * <p>This is a handler of the listening channel. It receives each accepted connection first.
 *
 * <p>Thread-safe; runs on the event loops. The monitor guards the connections. Nothing blocks while it is held.
 */
@Sharable
public final class ConnectionLimiter extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionLimiter.class);

    private static final long WARN_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int CONNECTIONS_MAX = 256;
    private static final int DESCRIPTORS_PER_CONNECTION = 4;

    /**
     * The limits.
     *
     * @param connections maximum number of connections, including those of members
     * @param unidentifiedMillis how long a connection may be unidentified
     * @param unidentifiedBytes how much an unidentified connection may send
     * @param unidentifiedBytesTotal how much all unidentified connections together may have sent
     */
    public record Limits(
            int connections, long unidentifiedMillis, long unidentifiedBytes, long unidentifiedBytesTotal) {
        /**
         * The first message of a member may have the maximum size. Connections may use a quarter of the file
         * descriptors.
         */
        public static Limits ofThisProcess() {
            return new Limits(
                    ProcessLimits.openFiles()
                            .map(most -> (int) Math.min(CONNECTIONS_MAX, most / DESCRIPTORS_PER_CONNECTION))
                            .orElse(CONNECTIONS_MAX),
                    TimeUnit.SECONDS.toMillis(10),
                    MESSAGE_BYTES_MAX + (64 << 10),
                    16 << 20);
        }
    }

    private final Limits limits;
    private final BootClock clock;
    private final Consumer<Channel> addHandlers;
    /** By remote address, in the order of arrival. */
    private final Map<SocketAddress, Connection> connectionsByAddress = new LinkedHashMap<>();

    private long unidentifiedBytesTotal;
    private long warnedAt;
    private boolean warned;

    /**
     * @param limits the limits
     * @param clock measures how long connections are unidentified
     * @param addHandlers adds handlers to each connection, after the one that counts its bytes
     */
    public ConnectionLimiter(Limits limits, BootClock clock, Consumer<Channel> addHandlers) {
        this.limits = limits;
        this.clock = clock;
        this.addHandlers = addHandlers;
    }

    @Override
    public void channelRead(ChannelHandlerContext listening, Object accepted) {
        final Channel channel = (Channel) accepted;
        final Connection connection = new Connection(channel);
        if (!accept(connection)) {
            channel.unsafe().closeForcibly();
            return;
        }
        channel.closeFuture().addListener(closed -> forget(connection));
        channel.pipeline().addLast(connection);
        addHandlers.accept(channel);
        listening.fireChannelRead(accepted);
    }

    private synchronized boolean accept(Connection connection) {
        if (connection.address == null) {
            return false;
        }
        if (connectionsByAddress.size() >= limits.connections()) {
            warn();
            if (!closeOldest()) {
                return false;
            }
        }
        return connectionsByAddress.putIfAbsent(connection.address, connection) == null;
    }

    private void warn() {
        final long now = clock.nanos();
        if (!warned || now - warnedAt > WARN_INTERVAL_NANOS) {
            warned = true;
            warnedAt = now;
            LOG.warn(
                    "the peer port has reached its limit of {} connections; closing connections that are not from"
                            + " members",
                    connectionsByAddress.size());
        }
    }

    /**
     * Closes the oldest unidentified connection of the host that has most of them, so that many connections of one host
     * do not displace those of others.
     */
    private boolean closeOldest() {
        final Map<InetAddress, Integer> counts = new HashMap<>();
        connectionsByAddress.values().stream()
                .filter(connection -> !connection.member)
                .forEach(connection -> counts.merge(connection.host, 1, Integer::sum));
        return closeHeaviest(connection -> counts.get(connection.host));
    }

    /** Closes the oldest of the unidentified connections with the highest weight. Returns false if there is none. */
    private boolean closeHeaviest(ToLongFunction<Connection> weight) {
        Connection heaviest = null;
        for (Connection connection : connectionsByAddress.values()) {
            if (!connection.member
                    && (heaviest == null || weight.applyAsLong(connection) > weight.applyAsLong(heaviest))) {
                heaviest = connection;
            }
        }
        if (heaviest == null) {
            return false;
        }
        closeConnection(heaviest);
        return true;
    }

    /**
     * Removes the connection immediately. The memory for its data is released soon after, when the channel has closed.
     */
    private void closeConnection(Connection connection) {
        forget(connection);
        connection.close();
    }

    private synchronized void forget(Connection connection) {
        if (connectionsByAddress.remove(connection.address, connection) && !connection.member) {
            unidentifiedBytesTotal -= connection.bytes;
        }
    }

    private synchronized void received(Connection connection, int bytes) {
        if (connection.member || connectionsByAddress.get(connection.address) != connection) {
            return;
        }
        connection.bytes += bytes;
        unidentifiedBytesTotal += bytes;
        if (connection.bytes > limits.unidentifiedBytes()) {
            closeConnection(connection);
        }
        boolean less = true;
        while (less && unidentifiedBytesTotal > limits.unidentifiedBytesTotal()) {
            less = closeHeaviest(each -> each.bytes);
        }
    }

    private synchronized void timedOut(Connection connection) {
        if (!connection.member && connectionsByAddress.get(connection.address) == connection) {
            closeConnection(connection);
        }
    }

    /** Called when a message from a member has arrived from this address. */
    public synchronized void identified(SocketAddress address) {
        final Connection connection = connectionsByAddress.get(address);
        if (connection != null && !connection.member) {
            connection.member = true;
            unidentifiedBytesTotal -= connection.bytes;
            connection.removeHandler();
        }
    }

    /** Number of open connections. */
    synchronized int connections() {
        return connectionsByAddress.size();
    }

    /** A connection, and its first handler. */
    private final class Connection extends ChannelInboundHandlerAdapter {
        private final Channel channel;
        /** Null if the client has already disconnected. */
        private final InetSocketAddress address;

        private final InetAddress host;
        /** Guarded by the monitor of the limiter, as is {@code bytes}. */
        private boolean member;

        private long bytes;

        private ChannelHandlerContext context;
        private ScheduledFuture<?> timeout;

        Connection(Channel channel) {
            this.channel = channel;
            this.address = (InetSocketAddress) channel.remoteAddress();
            this.host = address == null ? null : address.getAddress();
        }

        /** Like all methods of a handler, this runs on the thread of the connection. */
        @Override
        public void handlerAdded(ChannelHandlerContext added) {
            context = added;
            timeout =
                    added.executor().schedule(() -> timedOut(this), limits.unidentifiedMillis(), TimeUnit.MILLISECONDS);
        }

        @Override
        public void handlerRemoved(ChannelHandlerContext removed) {
            timeout.cancel(false);
        }

        @Override
        public void channelRead(ChannelHandlerContext reading, Object message) {
            if (message instanceof ByteBuf buffer) {
                received(this, buffer.readableBytes());
            }
            reading.fireChannelRead(message);
        }

        /** Closes the connection without waiting for the client to read the last message of TLS. */
        void close() {
            onChannelThread(() -> {
                if (context != null) {
                    context.close();
                }
            });
        }

        void removeHandler() {
            onChannelThread(() -> {
                if (context != null && !context.isRemoved()) {
                    channel.pipeline().remove(this);
                }
            });
        }

        /** Runs a task on the thread of the channel. A new channel has no thread yet; then it is closed. */
        private void onChannelThread(Runnable task) {
            if (channel.isRegistered()) {
                channel.eventLoop().execute(task);
            } else {
                channel.unsafe().closeForcibly();
            }
        }
    }
}
