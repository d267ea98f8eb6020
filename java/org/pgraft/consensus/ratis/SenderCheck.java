package org.pgraft.consensus.ratis;

import java.util.Optional;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * Decides which messages of other nodes reach Ratis.
 *
 * <p>Works around Ratis 3.3.1: it follows any sender of entries with a sufficiently high term, even if it is not a
 * member. Observed in {@code PeerProtocolTest}. Remove the check when Ratis rejects messages from nodes that are not
 * members.
 *
 * <p>A message of the Ratis protocol must be addressed to this node and cluster, and come from a member. Vote requests
 * are accepted from all nodes. Ratis rejects those of nodes that are not members before it looks at the term, and the
 * response tells a removed node that it was removed.
 *
 * <p>The message itself names the sender. Without authentication, a forged sender is not detected.
 *
 * <p>Immutable. Called on the threads of the peer port and of the log's transport.
 */
final class SenderCheck {
    private final ByteString group;
    private final ByteString self;
    private final IntPredicate members;
    private final IntConsumer contacted;

    /**
     * @param self id of this node
     * @param members whether a node is a member
     * @param contacted receives the id of each node that sends Ratis messages for this node and cluster, even if they
     *     are rejected
     */
    SenderCheck(int self, RaftGroupId group, IntPredicate members, IntConsumer contacted) {
        this.group = group.toByteString();
        this.self = RatisPeers.id(self).toByteString();
        this.members = members;
        this.contacted = contacted;
    }

    /** The reason to reject a message; empty if it is accepted. */
    Optional<String> rejection(Object message) {
        final Optional<RaftRpcRequestProto> header = header(message);
        if (header.isEmpty()) {
            return Optional.of("unknown message type");
        }
        if (!header.get().getRaftGroupId().getId().equals(group)) {
            return Optional.of("message for another cluster");
        }
        if (!header.get().getReplyId().equals(self)) {
            return Optional.of("message for another node");
        }
        if (message instanceof InstallSnapshotRequestProto snapshot && !hasPlainId(snapshot.getSnapshotChunk())) {
            return Optional.of("invalid id of a snapshot");
        }
        final Optional<Integer> sender = nodeId(header.get().getRequestorId());
        sender.ifPresent(contacted::accept);
        final boolean accepted =
                sender.isPresent() && (message instanceof RequestVoteRequestProto || members.test(sender.get()));
        return accepted ? Optional.empty() : Optional.of("the sender is not a member");
    }

    /**
     * Works around Ratis 3.3.1: the id of a request becomes a part of a path, so a sender could replace any file of the
     * server. Remove the check when Ratis checks the id, as it does the names of the files.
     */
    private static boolean hasPlainId(SnapshotChunkProto chunk) {
        return chunk.getRequestId().matches("[\\w-]*");
    }

    private static Optional<RaftRpcRequestProto> header(Object message) {
        if (message instanceof AppendEntriesRequestProto append) {
            return Optional.of(append.getServerRequest());
        }
        if (message instanceof RequestVoteRequestProto vote) {
            return Optional.of(vote.getServerRequest());
        }
        if (message instanceof InstallSnapshotRequestProto snapshot) {
            return Optional.of(snapshot.getServerRequest());
        }
        if (message instanceof StartLeaderElectionRequestProto election) {
            return Optional.of(election.getServerRequest());
        }
        return Optional.empty();
    }

    /** The peer id is the node id in decimal, see {@link RatisPeers}. */
    private static Optional<Integer> nodeId(ByteString peer) {
        try {
            return Optional.of(Integer.parseInt(peer.toStringUtf8())).filter(id -> id > 0);
        } catch (NumberFormatException e) {
            return Optional.empty();
        }
    }
}
