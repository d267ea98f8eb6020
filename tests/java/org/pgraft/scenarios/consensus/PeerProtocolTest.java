package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.harness.Await;
import org.pgraft.harness.PeerPortAttack;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.UnknownClient;
import org.pgraft.scenarios.ClusterTest;

/** Non-members call the protocols of the peer port while clients write. */
final class PeerProtocolTest extends ClusterTest {
    private static final UUID CLUSTER =
            UUID.nameUUIDFromBytes("pgraft cluster pgraft".getBytes(StandardCharsets.UTF_8));
    private static final RaftGroupId GROUP = RaftGroupId.valueOf(CLUSTER);
    private static final String UNKNOWN_NODE = "99";
    private static final long HUGE_TERM = 1_000_000_000L;
    private static final long SEED = 815;

    @Test
    void when_a_non_member_sends_raft_requests_then_they_are_rejected_and_the_term_stays() throws Exception {
        PeerPortAttack.run(cluster(3, PeerPortAttack.SETTINGS), cluster -> {
            for (TestNode node : cluster.nodes()) {
                try (UnknownClient connection = new UnknownClient(node)) {
                    connection.openCalls();
                    // A member as sender, but another group or receiver.
                    String member = Integer.toString(cluster.others(node).get(0).number());
                    for (RaftRpcRequestProto header : List.of(
                            header(UNKNOWN_NODE, node, GROUP),
                            header("not a number", node, GROUP),
                            header("-1", node, GROUP),
                            header("", node, GROUP),
                            header(member, node, RaftGroupId.randomId()),
                            header(member, node, GROUP).toBuilder()
                                    .setReplyId(ByteString.copyFromUtf8(UNKNOWN_NODE))
                                    .build())) {
                        assertRejected(node, connection, header);
                    }
                }
            }
        });
    }

    /** Sends a message as the leader does. */
    private static void assertDisconnected(TestNode node, AppendEntriesRequestProto request) throws IOException {
        try (UnknownClient client = new UnknownClient(node)) {
            client.send(UnknownClient.frame(request.toByteArray()));
            assertTrue(client.isDisconnected(), "the connection is still open");
        }
    }

