package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.shared.os.HostPort;

/**
 * Sends the vote requests, snapshots and leadership transfers of Ratis as calls to the peer port of a member. Ratis
 * opens no port, so its services for clients and administrators are not reachable.
 *
 * <p>Thread-safe. The calls block, as Ratis expects.
 */
public final class RaftCalls implements RaftServerRpc {
    private final RpcType type;
    private final PeerClients clients;
    private final int port;
    private final long timeoutNanos;
    private final Map<ByteString, RaftPeer> members = new ConcurrentHashMap<>();

    /**
     * @param port the peer port of this node
     * @param timeoutMillis how long a call may take
     */
    public RaftCalls(RpcType type, PeerClients clients, int port, long timeoutMillis) {
        this.type = type;
        this.clients = clients;
        this.port = port;
        this.timeoutNanos = TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    }

    @Override
    public void addRaftPeers(Collection<RaftPeer> peers) {
        peers.forEach(peer -> members.put(peer.getId().toByteString(), peer));
    }

    /** The present address of the follower to which an appender sends. */
    static String addressOf(LogAppender appender) {
        final RaftPeer follower = appender.getFollower().getPeer();
        return appender.getServerRpc() instanceof RaftCalls calls ? calls.addressOf(follower) : follower.getAddress();
    }

    private String addressOf(RaftPeer peer) {
        return clients.moved().of(Integer.parseInt(peer.getId().toString()), peer.getAddress());
    }

    @Override
    public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
        return RequestVoteReplyProto.parseFrom(call(PeerMessage.Kind.VOTE, request.getServerRequest(), request));
    }

    @Override
    public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
            throws IOException {
        return StartLeaderElectionReplyProto.parseFrom(
                call(PeerMessage.Kind.START_ELECTION, request.getServerRequest(), request));
    }

    @Override
    public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request) throws IOException {
        return InstallSnapshotReplyProto.parseFrom(
                call(PeerMessage.Kind.SNAPSHOT, request.getServerRequest(), request));
    }

    @Override
    public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request) {
        throw new UnsupportedOperationException("the log has its own connections");
    }

    private ByteBuffer call(PeerMessage.Kind kind, RaftRpcRequestProto header, MessageLite request) throws IOException {
        final RaftPeer member = members.get(header.getReplyId());
        if (member == null) {
            throw new IOException("the member has no address");
        }
        final PeerMessage message = new PeerMessage(
                kind,
                RaftGroupId.valueOf(header.getRaftGroupId().getId()).getUuid(),
                Integer.parseInt(header.getRequestorId().toStringUtf8()),
                ByteBuffer.wrap(request.toByteArray()));
        try {
            return Answer.await(clients.call(HostPort.parse(addressOf(member)), message.encode(), timeoutNanos));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    @Override
    public RpcType getRpcType() {
        return type;
    }

    @Override
    public InetSocketAddress getInetSocketAddress() {
        return new InetSocketAddress(port);
    }

    /** The clients replace failed connections themselves. */
    @Override
    public void handleException(RaftPeerId member, Exception failure, boolean reconnect) {}

    /** The engine opens and closes the port and the clients. */
    @Override
    public void start() {}

    @Override
    public void close() {}
}
