package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.ratis.client.RaftClient;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc.RaftServerProtocolServiceStub;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.retry.RetryPolicies;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCalls;
import org.apache.ratis.thirdparty.io.grpc.stub.StreamObserver;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.PeerPortAttack;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.UnknownClient;
import org.pgraft.scenarios.ClusterTest;

/** Non-members call the protocols of the peer port while clients write. */
@Tag("long")
final class PeerProtocolTest extends ClusterTest {
    private static final UUID CLUSTER =
            UUID.nameUUIDFromBytes("pgraft cluster pgraft".getBytes(StandardCharsets.UTF_8));
    private static final RaftGroupId GROUP = RaftGroupId.valueOf(CLUSTER);
    private static final String UNKNOWN_NODE = "99";
    private static final long HUGE_TERM = 1_000_000_000L;
    private static final long SEED = 815;
    private static final long TIMEOUT_SECONDS = 60;

    private static RaftPeer peer(TestNode node) {
        return RaftPeer.newBuilder()
                .setId(RaftPeerId.valueOf(Integer.toString(node.number())))
                .setAddress(node.host().address() + ":" + node.host().raftPort())
                .build();
    }

    @Test
    void when_a_ratis_client_connects_then_all_its_requests_are_rejected() throws Exception {
        PeerPortAttack.run(cluster(3, PeerPortAttack.SETTINGS), cluster -> {
            TestNode leader = cluster.leader();
            List<RaftPeer> peers =
                    cluster.nodes().stream().map(PeerProtocolTest::peer).toList();
            try (RaftClient client = RaftClient.newBuilder()
                    .setProperties(new RaftProperties())
                    .setParameters(new Parameters())
                    .setRaftGroup(RaftGroup.valueOf(GROUP, peers))
                    .setLeaderId(peer(leader).getId())
                    .setRetryPolicy(RetryPolicies.noRetry())
                    .build()) {
                assertThrows(IOException.class, () -> client.io().send(Message.valueOf("garbage")));
                assertThrows(IOException.class, () -> client.io().sendReadOnly(Message.valueOf("garbage")));
                assertThrows(IOException.class, () -> client.admin().setConfiguration(List.of(peer(leader))));
                assertThrows(
                        IOException.class,
                        () -> client.admin()
                                .transferLeadership(peer(cluster.follower()).getId(), 3000));
                for (TestNode node : cluster.nodes()) {
                    RaftPeerId id = peer(node).getId();
                    // This client does not always throw the IOException that it declares.
                    Exception error = assertThrows(
                            Exception.class,
                            () -> client.getGroupManagementApi(id).list());
                    assertTrue(error.toString().contains("not available on the peer port"), error.toString());
                    assertThrows(
                            Exception.class,
                            () -> client.getGroupManagementApi(id).remove(GROUP, true, false));
                    assertThrows(
                            Exception.class,
                            () -> client.getGroupManagementApi(id)
                                    .add(RaftGroup.valueOf(RaftGroupId.randomId(), peer(node))));
                    assertThrows(
                            Exception.class,
                            () -> client.getSnapshotManagementApi(id).create(3000));
                    assertThrows(
                            Exception.class,
                            () -> client.getLeaderElectionManagementApi(id).pause());
                }
            }
            assertEquals(3, leader.number("SELECT num_nodes FROM pgraft_get_cluster_status()"));
        });
    }