    private static void assertRejected(TestNode node, UnknownClient connection, RaftRpcRequestProto header)
            throws Exception {
        TermIndexProto last = TermIndexProto.newBuilder()
                .setTerm(HUGE_TERM)
                .setIndex(HUGE_TERM)
                .build();
        LogEntryProto garbage = LogEntryProto.newBuilder()
                .setTerm(HUGE_TERM)
                .setIndex(1)
                .setStateMachineLogEntry(
                        StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFromUtf8("garbage")))
                .build();
        LogEntryProto noPeers = LogEntryProto.newBuilder()
                .setTerm(HUGE_TERM)
                .setIndex(1)
                .setConfigurationEntry(RaftConfigurationProto.newBuilder())
                .build();
        for (boolean pre : new boolean[] {true, false}) {
            assertNoVote(
                    connection,
                    RequestVoteRequestProto.newBuilder()
                            .setServerRequest(header)
                            .setCandidateTerm(HUGE_TERM)
                            .setCandidateLastEntry(last)
                            .setPreVote(pre)
                            .build());
        }
        assertDenied(
                connection,
                PeerMessage.Kind.START_ELECTION,
                StartLeaderElectionRequestProto.newBuilder()
                        .setServerRequest(header)
                        .setLeaderLastEntry(last)
                        .build());
        for (LogEntryProto entry : List.of(garbage, noPeers)) {
            assertDisconnected(
                    node,
                    AppendEntriesRequestProto.newBuilder()
                            .setServerRequest(header)
                            .setLeaderTerm(HUGE_TERM)
                            .addEntries(entry)
                            .setLeaderCommit(1)
                            .build());
        }
        assertDisconnected(
                node,
                AppendEntriesRequestProto.newBuilder()
                        .setServerRequest(header)
                        .setLeaderTerm(HUGE_TERM)
                        .build());
        assertDenied(
                connection,
                PeerMessage.Kind.SNAPSHOT,
                InstallSnapshotRequestProto.newBuilder()
                        .setServerRequest(header)
                        .setLeaderTerm(HUGE_TERM)
                        .setSnapshotChunk(SnapshotChunkProto.newBuilder()
                                .setRequestId("garbage")
                                .setTermIndex(last)
                                .setDone(true))
                        .build());
    }

    @Test
    void when_a_stranger_poses_as_a_member_then_its_snapshot_cannot_change_the_settings() throws Exception {
        TestNode node = cluster(1, PeerPortAttack.SETTINGS).leader();
        try (UnknownClient connection = new UnknownClient(node)) {
            connection.openCalls();
            // The first request creates the directory at which the path of the second one begins.
            for (String id : List.of("x", "x" + "/..".repeat(20) + node.data())) {
                call(
                        connection,
                        PeerMessage.Kind.SNAPSHOT,
                        InstallSnapshotRequestProto.newBuilder()
                                .setServerRequest(header("1", node, GROUP))
                                .setLeaderTerm(HUGE_TERM * id.length())
                                .setSnapshotChunk(plantedSettings(id))
                                .build());
            }
        }
        assertEquals(0, node.number("SELECT count(*) FROM pg_file_settings WHERE setting = 'planted'"));
    }

    private static SnapshotChunkProto.Builder plantedSettings(String id) {
        return SnapshotChunkProto.newBuilder()
                .setRequestId(id)
                .setTermIndex(TermIndexProto.newBuilder().setTerm(HUGE_TERM).setIndex(1000))
                .addFileChunks(FileChunkProto.newBuilder()
                        .setFilename("sm/postgresql.auto.conf")
                        .setData(ByteString.copyFromUtf8("archive_command = 'planted'")));
    }

    private static RaftRpcRequestProto header(String sender, TestNode receiver, RaftGroupId group) {
        return RaftRpcRequestProto.newBuilder()
                .setRequestorId(ByteString.copyFromUtf8(sender))
                .setReplyId(ByteString.copyFromUtf8(Integer.toString(receiver.number())))
                .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(group.toByteString()))
                .setCallId(1)
                .build();
    }

    @Test
    void when_a_pgraft_message_is_malformed_then_it_has_no_effect() throws Exception {
        Random random = new Random(SEED);
        PeerPortAttack.run(cluster(3, PeerPortAttack.SETTINGS), cluster -> {
            for (TestNode node : cluster.nodes()) {
                try (UnknownClient connection = new UnknownClient(node)) {
                    connection.openCalls();
                    int member = cluster.others(node).get(0).number();
                    // Makes the node treat this as a member's connection. Others are soon closed.
                    connection.call(message(6, CLUSTER, member, new byte[0]));
                    for (int from : new int[] {member, 99}) {
                        for (int kind = 0; kind <= PeerMessage.Kind.values().length + 1; kind++) {
                            for (byte[] body : malformed(random)) {
                                connection.call(message(kind, CLUSTER, from, body));
                            }
                            connection.call(message(kind, UUID.randomUUID(), from, new byte[100]));
                        }
                        // A batch and a request that are far too large.
                        connection.call(message(4, CLUSTER, from, new byte[3 << 20]));
                        connection.call(message(5, CLUSTER, from, new byte[3 << 20]));
                    }
                    byte[] whole = message(5, CLUSTER, member, new byte[100]);
                    for (int length = 0; length < 30; length++) {
                        connection.call(java.util.Arrays.copyOf(whole, length));
                    }
                    // A valid request from a non-member: remove a node. The leader would execute it.
                    byte[] remove = ByteBuffer.allocate(6)
                            .put((byte) 1)
                            .put((byte) 43)
                            .putInt(member)
                            .array();
                    connection.call(message(5, CLUSTER, 99, remove));
                }
            }
            assertEquals(3, cluster.leader().number("SELECT num_nodes FROM pgraft_get_cluster_status()"));
        });
    }

    /** Message bodies: empty, with counts beyond the end, truncated, and random. */
    private static List<byte[]> malformed(Random random) {
        List<byte[]> bodies = new ArrayList<>();
        bodies.add(new byte[0]);
        for (int number : new int[] {Integer.MAX_VALUE, -1, Integer.MIN_VALUE, 1 << 20}) {
            bodies.add(ByteBuffer.allocate(4).putInt(number).array());
            bodies.add(ByteBuffer.allocate(12)
                    .putInt(number)
                    .putInt(number)
                    .putInt(number)
                    .array());
            // A term that never existed, then a count.
            bodies.add(ByteBuffer.allocate(12)
                    .putLong(Long.MAX_VALUE)
                    .putInt(number)
                    .array());
            // The header of a batch, then a count.
            bodies.add(ByteBuffer.allocate(36)
                    .put((byte) 1)
                    .put((byte) 1)
                    .putInt(99)
                    .putLong(1)
                    .putLong(number)
                    .putLong(0)
                    .putShort((short) -1)
                    .putInt(number)
                    .array());
        }
        for (int op = 0; op < 64; op++) {
            bodies.add(ByteBuffer.allocate(10)
                    .put((byte) 1)
                    .put((byte) op)
                    .putInt(-1)
                    .putInt(Integer.MAX_VALUE)
                    .array());
        }
        for (int i = 0; i < 20; i++) {
            bodies.add(UnknownClient.random(random, 300));
        }
        return bodies;
    }

    private static byte[] message(int kind, UUID cluster, int from, byte[] body) {
        return ByteBuffer.allocate(22 + body.length)
                .put((byte) 1)
                .put((byte) kind)
                .putLong(cluster.getMostSignificantBits())
                .putLong(cluster.getLeastSignificantBits())
                .putInt(from)
                .put(body)
                .array();
    }

    @Test
    void when_a_node_was_down_during_a_membership_change_then_it_follows_the_new_leader() throws Exception {
        // Four members: with three, the two that run would be no majority once the new node is added.
        TestCluster cluster = cluster(4, PeerPortAttack.SETTINGS);
        TestNode down = cluster.follower();
        TestNode first = cluster.others(down).get(0);
        down.stop("fast");
        TestNode added = cluster.addWaitingNode();
        assertTrue(first.truth(
                "SELECT pgraft_add_node(?, ?, ?)",
                added.number(),
                added.host().address(),
                added.host().raftPort()));
        List<TestNode> running = cluster.others(down);
        Await.until("the new node leads", () -> {
            TestNode leader = TestCluster.leaderAmong(running);
            return leader == added
                    || !leader.truth("SELECT pgraft_transfer_leadership(?)", added.number()) && added.leads();
        });
        added.put("while", "down");
        down.start();
        TestCluster.awaitLocal(down, "while", "down");
        assertEquals(added, cluster.leader());
        down.put("back", "again");
        cluster.assertSameStores();
    }

    private static Answer call(UnknownClient connection, PeerMessage.Kind kind, MessageLite request)
            throws IOException {
        return connection.call(new PeerMessage(kind, CLUSTER, 1, ByteBuffer.wrap(request.toByteArray())).encode());
    }

    private static void assertDenied(UnknownClient connection, PeerMessage.Kind kind, MessageLite request)
            throws IOException {
        String reason = call(connection, kind, request).reason();
        assertTrue(reason.matches("the sender is not a member|message for another (node|cluster)"), reason);
    }

    /** The node may answer a vote request, but must not grant the vote. */
    private static void assertNoVote(UnknownClient connection, RequestVoteRequestProto request) throws IOException {
        Answer answer = call(connection, PeerMessage.Kind.VOTE, request);
        if (answer.verdict() == Verdict.ANSWERED) {
            assertFalse(
                    RequestVoteReplyProto.parseFrom(answer.body())
                            .getServerReply()
                            .getSuccess(),
                    "vote granted for " + request);
        }
    }
}
