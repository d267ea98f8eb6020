package org.pgraft.consensus.ratis.transport;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelFuture;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelHandler;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelPromise;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.pgraft.consensus.lease.ShortHeartbeats;
import org.pgraft.consensus.peer.PeerChannels;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.HostNames;

/**
 * The connections on which a leader sends its log to the followers, and they respond. The messages are those of Ratis.
 * They are small and frequent, so one thread handles them, in order. All other messages are calls, on the same port.
 *
 * <p>The responses also renew the leader lease. Each one contains the term that the follower has when it responds, and
 * thereby confirms. Ratis may have created the response in an earlier term.
 *
 * <p>Thread-safe, never blocks. One event loop serves all connections.
 */
public final class LogTransport implements AutoCloseable {
    /** Maximum length of a response. */
    private static final int RESPONSE_BYTES_MAX = 1024;

    /**
     * Runs tasks that can block. In the common pool of the JVM, which can have a single thread, they could delay log
     * messages.
     */
    static final Executor BLOCKING = EngineThreads.blocking("pgraft-log-task");

    private final EventLoopGroup loop = PeerChannels.eventLoop("pgraft-log");
    private final Optional<SslContext> clientTls;
    private final int requestBytesMax;
    private final BootClock clock;
    private final Responses responses;
    private final Set<NettyLogAppender> appenders = ConcurrentHashMap.newKeySet();
    private final SpareConnections spares = new SpareConnections(this);
    private volatile RaftServer server;
    private volatile Consumer<RaftPeerId> leaderDisconnected = leader -> {};

    /** Receives the term in each response of a follower. Called on the event loop, so it must not block. */
    @FunctionalInterface
    public interface Responses {
        /**
         * Called after a response.
         *
         * @param term the term of the follower, which it has confirmed
         * @param connectedNanos time on the clock after the connection was established
         * @param sentNanos time on the clock before the message was created that the follower has answered
         */
        void responded(RaftPeerId follower, long term, long connectedNanos, long sentNanos);
    }

    /** Records a short heartbeat in Ratis. */
    @FunctionalInterface
    public interface Contact {
        /** Returns false if the member does not follow the sender in this term. */
        boolean record(RaftServer.Division member, RaftPeerId sender, long term);
    }

    /**
     * @param clientTls TLS configuration for connections to followers; empty if they are not encrypted
     * @param requestBytesMax maximum size of a message from a leader, less than 16 MB
     */
    public LogTransport(Optional<SslContext> clientTls, int requestBytesMax, BootClock clock, Responses responses) {
        this.clientTls = clientTls;
        this.requestBytesMax = requestBytesMax;
        this.clock = clock;
        this.responses = responses;
    }

    /** Sets what to call when a connection of a leader has ended. It may block. */
    public void onDisconnect(Consumer<RaftPeerId> receiver) {
        leaderDisconnected = receiver;
    }

    /** Called when a connection has ended on which a leader has sent messages. */
    void disconnected(RaftPeerId leader) {
        BLOCKING.execute(() -> leaderDisconnected.accept(leader));
    }

    /** Sets the server that receives the messages of leaders. */
    public void deliverTo(RaftServer receiver) {
        server = receiver;
    }

    /** The server of {@link #deliverTo}. It must also receive the snapshots. */
    public RaftServer receiver() {
        return server;
    }

    /**
     * Moves a connection from a leader to the event loop of this object, and handles its messages there. So other
     * connections to this node do not wait when Ratis waits for the disk.
     *
     * @param accepted a connection without handlers that read its data, other than those for TLS
     * @param check whether to accept a message from an address
     * @param confirm called before each response, with the time when the message arrived. Confirms the current term of
     *     this node, and returns it. Must not block.
     * @return completes when the handlers are ready
     */
    public ChannelFuture accept(
            Channel accepted,
            BiPredicate<AppendEntriesRequestProto, SocketAddress> check,
            Contact contact,
            LongUnaryOperator confirm) {
        final ChannelPromise moved = accepted.newPromise();
        moved.addListener(registered -> {
            PeerChannels.addCodec(
                    accepted,
                    requestBytesMax,
                    AppendEntriesRequestProto.getDefaultInstance(),
                    new LogRequestHandler(this, server, check, contact, confirm));
            accepted.config().setAutoRead(true);
        });
        accepted.config().setAutoRead(false);
        accepted.deregister().addListener(left -> loop.register(moved));
        return moved;
    }

    /** Sends a heartbeat to each follower that receives the log through this object. */
    public void sendHeartbeats() {
        appenders.forEach(NettyLogAppender::sendHeartbeat);
    }

    /** The connections for the time when this node is the leader. */
    public SpareConnections spares() {
        return spares;
    }

    /** See {@link ShortHeartbeats}. */
    static AppendEntriesRequestProto shortHeartbeat(long callId) {
        return AppendEntriesRequestProto.newBuilder()
                .setServerRequest(RaftRpcRequestProto.newBuilder().setCallId(callId))
                .build();
    }

    static AppendEntriesReplyProto shortResponse(long callId, long term) {
        return AppendEntriesReplyProto.newBuilder()
                .setServerReply(RaftRpcReplyProto.newBuilder().setCallId(callId))
                .setTerm(term)
                .build();
    }

    /** Each message of Ratis names the leader. */
    static boolean isShort(AppendEntriesRequestProto message) {
        return message.getServerRequest().getRequestorId().isEmpty();
    }

    static boolean isShort(AppendEntriesReplyProto response) {
        return response.getServerReply().getRequestorId().isEmpty();
    }

    /**
     * The thread that sends and receives log messages. Its tasks must not block, except while Ratis holds its lock or
     * its queue for the disk is full.
     */
    public ScheduledExecutorService eventLoop() {
        return loop;
    }

    /** Called when an appender starts. */
    void started(NettyLogAppender appender) {
        appenders.add(appender);
    }

    /** Called when an appender ends. */
    void ended(NettyLogAppender appender) {
        appenders.remove(appender);
    }

    /** The current time for {@link Responses}. */
    long nanos() {
        return clock.nanos();
    }

    /** Called for each response, see {@link Responses}. */
    void responded(RaftPeerId follower, long term, long connectedNanos, long sentNanos) {
        responses.responded(follower, term, connectedNanos, sentNanos);
    }

    /**
     * Resolves the host name in the address of a member.
     *
     * @param attempt selects one of the addresses, if the host name has several
     */
    static InetSocketAddress resolve(InetSocketAddress member, int attempt)
            throws ExecutionException, InterruptedException {
        return select(HostNames.KNOWN.resolve(member.getHostString()).get(), member.getPort(), attempt);
    }

    static InetSocketAddress select(List<InetAddress> resolved, int port, int attempt) {
        return new InetSocketAddress(resolved.get(Math.floorMod(attempt, resolved.size())), port);
    }

    /**
     * Connects to a follower.
     *
     * @param address the resolved address. Its host name is compared with the certificate.
     * @param handler receives the responses
     */
    ChannelFuture connect(InetSocketAddress address, ChannelHandler handler) {
        return PeerChannels.connect(
                loop,
                address,
                clientTls,
                channel -> PeerChannels.addCodec(
                        channel, RESPONSE_BYTES_MAX, AppendEntriesReplyProto.getDefaultInstance(), handler));
    }

    Optional<SslContext> clientTls() {
        return clientTls;
    }

    /** Closes all connections. */
    @Override
    public void close() {
        loop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
    }
}
