package org.pgraft.fauxdb.wire;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import org.pgraft.fauxdb.command.Activity;

/** Counts one connection and its bytes. */
final class Traffic extends ChannelDuplexHandler {
    private final Activity activity;

    Traffic(Activity activity) {
        this.activity = activity;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
        activity.connected();
        context.channel().closeFuture().addListener(closed -> activity.disconnected());
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object data) {
        activity.received(((ByteBuf) data).readableBytes());
        context.fireChannelRead(data);
    }

    @Override
    public void write(ChannelHandlerContext context, Object data, ChannelPromise promise) {
        activity.sent(((ByteBuf) data).readableBytes());
        context.write(data, promise);
    }
}
