package org.pgraft.consensus.ratis;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.pgraft.consensus.group.Follower;
import org.pgraft.consensus.group.Member;

/** Converts members to and from the types of Ratis. The peer id in Ratis is the node id in decimal. Stateless. */
public final class RatisPeers {
    private RatisPeers() {}

    public static RaftPeerId id(int node) {
        return RaftPeerId.valueOf(Integer.toString(node));
    }

    static int node(RaftPeerId peer) {
        return Integer.parseInt(peer.toString());
    }

    public static RaftPeer peer(int node, String address) {
        return RaftPeer.newBuilder().setId(id(node)).setAddress(address).build();
    }

    static List<RaftPeer> peers(List<Member> members) {
        return members.stream()
                .map(member -> peer(member.node(), member.address()))
                .toList();
    }

    static Member member(RaftPeer peer) {
        return new Member(node(peer.getId()), peer.getAddress());
    }

    /** The current voters and learners. */
    static Set<Integer> members(RaftConfiguration configuration) {
        return nodes(Stream.concat(
                        configuration.getCurrentPeers().stream(),
                        configuration.getCurrentPeers(RaftPeerRole.LISTENER).stream())
                .toList());
    }

    static Set<Integer> nodes(Collection<RaftPeer> peers) {
        return peers.stream().map(peer -> node(peer.getId())).collect(Collectors.toUnmodifiableSet());
    }

    /**
     * The nodes to which a leader sends its log. Ratis reports their addresses and indexes separately, in the same
     * order unless the members have just changed.
     */
    static List<Follower> followers(DivisionInfo leader) {
        // Empty if this node is no longer the leader.
        final List<ServerRpcProto> nodes =
                leader.getRoleInfoProto().getLeaderInfo().getFollowerInfoList();
        final long[] match = leader.getFollowerMatchIndices();
        final long[] next = leader.getFollowerNextIndices();
        final boolean sameOrder =
                match != null && next != null && match.length == nodes.size() && next.length == nodes.size();
        final List<Follower> followers = new ArrayList<>();
        for (int i = 0; i < nodes.size(); i++) {
            final RaftPeerProto peer = nodes.get(i).getId();
            followers.add(new Follower(
                    new Member(node(RaftPeerId.valueOf(peer.getId())), peer.getAddress()),
                    sameOrder ? match[i] : -1,
                    sameOrder ? next[i] : -1,
                    nodes.get(i).getLastRpcElapsedTimeMs()));
        }
        return followers;
    }
}
