package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.ratis.RatisProperties;
import org.pgraft.database.health.status.NoLeader;
import org.pgraft.harness.UnknownClient;
import org.pgraft.node.proto.PeerProtos.JoinProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.shared.os.DirectorySync;

/**
 * A leader that has just added a node may need its vote, and may then fail before the node knows that it is a member.
 */
final class NewMemberVotesTest extends EngineFixture {
    private static final String SHORT_ELECTION = "election_timeout=200";

    @Test
    void when_a_new_node_votes_before_it_is_a_member_then_its_engine_restarts_if_no_leader_contacts_it()
            throws Exception {
        final int[] ports = TestEngine.freePorts(2);
        final TestEngine first = new TestEngine(temp, 1, "node_id=1", "port=" + ports[0], SHORT_ELECTION);
        final TestEngine added =
                new TestEngine(temp, 2, "node_id=2", "port=" + ports[1], SHORT_ELECTION, "hang_timeout=1000");
        first.start();
        engines.add(first);
        first.init();
        // The leader writes the configuration with the new node once the new node lacks fewer entries than this.
        for (int entry = 0; entry < RatisProperties.CATCH_UP_GAP; entry++) {
            first.put("key", "value");
        }
        // The leader stops before the new node acknowledges the first entries.
        final CountDownLatch stopped = new CountDownLatch(1);
        added.on(directory -> {
                    if (Files.exists(directory.resolve("log_inprogress_0")) && engines.remove(first)) {
                        first.stop();
                        stopped.countDown();
                    }
                    DirectorySync.FSYNC.sync(directory);
                })
                .start();
        engines.add(added);
        first.startAddingNode(2, ports[1]);
        assertTrue(stopped.await(60, TimeUnit.SECONDS), "the new node received no log entries");

        TestEngine.await(
                "a vote of the new node",
                () -> requestVote(ports[1]).getServerReply().getSuccess());

        TestEngine.await(
                "a failed health check",
                () -> added.engine()
                        .overdue()
                        .filter(why -> why.contains("no leader has contacted"))
                        .isPresent());
    }

    /** After a recovery, each returning member begins with an empty log, and the leader can be slow. */
    @Test
    void when_the_leader_falls_silent_before_a_member_has_its_log_then_that_restarts_and_is_not_removed()
            throws Exception {
        final int port = TestEngine.freePorts(1)[0];
        final TestEngine added =
                new TestEngine(temp, 2, "node_id=2", "port=" + port, SHORT_ELECTION, "hang_timeout=1000").start();
        engines.add(added);
        try (UnknownClient calls = new UnknownClient("127.0.0.1", port);
                UnknownClient log = new UnknownClient("127.0.0.1", port)) {
            calls.openCalls();
            final ByteBuffer join =
                    Messages.encode(JoinProto.newBuilder().setNode(2).setClusterId("pgraft"));
            calls.call(new PeerMessage(PeerMessage.Kind.JOIN, RaftGroup.idOf("pgraft"), 1, join).encode());
            log.send(UnknownClient.frame(AppendEntriesRequestProto.newBuilder()
                    .setServerRequest(header())
                    .setLeaderTerm(1)
                    .setLeaderCommit(-1)
                    .build()
                    .toByteArray()));
            TestEngine.await("a closed log", () -> added.engine().waitReason().isPresent());
        }

        assertNotEquals(
                NoLeader.REMOVED, added.engine().failoverOverview(0).join().unknown());
        TestEngine.await("a failed health check", () -> added.engine().overdue().isPresent());
    }

    /**
     * A member that was down since the cluster was created may be needed for a majority. Ratis ignores votes of empty
     * logs.
     */
    @Test
    void when_a_member_votes_then_the_candidate_does_not_learn_whether_its_log_is_empty() throws Exception {
        final int port = startMembers(2)[1];
        final RequestVoteReplyProto vote = requestVote(port);
        assertEquals("2", vote.getServerReply().getReplyId().toStringUtf8());
        assertFalse(vote.hasLastEntry());
    }

    /** Requests a vote from node 2 in the name of node 1. The response is empty if there is none. */
    static RequestVoteReplyProto requestVote(int port) {
        try (UnknownClient client = new UnknownClient("127.0.0.1", port)) {
            return client.requestVote(RequestVoteRequestProto.newBuilder()
                    .setServerRequest(header())
                    .setCandidateTerm(100)
                    .setCandidateLastEntry(
                            TermIndexProto.newBuilder().setTerm(99).setIndex(100))
                    .build());
        } catch (IOException e) {
            return RequestVoteReplyProto.getDefaultInstance();
        }
    }

    private static RaftRpcRequestProto.Builder header() {
        return RaftRpcRequestProto.newBuilder()
                .setRequestorId(ByteString.copyFromUtf8("1"))
                .setReplyId(ByteString.copyFromUtf8("2"))
                .setRaftGroupId(RaftGroupIdProto.newBuilder()
                        .setId(RaftGroupId.valueOf(RaftGroup.idOf("pgraft")).toByteString()))
                .setCallId(1);
    }
}
