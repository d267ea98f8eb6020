package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBuf;
import org.apache.ratis.thirdparty.io.netty.buffer.ByteBufUtil;
import org.apache.ratis.thirdparty.io.netty.buffer.Unpooled;
import org.apache.ratis.thirdparty.io.netty.channel.ChannelInboundHandlerAdapter;
import org.apache.ratis.thirdparty.io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.formats.Formats;
import org.pgraft.node.protocol.Limits;

/** After an update of Ratis or a change of the connections, members still understand those of earlier versions. */
final class RaftFormatsTest {
    private static final RaftGroupIdProto GROUP =
            RaftGroupIdProto.newBuilder().setId(bytes("0123456789abcdef")).build();
    private static final TermIndexProto POSITION =
            TermIndexProto.newBuilder().setTerm(3).setIndex(4).build();
    private static final RaftRpcRequestProto REQUEST = RaftRpcRequestProto.newBuilder()
            .setRequestorId(bytes("1"))
            .setReplyId(bytes("2"))
            .setRaftGroupId(GROUP)
            .setCallId(5)
            .build();
    private static final RaftRpcReplyProto REPLY = RaftRpcReplyProto.newBuilder()
            .setRequestorId(bytes("1"))
            .setReplyId(bytes("2"))
            .setRaftGroupId(GROUP)
            .setCallId(5)
            .setSuccess(true)
            .build();

    private static final List<MessageLite> MESSAGES = List.of(
            AppendEntriesRequestProto.newBuilder()
                    .setServerRequest(REQUEST)
                    .setLeaderTerm(6)
                    .setPreviousLog(POSITION)
                    .addEntries(LogEntryProto.newBuilder()
                            .setTerm(6)
                            .setIndex(5)
                            .setStateMachineLogEntry(
                                    StateMachineLogEntryProto.newBuilder().setLogData(bytes("batch"))))
                    .setLeaderCommit(2)
                    .setInitializing(true)
                    .build(),
            AppendEntriesReplyProto.newBuilder()
                    .setServerReply(REPLY)
                    .setTerm(6)
                    .setNextIndex(7)
                    .setResult(AppendEntriesReplyProto.AppendResult.INCONSISTENCY)
                    .setFollowerCommit(2)
                    .setMatchIndex(4)
                    .setIsHearbeat(true)
                    .build(),
            RequestVoteRequestProto.newBuilder()
                    .setServerRequest(REQUEST)
                    .setCandidateTerm(6)
                    .setCandidateLastEntry(POSITION)
                    .setPreVote(true)
                    .build(),
            RequestVoteReplyProto.newBuilder()
                    .setServerReply(REPLY)
                    .setTerm(6)
                    .setShouldShutdown(true)
                    .build(),
            InstallSnapshotRequestProto.newBuilder()
                    .setServerRequest(REQUEST)
                    .setLeaderTerm(6)
                    .setSnapshotChunk(InstallSnapshotRequestProto.SnapshotChunkProto.newBuilder()
                            .setRequestId("transfer")
                            .setRequestIndex(1)
                            .setTermIndex(POSITION)
                            .addFileChunks(FileChunkProto.newBuilder()
                                    .setFilename("snapshot.3_4")
                                    .setTotalSize(12)
                                    .setFileDigest(bytes("digest"))
                                    .setChunkIndex(1)
                                    .setOffset(8)
                                    .setData(bytes("data"))
                                    .setDone(true))
                            .setTotalSize(12)
                            .setDone(true))
                    .build(),
            InstallSnapshotReplyProto.newBuilder()
                    .setServerReply(REPLY)
                    .setTerm(6)
                    .setResult(InstallSnapshotResult.ALREADY_INSTALLED)
                    .setRequestIndex(1)
                    .build(),
            StartLeaderElectionRequestProto.newBuilder()
                    .setServerRequest(REQUEST)
                    .setLeaderLastEntry(POSITION)
                    .build(),
            StartLeaderElectionReplyProto.newBuilder().setServerReply(REPLY).build());

    @Test
    void when_committed_bytes_arrive_on_a_connection_then_they_have_their_content(@TempDir Path temp) throws Exception {
        Formats.check("raft", temp, RaftFormatsTest::write, directory -> {
            assertTrue(PeerChannels.readPreface(read(directory.resolve("preface"))));
            for (MessageLite message : MESSAGES) {
                EmbeddedChannel connection = connection(message);
                connection.writeInbound(read(file(directory, message)));
                assertEquals(message, connection.readInbound());
            }
        });
    }

    private static void write(Path directory) throws IOException {
        Files.write(directory.resolve("preface"), ByteBufUtil.getBytes(PeerChannels.preface()));
        for (MessageLite message : MESSAGES) {
            EmbeddedChannel connection = connection(message);
            connection.writeOutbound(message);
            Files.write(file(directory, message), ByteBufUtil.getBytes(connection.readOutbound()));
        }
    }

    private static EmbeddedChannel connection(MessageLite type) {
        EmbeddedChannel connection = new EmbeddedChannel();
        PeerChannels.addCodec(connection, Limits.MESSAGE_BYTES_MAX, type, new ChannelInboundHandlerAdapter());
        return connection;
    }

    private static Path file(Path directory, MessageLite message) {
        return directory.resolve(message.getClass().getSimpleName());
    }

    private static ByteBuf read(Path file) throws IOException {
        return Unpooled.wrappedBuffer(Files.readAllBytes(file));
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }
}
