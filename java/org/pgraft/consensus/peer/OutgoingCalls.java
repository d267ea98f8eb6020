package org.pgraft.consensus.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ClosedChannelException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.SimpleChannelInboundHandler;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollChannelOption;
import org.apache.ratis.thirdparty.io.netty.handler.codec.ByteToMessageDecoder;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.pgraft.node.proto.PeerProtos.CallProto;
import org.pgraft.node.runtime.EngineThreads;

/**
 * The client's side of a connection for calls. After several timeouts in a row, it stops accepting calls, and closes
 * after the last one. After a network failure, TCP would wait longer and longer between retransmissions.
 *
 * <p>Runs on the event loop of the {@link PeerClients}. Any thread may call {@link #isUsable}.
 */
final class OutgoingCalls extends SimpleChannelInboundHandler<CallProto> {
    static final int TIMEOUTS_MAX = 5;

    /** The kernel also accepts connections for a process that hangs. */
    private static final long PREFACE_SECONDS = 10;

    /** TCP gives up data after this time. Otherwise it would deliver old requests when the network works again. */
    private static final int UNACKNOWLEDGED_MILLIS = 5000;

    private final CompletableFuture<OutgoingCalls> opened = new CompletableFuture<>();
    private final Map<Long, CompletableFuture<byte[]>> responses = new HashMap<>();
    private final Runnable changed;

    private Channel channel;
    private long lastId;
    private int timeouts;
    private volatile boolean isUsable = true;

    private OutgoingCalls(Runnable changed) {
        this.changed = changed;
    }

    /**
     * Connects to a resolved address. Completes when the server has responded, and so has accepted the certificate.
     *
     * @param changed called when {@link #isUsable} or {@link #isWritable} may have changed
     */
    static CompletableFuture<OutgoingCalls> open(
            EventLoopGroup loop, InetSocketAddress address, Optional<SslContext> tls, Runnable changed) {
        final OutgoingCalls calls = new OutgoingCalls(changed);
        PeerChannels.connect(loop, address, tls, calls::addHandlers).addListener(connected -> {
            if (!connected.isSuccess()) {
                calls.opened.completeExceptionally(connected.cause());
            }
        });
        return calls.opened;
    }

    private void addHandlers(Channel created) {
        channel = created;
        channel.config().setOption(EpollChannelOption.TCP_USER_TIMEOUT, UNACKNOWLEDGED_MILLIS);
        channel.pipeline().addLast(new PrefaceDecoder());
        PeerChannels.addCallCodec(channel, this);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        context.writeAndFlush(PeerChannels.preface());
        final Future<?> timer = context.executor()
                .schedule(
                        () -> close(new TimeoutException(ConnectionFailure.NO_RESPONSE)),
                        PREFACE_SECONDS,
                        TimeUnit.SECONDS);
        opened.whenComplete((calls, failure) -> timer.cancel(false));
    }

    private final class PrefaceDecoder extends ByteToMessageDecoder {
        @Override
        protected void decode(ChannelHandlerContext context, ByteBuf data, List<Object> none) {
            if (data.readableBytes() < PeerChannels.PREFACE_BYTES) {
                return;
            }
            if (PeerChannels.readPreface(data)) {
                context.pipeline().remove(this);
                opened.complete(OutgoingCalls.this);
            } else {
                close(new IOException("another program listens there"));
            }
        }
    }

    boolean isUsable() {
        return isUsable;
    }

    /** Whether the earlier requests have left this process. */
    boolean isWritable() {
        return channel.isWritable();
    }

    /** @param response the caller fails it after the timeout */
    void send(ByteString request, long timeoutNanos, CompletableFuture<byte[]> response) {
        final long id = ++lastId;
        responses.put(id, response);
        response.whenComplete((bytes, failure) -> {
            if (responses.remove(id) != null) {
                timedOut();
            }
        });
        channel.writeAndFlush(
                CallProto.newBuilder()
                        .setId(id)
                        .setMessage(request)
                        .setTimeoutNanos(timeoutNanos)
                        .build(),
                channel.voidPromise());
    }

    /** Counts a call that has timed out on this connection. */
    void timedOut() {
        if (++timeouts == TIMEOUTS_MAX) {
            retire();
        }
        closeIfReplaced();
    }

    /** Stops accepting calls. */
    void retire() {
        isUsable = false;
        changed.run();
        closeIfReplaced();
    }

    private void closeIfReplaced() {
        if (!isUsable && responses.isEmpty()) {
            channel.close();
        }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, CallProto call) {
        timeouts = 0;
        final CompletableFuture<byte[]> response = responses.remove(call.getId());
        if (response != null && call.hasError()) {
            response.completeExceptionally(new IOException(call.getError()));
        } else if (response != null) {
            response.complete(call.getMessage().toByteArray());
        }
        closeIfReplaced();
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        changed.run();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        close(new ClosedChannelException());
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof Error) {
            EngineThreads.uncaught(cause);
        }
        close(cause);
    }

    private void close(Throwable cause) {
        isUsable = false;
        opened.completeExceptionally(cause);
        final List<CompletableFuture<byte[]>> unanswered = List.copyOf(responses.values());
        responses.clear();
        unanswered.forEach(response -> response.completeExceptionally(cause));
        channel.close();
        if (!opened.isCompletedExceptionally()) {
            changed.run();
        }
    }
}
