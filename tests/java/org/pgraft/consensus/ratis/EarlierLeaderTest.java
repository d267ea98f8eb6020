package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.harness.UnknownClient;
import org.pgraft.node.proto.PeerProtos.JoinProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.worker.engine.EngineFixture;
import org.pgraft.worker.engine.TestEngine;

/** A follower whose log starts with an uncommitted entry of an earlier leader. */
@Tag("slow")
final class EarlierLeaderTest extends EngineFixture {
    private static final long EARLIER_TERM = 2;

    @Test
    void when_a_log_starts_with_an_entry_of_an_earlier_leader_then_the_committed_entry_replaces_it() throws Exception {
        final int[] ports = TestEngine.freePorts(2);
        startWithoutCluster(ports);
        final TestEngine leader = engines.get(0);
        final TestEngine follower = engines.get(1);
        leader.init();
        while (leader.engine().status().term() <= EARLIER_TERM) {
            leader.stop();
            leader.start();
            TestEngine.await("the leader", leader::holdsLease);
        }
        leader.put("committed", "1");

        appendToEmptyLog(ports);
        leader.addNode(2, ports[1]);
        assertEquals("1", follower.get("committed"));
        follower.put("and", "2");
        assertEquals("2", leader.get("and"));
    }

    /** Sends entry 0 of an earlier term without a commit index, as an earlier leader would. */
    private static void appendToEmptyLog(int[] ports) throws Exception {
        final UUID cluster = RaftGroup.idOf("pgraft");
        final InetSocketAddress address = new InetSocketAddress("127.0.0.1", ports[1]);
        try (PeerClients clients = new PeerClients(Optional.empty())) {
            final ByteBuffer body =
                    Messages.encode(JoinProto.newBuilder().setNode(2).setClusterId("pgraft"));
            final byte[] join = new PeerMessage(PeerMessage.Kind.JOIN, cluster, 1, body).encode();
            assertEquals(
                    PeerMessage.Verdict.ANSWERED,
                    PeerMessage.Answer.decode(clients.call(address, join, TimeUnit.SECONDS.toNanos(20))
                                    .join())
                            .verdict());
        }
        try (UnknownClient leader = new UnknownClient(address.getHostString(), address.getPort())) {
            final AppendEntriesRequestProto request = AppendEntriesRequestProto.newBuilder()
                    .setServerRequest(RaftRpcRequestProto.newBuilder()
                            .setRequestorId(ByteString.copyFromUtf8("1"))
                            .setReplyId(ByteString.copyFromUtf8("2"))
                            .setRaftGroupId(RaftGroupIdProto.newBuilder()
                                    .setId(RaftGroupId.valueOf(cluster).toByteString())))
                    .setLeaderTerm(EARLIER_TERM)
                    .setLeaderCommit(-1)
                    .setInitializing(true)
                    .addEntries(LogEntryProto.newBuilder()
                            .setTerm(EARLIER_TERM)
                            .setIndex(0)
                            .setConfigurationEntry(RaftConfigurationProto.newBuilder()
                                    .addPeers(RatisPeers.peer(1, "127.0.0.1:" + ports[0])
                                            .getRaftPeerProto())))
                    .build();
            leader.send(UnknownClient.frame(request.toByteArray()));
            assertEquals(
                    AppendResult.SUCCESS,
                    AppendEntriesReplyProto.parseFrom(leader.receive()).getResult());
        }
    }
}
