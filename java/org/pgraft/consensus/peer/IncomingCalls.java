package org.pgraft.consensus.peer;

import java.util.Arrays;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.SimpleChannelInboundHandler;
import org.pgraft.node.proto.PeerProtos.CallProto;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server's side of a connection for calls. It stops reading while too many requests are in progress, or while the
 * client does not read the responses. Further requests then wait on the client.
 *
 * <p>Runs on the event loop of the {@link PeerPort}.
 */
final class IncomingCalls extends SimpleChannelInboundHandler<CallProto> {
    private static final Logger LOG = LoggerFactory.getLogger(IncomingCalls.class);

    /** A member has at most one call per request slot in use. */
    static final int CALLS_MAX = 1024;

    /** Until a connection is identified, the requests of many others could be in progress, too. */
    private static final int UNIDENTIFIED_CALLS_MAX = 64;

    private final PeerPort port;
    private boolean isIdentified;
    private int calls;
    private long bytes;

    IncomingCalls(PeerPort port) {
        this.port = port;
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, CallProto call) {
        final byte[] request = call.getMessage().toByteArray();
        if (!isIdentified && port.isOfThisCluster(request)) {
            isIdentified = true;
            port.identified(context.channel().remoteAddress());
        }
        if (!isIdentified && calls >= UNIDENTIFIED_CALLS_MAX) {
            context.close();
            return;
        }
        final long id = call.getId();
        // The header is enough to reject a request. The rest would use memory until then, also after a disconnect.
        final byte[] kept =
                isIdentified ? request : Arrays.copyOf(request, Math.min(request.length, PeerMessage.HEADER_BYTES));
        final int size = kept.length;
        count(context, 1, size);
        port.handle(kept, call.getTimeoutNanos())
                .whenCompleteAsync(
                        (response, failure) -> context.writeAndFlush(response(id, response, failure))
                                .addListener(sent -> {
                                    count(context, -1, -size);
                                    if (!sent.isSuccess()) {
                                        exceptionCaught(context, sent.cause());
                                    }
                                }),
                        context.executor());
    }

    private static CallProto response(long id, byte[] response, Throwable failure) {
        final CallProto.Builder out = CallProto.newBuilder().setId(id);
        if (failure == null) {
            return out.setMessage(UnsafeByteOperations.unsafeWrap(response)).build();
        }
        final Throwable cause = EngineThreads.cause(failure);
        if (cause instanceof Error) {
            EngineThreads.uncaught(cause);
        }
        LOG.debug("could not respond to a call", cause);
        return out.setError(cause.toString()).build();
    }

    private void count(ChannelHandlerContext context, int moreCalls, int moreBytes) {
        calls += moreCalls;
        bytes += moreBytes;
        final Channel channel = context.channel();
        channel.config().setAutoRead(calls < CALLS_MAX && bytes < Limits.MESSAGE_BYTES_MAX && channel.isWritable());
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        count(context, 0, 0);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof Error) {
            EngineThreads.uncaught(cause);
        }
        if (context.channel().isOpen()) {
            LOG.debug("closing the connection from {}", context.channel().remoteAddress(), cause);
            context.close();
        }
    }
}
