package org.pgraft.consensus.ratis.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.consensus.ratis.RatisPeers;
import org.pgraft.consensus.ratis.storage.ConfigurationFile;
import org.pgraft.harness.Ports;
import org.pgraft.node.tls.TestAuthority;

/** A follower uses the last configuration in its log, whichever messages have brought it there. */
final class FollowerConfigurationTest {
    private static final RaftGroupId GROUP = RaftGroupId.valueOf(TestPort.CLUSTER);
    private static final int FOLLOWER = 2;
    private static final LogEntryProto FIRST = configuration(1, 0, 3);

    private RaftMember follower;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        follower = new RaftMember(
                FOLLOWER, RaftGroup.valueOf(GROUP, peers(3)), directory, Ports.take(), TestAuthority.none());
        assertEquals(AppendResult.SUCCESS, append(1, null, FIRST));
    }

    @AfterEach
    void close() throws IOException {
        follower.close();
    }

    @Test
    void when_entries_replace_others_then_their_configuration_counts() throws Exception {
        append(1, FIRST, configuration(1, 1, 3));

        assertEquals(AppendResult.SUCCESS, append(2, FIRST, configuration(2, 1, 3), configuration(2, 2, 4)));
        assertEquals(4, members());
    }

    @Test
    void when_a_configuration_is_replaced_then_it_no_longer_counts() throws Exception {
        append(1, FIRST, configuration(1, 1, 3), configuration(1, 2, 4));

        assertEquals(AppendResult.SUCCESS, append(2, FIRST, configuration(2, 1, 3)));
        assertEquals(3, members());
    }

    @Test
    void when_the_last_of_several_new_configurations_is_replaced_then_the_one_before_counts() throws Exception {
        LogEntryProto kept = configuration(2, 1, 4);
        append(1, FIRST, configuration(1, 1, 3));
        append(2, FIRST, kept, configuration(2, 2, 5));

        LogEntryProto other = LogEntryProto.newBuilder()
                .setTerm(3)
                .setIndex(2)
                .setMetadataEntry(MetadataProto.getDefaultInstance())
                .build();
        assertEquals(AppendResult.SUCCESS, append(3, kept, other));
        assertEquals(4, members());
    }

    @Test
    void when_earlier_entries_are_sent_again_then_a_later_configuration_remains() throws Exception {
        append(1, FIRST, configuration(1, 1, 3), configuration(1, 2, 4));

        assertEquals(AppendResult.SUCCESS, append(1, FIRST, configuration(1, 1, 3)));
        assertEquals(4, members());
    }

    @Test
    void when_a_former_leader_sends_a_snapshot_then_its_configuration_is_ignored() throws Exception {
        append(2, FIRST, configuration(2, 1, 4));

        assertEquals(InstallSnapshotResult.NOT_LEADER, install(lastPart(1, 5, FIRST)));
        assertEquals(4, members());
    }

    @Test
    void when_a_snapshot_arrives_after_later_entries_then_its_configuration_is_ignored() throws Exception {
        append(1, FIRST, configuration(1, 1, 4));
        follower.division().getRaftLog().updateCommitIndex(1, 1, false);

        assertEquals(InstallSnapshotResult.ALREADY_INSTALLED, install(lastPart(1, 0, FIRST)));
        assertEquals(4, members());
    }

    @Test
    void when_the_last_part_of_a_snapshot_arrives_then_its_configuration_is_written_before_it_is_installed()
            throws Exception {
        InstallSnapshotRequestProto.Builder unexpected = lastPart(1, 5, configuration(0, 5, 4)).toBuilder();
        unexpected.getSnapshotChunkBuilder().setRequestIndex(1);

        assertThrows(IOException.class, () -> install(unexpected.build()));
        Path log = follower.division()
                .getRaftStorage()
                .getStorageDir()
                .getCurrentDir()
                .toPath();
        assertEquals(4, ConfigurationFile.members(log).size());
    }

    @Test
    void when_a_leader_sends_a_snapshot_then_only_the_last_part_has_a_configuration_and_later_entries_keep_it() {
        InstallSnapshotRequestProto last = lastPart(1, 5, configuration(1, 9, 5));
        InstallSnapshotRequestProto.Builder earlier = last.toBuilder();
        earlier.getSnapshotChunkBuilder().setDone(false);

        assertFalse(SnapshotSender.withConfiguration(earlier.build(), FIRST).hasLastRaftConfigurationLogEntryProto());
        assertEquals(
                configuration(0, 3, 4),
                SnapshotSender.withConfiguration(last, configuration(1, 3, 4)).getLastRaftConfigurationLogEntryProto());
        assertEquals(
                configuration(0, 5, 4),
                SnapshotSender.withConfiguration(last, configuration(1, 7, 4)).getLastRaftConfigurationLogEntryProto());
    }

    private static InstallSnapshotRequestProto lastPart(long term, long index, LogEntryProto configuration) {
        return InstallSnapshotRequestProto.newBuilder()
                .setServerRequest(header())
                .setLeaderTerm(term)
                .setSnapshotChunk(SnapshotChunkProto.newBuilder()
                        .setTermIndex(TermIndexProto.newBuilder().setTerm(term).setIndex(index))
                        .setDone(true))
                .setLastRaftConfigurationLogEntryProto(configuration)
                .build();
    }

    private InstallSnapshotResult install(InstallSnapshotRequestProto part) throws IOException {
        return follower.transport().receiver().installSnapshot(part).getResult();
    }

    /** @param previous null at the beginning of the log */
    private AppendResult append(long term, LogEntryProto previous, LogEntryProto... entries) throws Exception {
        AppendEntriesRequestProto.Builder message = AppendEntriesRequestProto.newBuilder()
                .setServerRequest(header())
                .setLeaderTerm(term)
                .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
                .addAllEntries(List.of(entries));
        if (previous != null) {
            message.setPreviousLog(
                    TermIndexProto.newBuilder().setTerm(previous.getTerm()).setIndex(previous.getIndex()));
        }
        return follower.transport()
                .receiver()
                .appendEntriesAsync(message.build())
                .get()
                .getResult();
    }

    private int members() throws IOException {
        return follower.division().getRaftConf().getCurrentPeers().size();
    }

    private static RaftRpcRequestProto.Builder header() {
        return RaftRpcRequestProto.newBuilder()
                .setRequestorId(RatisPeers.id(1).toByteString())
                .setReplyId(RatisPeers.id(FOLLOWER).toByteString())
                .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(GROUP.toByteString()));
    }

    private static LogEntryProto configuration(long term, long index, int members) {
        RaftConfigurationProto.Builder configuration = RaftConfigurationProto.newBuilder();
        peers(members).forEach(peer -> configuration.addPeers(peer.getRaftPeerProto()));
        return LogEntryProto.newBuilder()
                .setTerm(term)
                .setIndex(index)
                .setConfigurationEntry(configuration)
                .build();
    }

    /** Nothing listens at their addresses. */
    private static List<RaftPeer> peers(int count) {
        return IntStream.rangeClosed(1, count)
                .mapToObj(node -> RatisPeers.peer(node, "127.0.0.1:" + node))
                .toList();
    }
}
