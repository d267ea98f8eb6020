package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.consensus.ratis.transport.LogTransport;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.Fake;

/** Ratis responds immediately in these tests, unless stated otherwise. */
final class DurableResponsesTest {
    private static final AppendEntriesRequestProto MESSAGE = AppendEntriesRequestProto.newBuilder()
            .setServerRequest(RaftRpcRequestProto.newBuilder()
                    .setRaftGroupId(RaftGroupIdProto.newBuilder()
                            .setId(RaftGroupId.randomId().toByteString())))
            .build();

    private volatile long flushIndex;
    private volatile long lastTerm;
    private volatile long currentTerm;
    private volatile boolean closed;

    private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesReplyProto response) throws IOException {
        return DurableResponses.of(server(response)).appendEntriesAsync(MESSAGE);
    }

    private RaftServer server(AppendEntriesReplyProto response) {
        return server(() -> CompletableFuture.completedFuture(response));
    }

    private RaftServer server(Supplier<CompletableFuture<AppendEntriesReplyProto>> responses) {
        RaftLog log = Fake.of(RaftLog.class, (method, arguments) -> switch (method) {
            case "getFlushIndex" -> flushIndex;
            case "getNextIndex" -> 8L;
            case "getLastCommittedIndex" -> 6L;
            case "getTermIndex" -> TermIndex.valueOf(lastTerm, (long) arguments[0]);
            default -> throw new UnsupportedOperationException(method);
        });
        DivisionInfo info = Fake.of(
                DivisionInfo.class,
                (method, arguments) -> method.equals("getCurrentTerm") ? (Object) currentTerm : (Object) true);
        RaftConfiguration configuration = Fake.of(RaftConfiguration.class, (method, arguments) -> 7L);
        RaftServer.Division member = Fake.of(RaftServer.Division.class, (method, arguments) -> switch (method) {
            case "getInfo" -> info;
            case "getRaftConf" -> configuration;
            default -> log;
        });
        return Fake.of(RaftServer.class, (method, arguments) -> switch (method) {
            case "appendEntriesAsync" -> responses.get();
            case "installSnapshot" -> InstallSnapshotReplyProto.getDefaultInstance();
            default -> {
                if (closed) {
                    throw new IOException("closed");
                }
                yield member;
            }
        });
    }

    private static AppendEntriesReplyProto response(AppendResult result, long matchIndex) {
        return AppendEntriesReplyProto.newBuilder()
                .setResult(result)
                .setMatchIndex(matchIndex)
                .build();
    }

    @Test
    void when_the_entries_are_not_on_disk_then_the_response_waits() throws Exception {
        flushIndex = 6;
        AppendEntriesReplyProto response = response(AppendResult.SUCCESS, 7);
        CompletableFuture<AppendEntriesReplyProto> sent = append(response);
        assertThrows(TimeoutException.class, () -> sent.get(100, TimeUnit.MILLISECONDS));
        flushIndex = 7;
        assertSame(response, sent.get());
    }

    @Test
    void when_a_leader_sends_entries_over_the_network_then_the_response_waits_too() throws Exception {
        try (TestPort follower = TestPort.open(TestPort.ECHO);
                LogTransport transport = new LogTransport(
                        Optional.empty(),
                        Limits.MESSAGE_BYTES_MAX,
                        System::nanoTime,
                        (member, term, connected, sent) -> {});
                Socket leader = new Socket()) {
            ServerFactory.cast(new PgraftRpcType()
                            .newFactory(PgraftRpcType.parameters(null, transport, null, follower.number())))
                    .newRaftServerRpc(server(response(AppendResult.SUCCESS, 7)));
            follower.port()
                    .receiveLog(accepted -> transport.accept(
                            accepted, (message, address) -> true, LeaderContact::record, received -> 1));
            leader.connect(follower.address());
            flushIndex = 6;
            DataOutputStream out = new DataOutputStream(leader.getOutputStream());
            currentTerm = 1;
            AppendEntriesRequestProto message =
                    MESSAGE.toBuilder().setLeaderTerm(currentTerm).build();
            out.writeInt(message.getSerializedSize());
            message.writeTo(out);
            leader.setSoTimeout(1000);
            DataInputStream in = new DataInputStream(leader.getInputStream());
            assertThrows(SocketTimeoutException.class, in::readInt);
            flushIndex = 7;
            leader.setSoTimeout(0);
            assertEquals(
                    7,
                    AppendEntriesReplyProto.parseFrom(in.readNBytes(in.readInt()))
                            .getMatchIndex());
        }
    }

    @Test
    void when_a_response_confirms_nothing_then_it_does_not_wait() throws Exception {
        flushIndex = 6;
        for (AppendEntriesReplyProto response : new AppendEntriesReplyProto[] {
            response(AppendResult.SUCCESS, RaftLog.INVALID_LOG_INDEX), response(AppendResult.INCONSISTENCY, 7)
        }) {
            assertSame(response, append(response).getNow(null));
        }
    }

    /** The vote did not take the entries into account, so the new leader may not have them. */
    @Test
    void when_there_is_a_new_term_before_the_entries_are_in_the_log_then_they_are_not_confirmed() throws Exception {
        flushIndex = 7;
        CompletableFuture<AppendEntriesReplyProto> appended = new CompletableFuture<>();
        CompletableFuture<AppendEntriesReplyProto> sent =
                DurableResponses.of(server(() -> appended)).appendEntriesAsync(MESSAGE);
        currentTerm = 1;
        appended.complete(response(AppendResult.SUCCESS, 7));
        assertEquals(AppendResult.NOT_LEADER, sent.get().getResult());
        assertEquals(1, sent.get().getTerm());
        assertEquals(RaftLog.INVALID_LOG_INDEX, sent.get().getMatchIndex());
    }

    @Test
    void when_the_server_closes_then_the_response_fails() throws Exception {
        flushIndex = 6;
        CompletableFuture<AppendEntriesReplyProto> sent = append(response(AppendResult.SUCCESS, 7));
        assertFalse(sent.isDone());
        closed = true;
        assertThrows(ExecutionException.class, sent::get);
    }

    /**
     * The log on disk has entries 0 to 7 of term 1. The new leader sends its entry 7 twice, because it has lost the
     * connection.
     */
    @Test
    void when_an_entry_replaces_another_then_all_its_copies_wait_until_the_other_one_is_removed_from_disk()
            throws Exception {
        AppendEntriesReplyProto confirmed = response(AppendResult.SUCCESS, 7);
        CompletableFuture<AppendEntriesReplyProto> firstCopy = new CompletableFuture<>();
        Iterator<CompletableFuture<AppendEntriesReplyProto>> ratis =
                List.of(firstCopy, CompletableFuture.completedFuture(confirmed)).iterator();
        flushIndex = 7;
        lastTerm = 1;
        RaftServer follower = DurableResponses.of(server(ratis::next));
        AppendEntriesRequestProto message = MESSAGE.toBuilder()
                .addEntries(LogEntryProto.newBuilder().setTerm(2).setIndex(7))
                .build();
        CompletableFuture<AppendEntriesReplyProto> first = follower.appendEntriesAsync(message);
        lastTerm = 2;
        CompletableFuture<AppendEntriesReplyProto> second = follower.appendEntriesAsync(message);
        assertThrows(TimeoutException.class, () -> second.get(100, TimeUnit.MILLISECONDS));

        flushIndex = 6;
        firstCopy.complete(confirmed);
        assertThrows(TimeoutException.class, () -> second.get(100, TimeUnit.MILLISECONDS));
        flushIndex = 7;
        assertSame(confirmed, second.get());
        assertSame(confirmed, first.get());
    }

    /** Ratis then forgets what waits for the disk. */
    @Test
    void when_a_snapshot_is_installed_then_no_response_waits_for_replaced_entries() throws Exception {
        AppendEntriesReplyProto confirmed = response(AppendResult.SUCCESS, 7);
        Iterator<CompletableFuture<AppendEntriesReplyProto>> ratis = List.of(
                        new CompletableFuture<AppendEntriesReplyProto>(), CompletableFuture.completedFuture(confirmed))
                .iterator();
        flushIndex = 7;
        lastTerm = 1;
        RaftServer follower = DurableResponses.of(server(ratis::next));
        follower.appendEntriesAsync(MESSAGE.toBuilder()
                .addEntries(LogEntryProto.newBuilder().setTerm(2).setIndex(7))
                .build());
        follower.installSnapshot(InstallSnapshotRequestProto.newBuilder()
                .setServerRequest(MESSAGE.getServerRequest())
                .setSnapshotChunk(SnapshotChunkProto.newBuilder().setDone(true))
                .build());
        assertSame(confirmed, follower.appendEntriesAsync(MESSAGE).get());
    }
}
