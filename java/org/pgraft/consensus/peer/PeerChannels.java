package org.pgraft.consensus.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.io.netty.bootstrap.Bootstrap;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.buffer.Unpooled;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandler;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInitializer;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelOption;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelOutboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelPromise;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.ServerChannel;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.Epoll;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollChannelOption;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollEventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollMode;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollServerSocketChannel;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollSocketChannel;
import org.apache.ratis.thirdparty.io.netty.channel.nio.NioEventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.socket.nio.NioServerSocketChannel;
import org.apache.ratis.thirdparty.io.netty.channel.socket.nio.NioSocketChannel;
import org.apache.ratis.thirdparty.io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import org.apache.ratis.thirdparty.io.netty.handler.codec.protobuf.ProtobufDecoder;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.pgraft.node.proto.PeerProtos.CallProto;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.EngineThreads;

/**
 * What all connections between members have in common: threads, socket options, TLS of the client, and the format. Each
 * message is a protobuf message after its length in four bytes.
 *
 * <p>Stateless.
 */
public final class PeerChannels {
    /**
     * Both sides of a connection for calls send this first. A connection for the log starts with a length, whose first
     * byte is 0.
     */
    private static final byte[] PREFACE = "pgraft1\n".getBytes(StandardCharsets.US_ASCII);

    static final int PREFACE_BYTES = PREFACE.length;
    static final int CONNECT_TIMEOUT_MILLIS = 1000;

    /**
     * By default, each message is followed by another read, with a new buffer, that finds nothing. Null omits the
     * option.
     */
    static final EpollMode EPOLL_MODE = Epoll.isAvailable() ? EpollMode.LEVEL_TRIGGERED : null;

    private static final int LENGTH_BYTES = 4;

    /** A member whose machine fails does not close its connections. Keep-alive detects that. */
    private static final int KEEP_ALIVE_SECONDS = 60;

    private static final int KEEP_ALIVE_RETRY_SECONDS = 10;

    /** A TLS handshake computes for milliseconds, which would delay the messages of other connections. */
    private static final Executor HANDSHAKES = EngineThreads.blocking("pgraft-handshake");

    private PeerChannels() {}

    /** Creates a thread for connections. It starts with its first task. */
    public static EventLoopGroup eventLoop(String name) {
        final ThreadFactory thread = task -> EngineThreads.daemon(name, task);
        return Epoll.isAvailable() ? new EpollEventLoopGroup(1, thread) : new NioEventLoopGroup(1, thread);
    }

    static ServerChannel newServerChannel() {
        return Epoll.isAvailable() ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    }

    /**
     * Connects to a member.
     *
     * @param address the resolved address. Its host name is compared with the certificate.
     * @param tls empty if the connection is not encrypted
     * @param addHandlers adds the handlers that follow the one for TLS
     */
    public static ChannelFuture connect(
            EventLoopGroup loop, InetSocketAddress address, Optional<SslContext> tls, Consumer<Channel> addHandlers) {
        return new Bootstrap()
                .group(loop)
                .channel(Epoll.isAvailable() ? EpollSocketChannel.class : NioSocketChannel.class)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MILLIS)
                .option(EpollChannelOption.EPOLL_MODE, EPOLL_MODE)
                .handler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        keepAlive(channel);
                        tls.ifPresent(context -> channel.pipeline()
                                .addLast(context.newHandler(
                                        channel.alloc(), address.getHostString(), address.getPort(), HANDSHAKES)));
                        addHandlers.accept(channel);
                    }
                })
                .connect(address);
    }

    static void keepAlive(Channel channel) {
        channel.config().setOption(ChannelOption.SO_KEEPALIVE, true);
        channel.config().setOption(EpollChannelOption.TCP_KEEPIDLE, KEEP_ALIVE_SECONDS);
        channel.config().setOption(EpollChannelOption.TCP_KEEPINTVL, KEEP_ALIVE_RETRY_SECONDS);
    }

    static ByteBuf preface() {
        return Unpooled.wrappedBuffer(PREFACE);
    }

    /** Consumes {@link #PREFACE_BYTES}, and returns whether they are the preface. */
    static boolean readPreface(ByteBuf data) {
        return data.readSlice(PREFACE_BYTES).equals(preface());
    }

    /**
     * Adds the handlers that decode and encode messages.
     *
     * @param received a message of the type that the other side sends
     * @param handler receives the messages
     */
    public static void addCodec(Channel channel, int receivedBytesMax, MessageLite received, ChannelHandler handler) {
        channel.pipeline()
                .addLast(
                        new LengthFieldBasedFrameDecoder(receivedBytesMax, 0, LENGTH_BYTES, 0, LENGTH_BYTES),
                        new ProtobufDecoder(received),
                        new Encoder(),
                        handler);
    }

    static void addCallCodec(Channel channel, ChannelHandler handler) {
        addCodec(channel, Limits.MESSAGE_BYTES_MAX, CallProto.getDefaultInstance(), handler);
    }

    /** Writes a message after its length. Netty's encoders would need three buffers for that. */
    private static final class Encoder extends ChannelOutboundHandlerAdapter {
        @Override
        public void write(ChannelHandlerContext context, Object written, ChannelPromise promise) throws IOException {
            if (!(written instanceof MessageLite message)) {
                context.write(written, promise);
                return;
            }
            final int length = message.getSerializedSize();
            final byte[] frame = new byte[LENGTH_BYTES + length];
            message.writeTo(CodedOutputStream.newInstance(frame, LENGTH_BYTES, length));
            context.write(Unpooled.wrappedBuffer(frame).setInt(0, length), promise);
        }
    }
}
