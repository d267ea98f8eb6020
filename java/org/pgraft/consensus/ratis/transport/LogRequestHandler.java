package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.net.SocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiPredicate;
import java.util.function.LongUnaryOperator;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.SimpleChannelInboundHandler;
import org.apache.ratis.util.JavaUtils;
import org.apache.ratis.util.ProtoUtils;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the messages of a leader to Ratis, in order, and sends the responses. With each response, this node confirms
 * its current term for the leader lease. After an error, the connection is closed. The leader then connects again, and
 * repeats the entries that this node has not confirmed.
 *
 * <p>Runs on the event loop of the {@link LogTransport}. Delayed responses complete on other threads.
 */
final class LogRequestHandler extends SimpleChannelInboundHandler<AppendEntriesRequestProto> {
    private static final Logger LOG = LoggerFactory.getLogger(LogRequestHandler.class);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private final LogTransport transport;
    private final RaftServer server;
    private final BiPredicate<AppendEntriesRequestProto, SocketAddress> check;
    private final LongUnaryOperator confirm;

    /** The id of the sender; null before the first message. */
    private ByteString leader;

    /** This node in Ratis; null before the first message. All accepted messages are for the same group. */
    private DivisionInfo member;

    /** See {@link LogTransport#accept}. */
    LogRequestHandler(
            LogTransport transport,
            RaftServer server,
            BiPredicate<AppendEntriesRequestProto, SocketAddress> check,
            LongUnaryOperator confirm) {
        this.transport = transport;
        this.server = server;
        this.check = check;
        this.confirm = confirm;
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, AppendEntriesRequestProto request) throws IOException {
        if (!check.test(request, context.channel().remoteAddress())) {
            context.close();
            return;
        }
        leader = request.getServerRequest().getRequestorId();
        final long receivedNanos = transport.nanos();
        append(request).whenComplete((response, failure) -> {
            if (failure == null) {
                // The term can have changed since Ratis created the response. Then it must not renew the lease of the
                // sender.
                final long term = confirm.applyAsLong(receivedNanos);
                context.writeAndFlush(
                        response.getTerm() == term
                                ? response
                                : response.toBuilder().setTerm(term).build(),
                        context.voidPromise());
            } else {
                exceptionCaught(context, failure);
            }
        });
    }

    private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request) throws IOException {
        if (member == null) {
            member = server.getDivision(
                            ProtoUtils.toRaftGroupId(request.getServerRequest().getRaftGroupId()))
                    .getInfo();
        }
        if (!member.isAlive()) {
            // Ratis would log an error.
            throw new IOException("this node is stopping");
        }
        if (!member.isFollower() && !member.isListener()) {
            follow(request);
        }
        return transport.deliver(request);
    }

    /**
     * Makes this node a follower of the sender, if that is the leader.
     *
     * <p>Works around Ratis 3.3.0: if this node is a candidate, {@code RaftServerImpl.appendEntriesAsync} blocks until
     * the election has ended. That can take an election timeout if another member is down. But the node becomes a
     * follower immediately. So another thread passes an empty message to Ratis, and the message of the leader does not
     * wait. Found by reading the source. Remove this method when Ratis does not block; {@code LogRequestHandlerTest}
     * covers it.
     */
    private void follow(AppendEntriesRequestProto request) {
        final AppendEntriesRequestProto empty = request.toBuilder()
                .clearPreviousLog()
                .clearEntries()
                .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
                .build();
        // Not the response, because Ratis completes that on this thread.
        final CompletableFuture<?> passed = CompletableFuture.supplyAsync(
                () -> JavaUtils.callAsUnchecked(() -> server.appendEntriesAsync(empty), CompletionException::new),
                LogTransport.BLOCKING);
        while (!passed.isDone() && !member.isFollower()) {
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Stops reading while the leader does not read the responses. */
    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        context.channel().config().setAutoRead(context.channel().isWritable());
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        if (leader != null) {
            transport.disconnected(RaftPeerId.valueOf(leader));
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (context.channel().isOpen()) {
            LOG.info(
                    "closing the connection of a leader at {}: {}",
                    context.channel().remoteAddress(),
                    cause.toString());
            context.close();
        }
    }
}
