package org.pgraft.consensus.peer;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFutureListener;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.handler.codec.ByteToMessageDecoder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether an accepted connection is for calls or for the log, and adds its handlers. When this handler is
 * removed, they receive the data that it has not consumed.
 *
 * <p>Runs on the event loop of the connection.
 */
final class ProtocolSelector extends ByteToMessageDecoder {
    private static final Logger LOG = LoggerFactory.getLogger(ProtocolSelector.class);
    private static final long POLL_MILLIS = 20;

    private final PeerPort port;
    private boolean isSelected;

    ProtocolSelector(PeerPort port) {
        this.port = port;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf data, List<Object> none) {
        if (isSelected) {
            return;
        }
        if (data.getByte(data.readerIndex()) == 0) {
            isSelected = true;
            selectLog(context);
        } else if (data.readableBytes() >= PeerChannels.PREFACE_BYTES) {
            isSelected = true;
            // Any client receives it. So a member that expects TLS learns that this port has none.
            final ChannelFuture sent = context.writeAndFlush(PeerChannels.preface());
            if (PeerChannels.readPreface(data)) {
                PeerChannels.addCallCodec(context.channel(), new IncomingCalls(port));

                remove(context);
            } else {
                sent.addListener(ChannelFutureListener.CLOSE);
            }
        }
    }

    /** Waits while this node starts. A leader that was disconnected would repeat the TLS handshake again and again. */
    private void selectLog(ChannelHandlerContext context) {
        if (context.channel().isActive()) {
            port.logReceiver()
                    .ifPresentOrElse(
                            receiver -> receiver.apply(context.channel()).addListener(ready -> remove(context)),
                            () -> context.executor()
                                    .schedule(() -> selectLog(context), POLL_MILLIS, TimeUnit.MILLISECONDS));
        }
    }

    private void remove(ChannelHandlerContext context) {
        // If the connection has been closed, it has no handlers any more.
        if (!context.isRemoved()) {
            context.pipeline().remove(this);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        LOG.debug("closing a new connection from {}", context.channel().remoteAddress(), cause);
        context.close();
    }
}