    @Test
    void when_a_non_member_sends_raft_requests_then_they_are_rejected_and_the_term_stays() throws Exception {
        PeerPortAttack.run(cluster(3, PeerPortAttack.SETTINGS), cluster -> {
            for (TestNode node : cluster.nodes()) {
                try (Connection connection = new Connection(node)) {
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
                        assertRejected(connection, header);
                        assertDisconnected(node, header);
                    }
                }
            }
        });
    }

    /** Sends a heartbeat as the leader does, without gRPC. */
    private static void assertDisconnected(TestNode node, RaftRpcRequestProto header) throws IOException {
        byte[] heartbeat = AppendEntriesRequestProto.newBuilder()
                .setServerRequest(header)
                .setLeaderTerm(HUGE_TERM)
                .build()
                .toByteArray();
        try (UnknownClient client = new UnknownClient(node)) {
            client.send(ByteBuffer.allocate(4 + heartbeat.length)
                    .putInt(heartbeat.length)
                    .put(heartbeat)
                    .array());
            assertTrue(client.isDisconnected(), "the connection is still open");
        }
    }

    private static void assertRejected(Connection connection, RaftRpcRequestProto header) throws Exception {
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
            connection.assertNoVote(RequestVoteRequestProto.newBuilder()
                    .setServerRequest(header)
                    .setCandidateTerm(HUGE_TERM)
                    .setCandidateLastEntry(last)
                    .setPreVote(pre)
                    .build());
        }
        connection.assertDenied(
                connection.stub::startLeaderElection,
                StartLeaderElectionRequestProto.newBuilder()
                        .setServerRequest(header)
                        .setLeaderLastEntry(last)
                        .build());
        connection.assertDenied(
                connection.stub::readIndex,
                ReadIndexRequestProto.newBuilder().setServerRequest(header).build());
        for (LogEntryProto entry : List.of(garbage, noPeers)) {
            connection.assertStreamDenied(
                    connection.stub::appendEntries,
                    AppendEntriesRequestProto.newBuilder()
                            .setServerRequest(header)
                            .setLeaderTerm(HUGE_TERM)
                            .addEntries(entry)
                            .setLeaderCommit(1)
                            .build());
        }
        connection.assertStreamDenied(
                connection.stub::appendEntries,
                AppendEntriesRequestProto.newBuilder()
                        .setServerRequest(header)
                        .setLeaderTerm(HUGE_TERM)
                        .build());
        connection.assertStreamDenied(
                connection.stub::installSnapshot,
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
        try (Connection connection = new Connection(node)) {
            // The first request creates the directory at which the path of the second one begins.
            for (String id : List.of("x", "x" + "/..".repeat(20) + node.data())) {
                Responses<InstallSnapshotReplyProto> responses = new Responses<>();
                StreamObserver<InstallSnapshotRequestProto> call = connection.stub.installSnapshot(responses);
                call.onNext(InstallSnapshotRequestProto.newBuilder()
                        .setServerRequest(header("1", node, GROUP))
                        .setLeaderTerm(HUGE_TERM * id.length())
                        .setSnapshotChunk(plantedSettings(id))
                        .build());
                call.onCompleted();
                responses.status();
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
                try (Connection connection = new Connection(node)) {
                    int member = cluster.others(node).get(0).number();
                    // Makes the node treat this as a member's connection. Others are soon closed.
                    connection.assertAnswered(message(6, CLUSTER, member, new byte[0]));
                    for (int from : new int[] {member, 99}) {
                        for (int kind = 0; kind < 8; kind++) {
                            for (byte[] body : malformed(random)) {
                                connection.assertAnswered(message(kind, CLUSTER, from, body));
                            }
                            connection.assertAnswered(message(kind, UUID.randomUUID(), from, new byte[100]));
                        }
                        // A batch and a request that are far too large.
                        connection.assertAnswered(message(4, CLUSTER, from, new byte[3 << 20]));
                        connection.assertAnswered(message(5, CLUSTER, from, new byte[3 << 20]));
                    }
                    byte[] whole = message(5, CLUSTER, member, new byte[100]);
                    for (int length = 0; length < 30; length++) {
                        connection.assertAnswered(java.util.Arrays.copyOf(whole, length));
                    }
                    // A valid request from a non-member: remove a node. The leader would execute it.
                    byte[] remove = ByteBuffer.allocate(6)
                            .put((byte) 1)
                            .put((byte) 43)
                            .putInt(member)
                            .array();
                    connection.assertAnswered(message(5, CLUSTER, 99, remove));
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

    /** A gRPC connection to the peer port of a node. */
    private static final class Connection implements AutoCloseable {
        private static final MethodDescriptor<byte[], byte[]> CALL = MethodDescriptor.<byte[], byte[]>newBuilder()
                .setType(MethodDescriptor.MethodType.UNARY)
                .setFullMethodName("pgraft.Peer/Call")
                .setRequestMarshaller(new BytesMarshaller())
                .setResponseMarshaller(new BytesMarshaller())
                .build();

        private final ManagedChannel channel;
        private final RaftServerProtocolServiceStub stub;

        Connection(TestNode node) {
            channel = NettyChannelBuilder.forAddress(
                            node.host().address(), node.host().raftPort())
                    .usePlaintext()
                    .build();
            stub = RaftServerProtocolServiceGrpc.newStub(channel);
        }

        /** A unary gRPC method. */
        @FunctionalInterface
        interface Unary<Q, R> {
            void call(Q request, StreamObserver<R> responses);
        }

        <Q, R> void assertDenied(Unary<Q, R> method, Q request) throws Exception {
            Responses<R> responses = new Responses<>();
            method.call(request, responses);
            assertEquals(Status.Code.PERMISSION_DENIED, responses.status());
        }

        <Q, R> void assertStreamDenied(Function<StreamObserver<R>, StreamObserver<Q>> method, Q request)
                throws Exception {
            Responses<R> responses = new Responses<>();
            method.apply(responses).onNext(request);
            assertEquals(Status.Code.PERMISSION_DENIED, responses.status());
        }

        /** The node may answer a vote request, but must not grant the vote. */
        void assertNoVote(RequestVoteRequestProto request) throws Exception {
            Responses<org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto> responses = new Responses<>();
            stub.requestVote(request, responses);
            if (responses.status() == Status.Code.OK) {
                assertEquals(false, responses.last.getServerReply().getSuccess(), "vote granted for " + request);
            }
        }

        /** The node responses, with any content. */
        void assertAnswered(byte[] request) throws Exception {
            Responses<byte[]> responses = new Responses<>();
            ClientCalls.asyncUnaryCall(channel.newCall(CALL, CallOptions.DEFAULT), request, responses);
            assertEquals(Status.Code.OK, responses.status());
            assertNotNull(responses.last);
        }

        @Override
        public void close() {
            channel.shutdownNow();
        }
    }

    /** Collects the responses and the final status of a call. */
    private static final class Responses<R> implements StreamObserver<R> {
        private final CompletableFuture<Status.Code> end = new CompletableFuture<>();
        private volatile R last;

        @Override
        public void onNext(R response) {
            last = response;
        }

        @Override
        public void onError(Throwable failure) {
            end.complete(Status.fromThrowable(failure).getCode());
        }

        @Override
        public void onCompleted() {
            end.complete(Status.Code.OK);
        }

        Status.Code status() throws Exception {
            try {
                return end.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            } catch (ExecutionException e) {
                throw new AssertionError(e);
            }
        }
    }

    /** Sends and receives bytes unchanged. */
    private static final class BytesMarshaller implements MethodDescriptor.Marshaller<byte[]> {
        @Override
        public InputStream stream(byte[] value) {
            return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                return stream.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
