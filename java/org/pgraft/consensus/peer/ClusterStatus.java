package org.pgraft.consensus.peer;

import java.nio.ByteBuffer;
import java.util.List;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.pgraft.node.proto.PeerProtos.ClusterStatusProto;
import org.pgraft.node.proto.PeerProtos.MemberStatusProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;

/**
 * The leader's response to the status report of a node. Immutable; the position of the buffer must not be changed.
 *
 * @param servers the status of the PostgreSQL servers, see {@code org.pgraft.database.rules.LeaderView}; empty without
 *     failover
 */
public record ClusterStatus(List<MemberStatus> members, ByteBuffer servers) {
    public ClusterStatus {
        members = List.copyOf(members);
    }

    public ByteBuffer encode() {
        final ClusterStatusProto.Builder out = ClusterStatusProto.newBuilder();
        members.forEach(member -> out.addMembers(write(member)));
        return Messages.encode(out.setServers(ByteString.copyFrom(servers.duplicate())));
    }

    /** @throws PgraftException if the bytes are malformed */
    public static ClusterStatus decode(ByteBuffer bytes) throws PgraftException {
        final ClusterStatusProto in = Messages.decode(bytes, ClusterStatusProto.parser(), "status of the cluster");
        return new ClusterStatus(
                in.getMembersList().stream().map(ClusterStatus::read).toList(),
                in.getServers().asReadOnlyByteBuffer());
    }

    private static MemberStatusProto.Builder write(MemberStatus member) {
        final MemberStatusProto.Builder out = MemberStatusProto.newBuilder()
                .setNode(member.nodeId())
                .setName(member.name())
                .setHost(member.host())
                .setPort(member.port())
                .setVoter(member.voter())
                .setMatchIndex(member.matchIndex())
                .setNextIndex(member.nextIndex())
                .setLastContactMillis(member.lastContactMillis())
                .setAppliedIndex(member.appliedIndex())
                .setStoreBytes(member.storeBytes())
                .setTerm(member.term())
                .setUptimeMillis(member.uptimeMillis())
                .setHealth(MemberStatusProto.Health.valueOf(member.health().name()));
        return member.reachable() == null ? out : out.setReachable(member.reachable());
    }

    private static MemberStatus read(MemberStatusProto in) {
        return new MemberStatus(
                in.getNode(),
                in.getName(),
                in.getHost(),
                in.getPort(),
                in.getVoter(),
                in.hasReachable() ? Boolean.valueOf(in.getReachable()) : null,
                in.getMatchIndex(),
                in.getNextIndex(),
                in.getLastContactMillis(),
                in.getAppliedIndex(),
                in.getStoreBytes(),
                in.getTerm(),
                in.getUptimeMillis(),
                Health.valueOf(in.getHealth().name()));
    }
}
