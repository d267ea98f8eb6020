package org.pgraft.consensus.peer;

import java.util.List;
import java.util.function.Function;
import org.apache.ratis.thirdparty.io.grpc.netty.GrpcHttp2ConnectionHandler;
import org.apache.ratis.thirdparty.io.grpc.netty.InternalProtocolNegotiator;
import org.apache.ratis.thirdparty.io.grpc.netty.InternalProtocolNegotiators;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandler;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.handler.codec.ByteToMessageDecoder;
import org.apache.ratis.thirdparty.io.netty.util.AsciiString;

/**
 * Selects the protocol of each connection to the peer port by its first byte: HTTP/2 for gRPC, or that of the log. gRPC
 * calls this class before it uses a connection. So it does not send its HTTP/2 settings before it is known whether the
 * client uses TLS.
 *
 * <p>Stateless; runs on gRPC's event loops.
 */
final class PeerProtocols implements InternalProtocolNegotiator.ProtocolNegotiator {
    /**
     * The first byte of a connection for the log, which starts with the length of a message. HTTP/2 starts with a
     * letter.
     */
    private static final byte LOG = 0;

    private final InternalProtocolNegotiator.ProtocolNegotiator http2 = InternalProtocolNegotiators.serverPlaintext();
    private final Function<Channel, ChannelFuture> logConnections;

    /** @param logConnections takes over a connection for the log. The result completes when it can be read */
    PeerProtocols(Function<Channel, ChannelFuture> logConnections) {
        this.logConnections = logConnections;
    }

    @Override
    public AsciiString scheme() {
        return http2.scheme();
    }

    @Override
    public ChannelHandler newHandler(GrpcHttp2ConnectionHandler grpc) {
        return new Selector(grpc);
    }

    @Override
    public void close() {
        http2.close();
    }

    /** Waits for the first byte. gRPC's last handler in the pipeline keeps what is written until then. */
    private final class Selector extends ByteToMessageDecoder {
        private final GrpcHttp2ConnectionHandler grpc;

        /** The event with which gRPC starts. */
        private Object start;

        private boolean isSelected;

        Selector(GrpcHttp2ConnectionHandler grpc) {
            this.grpc = grpc;
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) throws Exception {
            if (start == null) {
                start = event;
            } else {
                super.userEventTriggered(context, event);
            }
        }

        /** Consumes nothing. When this handler is removed, the next one receives all data. */
        @Override
        protected void decode(ChannelHandlerContext context, ByteBuf data, List<Object> none) {
            if (isSelected) {
                return;
            }
            isSelected = true;
            if (data.getByte(data.readerIndex()) == LOG) {
                grpc.notifyUnused();
                context.pipeline().removeLast();
                logConnections.apply(context.channel()).addListener(ready -> remove(context));
            } else {
                context.pipeline().replace(this, null, http2.newHandler(grpc));
                context.fireUserEventTriggered(start);
            }
        }

        private void remove(ChannelHandlerContext context) {
            // If the connection has been closed, it has no handlers any more.
            if (!context.isRemoved()) {
                context.pipeline().remove(this);
            }
        }
    }
}
