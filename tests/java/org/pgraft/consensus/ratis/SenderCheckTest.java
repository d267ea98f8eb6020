package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.RaftGroup;

/** Which messages reach Ratis. The members are the nodes 1, 2 and 3; this node is 1. */
class SenderCheckTest {
    private static final UUID CLUSTER = RaftGroup.idOf("pgraft");

    private final SenderCheck senders = new SenderCheck(1, RaftGroupId.valueOf(CLUSTER), node -> node <= 3, node -> {});

    @Test
    void when_a_member_sends_entries_or_a_snapshot_then_they_are_accepted() {
        assertTrue(senders.rejection(append(header("2", "1", CLUSTER))).isEmpty());
        assertTrue(senders.rejection(snapshot(header("3", "1", CLUSTER))).isEmpty());
    }

    @Test
    void when_another_node_sends_entries_or_a_snapshot_then_they_are_rejected() {
        for (String sender : new String[] {"4", "0", "-2", "", "two"}) {
            assertEquals(
                    "the sender is not a member",
                    senders.rejection(append(header(sender, "1", CLUSTER))).orElseThrow());
            assertEquals(
                    "the sender is not a member",
                    senders.rejection(snapshot(header(sender, "1", CLUSTER))).orElseThrow());
        }
    }

    @Test
    void when_a_message_is_for_another_node_or_cluster_then_it_is_rejected() {
        assertEquals(
                "message for another node",
                senders.rejection(append(header("2", "3", CLUSTER))).orElseThrow());
        assertEquals(
                "message for another cluster",
                senders.rejection(append(header("2", "1", RaftGroup.idOf("another"))))
                        .orElseThrow());
    }

    @Test
    void when_another_node_requests_a_vote_then_ratis_responds() {
        assertTrue(senders.rejection(vote(header("4", "1", CLUSTER))).isEmpty());
        assertEquals(
                "the sender is not a member",
                senders.rejection(vote(header("four", "1", CLUSTER))).orElseThrow());
    }

    @Test
    void when_the_message_type_is_unknown_then_it_is_rejected() {
        assertTrue(senders.rejection("hello").isPresent());
    }

    @Test
    void when_a_snapshot_names_another_directory_then_it_is_rejected() {
        assertTrue(senders.rejection(chunk(UUID.randomUUID().toString())).isEmpty());
        assertTrue(senders.rejection(chunk("x/../../../../../main")).isPresent());
    }

    private static InstallSnapshotRequestProto chunk(String id) {
        return snapshot(header("2", "1", CLUSTER)).toBuilder()
                .setSnapshotChunk(SnapshotChunkProto.newBuilder().setRequestId(id))
                .build();
    }

    private static AppendEntriesRequestProto append(RaftRpcRequestProto header) {
        return AppendEntriesRequestProto.newBuilder().setServerRequest(header).build();
    }

    private static InstallSnapshotRequestProto snapshot(RaftRpcRequestProto header) {
        return InstallSnapshotRequestProto.newBuilder().setServerRequest(header).build();
    }

    private static RequestVoteRequestProto vote(RaftRpcRequestProto header) {
        return RequestVoteRequestProto.newBuilder().setServerRequest(header).build();
    }

    private static RaftRpcRequestProto header(String from, String to, UUID cluster) {
        return RaftRpcRequestProto.newBuilder()
                .setRequestorId(ByteString.copyFromUtf8(from))
                .setReplyId(ByteString.copyFromUtf8(to))
                .setRaftGroupId(RaftGroupIdProto.newBuilder()
                        .setId(RaftGroupId.valueOf(cluster).toByteString()))
                .build();
    }
}
