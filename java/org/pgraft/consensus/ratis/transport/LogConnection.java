package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandler.Sharable;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.SimpleChannelInboundHandler;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The two TCP connections on which a leader sends to a follower. Heartbeats have their own, so that they do not wait
 * for entries on a slow network. The appenders of several terms can use them, one after the other.
 *
 * <p>Thread-safe. Only {@link #awaitConnected} blocks.
 */
final class LogConnection {
    private static final Logger LOG = LoggerFactory.getLogger(LogConnection.class);

    /** Called on the event loop. */
    interface Listener {
        Listener NONE = new Listener() {};

        default void received(Channel channel, AppendEntriesReplyProto response) {}

        default void writabilityChanged() {}

        default void closed() {}
    }

    private final ChannelFuture heartbeats;
    private final ChannelFuture entries;
    private volatile Listener listener = Listener.NONE;

    /** Starts to connect to a resolved address. */
    LogConnection(LogTransport transport, InetSocketAddress address) {
        final Handler handler = new Handler();
        heartbeats = transport.connect(address, handler);
        entries = transport.connect(address, handler);
    }

    Channel heartbeats() {
        return heartbeats.channel();
    }

    Channel entries() {
        return entries.channel();
    }

    void listen(Listener next) {
        listener = next;
    }

    /** @throws IOException if connecting has failed. Netty throws it without declaring it */
    void awaitConnected() throws IOException, InterruptedException {
        heartbeats.sync();
        entries.sync();
    }

    /** Sends a message on both connections as soon as they are established. */
    void introduce(AppendEntriesRequestProto message) {
        for (ChannelFuture each : List.of(heartbeats, entries)) {
            each.addListener(connected -> each.channel().writeAndFlush(message));
        }
    }

    /** Whether both are established. */
    boolean isActive() {
        return heartbeats().isActive() && entries().isActive();
    }

    /** Whether both are established, or still connecting. */
    boolean isOpen() {
        return heartbeats().isOpen() && entries().isOpen();
    }

    void close() {
        heartbeats().close();
        entries().close();
    }

    @Sharable
    private final class Handler extends SimpleChannelInboundHandler<AppendEntriesReplyProto> {
        @Override
        protected void channelRead0(ChannelHandlerContext context, AppendEntriesReplyProto response) {
            listener.received(context.channel(), response);
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            listener.writabilityChanged();
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            listener.closed();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            if (context.channel().isOpen()) {
                LOG.info("closing the connection to {}: {}", context.channel().remoteAddress(), cause.toString());
                context.close();
            }
        }
    }
}
