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
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandlerContext;
import org.apache.ratis.thirdparty.io.netty.channel.SimpleChannelInboundHandler;
import org.apache.ratis.util.JavaUtils;
import org.apache.ratis.util.ProtoUtils;
import org.pgraft.consensus.lease.ShortHeartbeats;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the messages of a leader to Ratis, in order, and sends the responses. Only {@linkplain ShortHeartbeats short
 * heartbeats} bypass Ratis. With each response, this node confirms its current term for the leader lease. After an
 * error, the connection is closed. The leader then connects again, and repeats the entries that this node has not
 * confirmed.
 *
 * <p>Runs on the event loop of the {@link LogTransport}. Delayed responses complete on other threads.
 */
final class LogRequestHandler extends SimpleChannelInboundHandler<AppendEntriesRequestProto> {
    private static final Logger LOG = LoggerFactory.getLogger(LogRequestHandler.class);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private final LogTransport transport;
    private final RaftServer server;
    private final BiPredicate<AppendEntriesRequestProto, SocketAddress> check;
    private final LogTransport.Contact contact;
    private final LongUnaryOperator confirm;

    /** What a short heartbeat stands for. */
    private record LastMessage(RaftRpcRequestProto header, long term, boolean initializing) {
        RaftPeerId sender() {
            return RaftPeerId.valueOf(header.getRequestorId());
        }

        AppendEntriesRequestProto heartbeat(long callId) {
            return AppendEntriesRequestProto.newBuilder()
                    .setServerRequest(header.toBuilder().setCallId(callId))
                    .setLeaderTerm(term)
                    .setInitializing(initializing)
                    .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
                    .build();
        }
    }

    /** Null before the first message of a leader. */
    private LastMessage last;

    /** This node in Ratis; null before the first message. All accepted messages are for the same group. */
    private RaftServer.Division member;

    /** See {@link LogTransport#accept}. */
    LogRequestHandler(
            LogTransport transport,
            RaftServer server,
            BiPredicate<AppendEntriesRequestProto, SocketAddress> check,
            LogTransport.Contact contact,
            LongUnaryOperator confirm) {
        this.transport = transport;
        this.server = server;
        this.check = check;
        this.contact = contact;
        this.confirm = confirm;
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, AppendEntriesRequestProto request) throws IOException {
        final long receivedNanos = transport.nanos();
        final long callId = request.getServerRequest().getCallId();
        if (last == null || !LogTransport.isShort(request)) {
            handleFull(context, request, receivedNanos);
        } else if (contact.record(member, last.sender(), last.term())) {
            final long term = confirm.applyAsLong(receivedNanos);
            context.writeAndFlush(LogTransport.shortResponse(callId, term), context.voidPromise());
        } else {
            handleFull(context, last.heartbeat(callId), receivedNanos);
        }
    }

    private void handleFull(ChannelHandlerContext context, AppendEntriesRequestProto request, long receivedNanos)
            throws IOException {
        if (!check.test(request, context.channel().remoteAddress())) {
            context.close();
            return;
        }
        if (request.getLeaderTerm() == 0) {
            // See SpareConnections.
            return;
        }
        if (member == null) {
            member = server.getDivision(
                    ProtoUtils.toRaftGroupId(request.getServerRequest().getRaftGroupId()));
        }
        last = new LastMessage(request.getServerRequest(), request.getLeaderTerm(), request.getInitializing());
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
        final DivisionInfo info = member.getInfo();
        if (!info.isAlive()) {
            // Ratis would log an error.
            throw new IOException("this node is stopping");
        }
        if (!info.isFollower() && !info.isListener()) {
            follow(request);
        }
        return server.appendEntriesAsync(request);
    }

    /**
     * Makes this node a follower of the sender, if that is the leader.
     *
     * <p>Works around Ratis 3.3.1: if this node is a candidate, {@code RaftServerImpl.appendEntriesAsync} blocks until
     * the election has ended. That can take an election timeout if another member is down. But the node becomes a
     * follower immediately. So another thread passes an empty message to Ratis, and the message of the leader does not
     * wait. Found by reading the source. Remove this method when Ratis does not block; {@code LogRequestHandlerTest}
     * covers it.
     */
    private void follow(AppendEntriesRequestProto request) {
        final AppendEntriesRequestProto empty =
                last.heartbeat(request.getServerRequest().getCallId());
        // Not the response, because Ratis completes that on this thread.
        final CompletableFuture<?> passed = CompletableFuture.supplyAsync(
                () -> JavaUtils.callAsUnchecked(() -> server.appendEntriesAsync(empty), CompletionException::new),
                LogTransport.BLOCKING);
        while (!passed.isDone() && !member.getInfo().isFollower()) {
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
        if (last != null) {
            transport.disconnected(last.sender());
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
