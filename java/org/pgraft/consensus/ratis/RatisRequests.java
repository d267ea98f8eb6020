package org.pgraft.consensus.ratis;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.SnapshotManagementRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/** Creates the requests of this node to its own Ratis server. Thread-safe. */
final class RatisRequests {
    private final ClientId client = ClientId.randomId();
    private final AtomicLong callIds = new AtomicLong();
    private final RaftPeerId server;
    private final RaftGroupId group;

    RatisRequests(RaftPeerId server, RaftGroupId group) {
        this.server = server;
        this.group = group;
    }

    /** @param peers the members of a new group; empty if a leader will send the configuration */
    GroupManagementRequest open(List<RaftPeer> peers) {
        return GroupManagementRequest.newAdd(
                client, server, callIds.incrementAndGet(), RaftGroup.valueOf(group, peers), false);
    }

    /** The header of a message from this node to another member. */
    RaftRpcRequestProto header(RaftPeerId member) {
        return RaftRpcRequestProto.newBuilder()
                .setRequestorId(server.toByteString())
                .setReplyId(member.toByteString())
                .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(group.toByteString()))
                .build();
    }

    RaftClientRequest append(ByteBuffer entry) {
        return RaftClientRequest.newBuilder()
                .setClientId(client)
                .setServerId(server)
                .setGroupId(group)
                .setCallId(callIds.incrementAndGet())
                .setMessage(Message.valueOf(UnsafeByteOperations.unsafeWrap(entry)))
                .setType(RaftClientRequest.writeRequestType())
                .build();
    }

    /** @param role the new role of the member; null to remove it */
    SetConfigurationRequest changeMember(
            List<RaftPeer> voters, List<RaftPeer> learners, RaftPeer member, RaftPeerRole role) {
        return new SetConfigurationRequest(
                client,
                server,
                group,
                callIds.incrementAndGet(),
                SetConfigurationRequest.Arguments.newBuilder()
                        .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
                        .setServersInCurrentConf(voters)
                        .setListenersInCurrentConf(learners)
                        .setServersInNewConf(changed(voters, member, role == RaftPeerRole.FOLLOWER))
                        .setListenersInNewConf(changed(learners, member, role == RaftPeerRole.LISTENER))
                        .build());
    }

    private static List<RaftPeer> changed(List<RaftPeer> peers, RaftPeer member, boolean included) {
        return Stream.concat(
                        peers.stream().filter(peer -> !peer.getId().equals(member.getId())),
                        included ? Stream.of(member) : Stream.empty())
                .toList();
    }

    /** @param successor the next leader, or null if any member may be elected */
    TransferLeadershipRequest resign(RaftPeerId successor, long timeoutNanos) {
        return new TransferLeadershipRequest(
                client,
                server,
                group,
                callIds.incrementAndGet(),
                successor,
                TimeUnit.NANOSECONDS.toMillis(timeoutNanos));
    }

    SnapshotManagementRequest snapshot(long timeoutNanos) {
        return SnapshotManagementRequest.newCreate(
                client,
                server,
                group,
                callIds.incrementAndGet(),
                Math.max(1, TimeUnit.NANOSECONDS.toMillis(timeoutNanos)),
                1);
    }

    static RaftClientReply requireSuccess(RaftClientReply reply) {
        if (!reply.isSuccess()) {
            throw new CompletionException(reply.getException());
        }
        return reply;
    }
}
