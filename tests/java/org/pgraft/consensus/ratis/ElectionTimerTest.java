package org.pgraft.consensus.ratis;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.JavaUtils;
import org.apache.ratis.util.TimeDuration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.ratis.transport.LogTransport;
import org.pgraft.harness.Await;
import org.pgraft.harness.Ports;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.ManualScheduler;

/** A follower whose leader, node 2, sends one message. The own timer of Ratis does not expire during these tests. */
@Tag("slow")
final class ElectionTimerTest {
    private static final long SHORT_MILLIS = 100;
    private static final long LONG_MILLIS = TimeUnit.HOURS.toMillis(1);
    private static final List<RaftPeer> OTHERS =
            List.of(RatisPeers.peer(2, "127.0.0.1:1"), RatisPeers.peer(3, "127.0.0.1:1"));
    private static final long SOON_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    @TempDir
    private Path directory;

    private final ManualScheduler scheduler = new ManualScheduler();
    private final PeerClients clients = new PeerClients(Optional.empty());
    private RaftServer server;
    private ElectionTimer timer;
    private RaftGroupId group;
    private long timeoutNanosMax;
    private long now;

    private void follow(long electionTimeoutMillis, LogEntryProto... entries) throws Exception {
        final int port = Ports.take();
        final RaftProperties properties = RatisProperties.of(directory, electionTimeoutMillis, 1000);
        timeoutNanosMax = RaftServerConfigKeys.Rpc.timeoutMax(properties).toLong(TimeUnit.NANOSECONDS);
        // Ratis uses these until there is a leader.
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, TimeDuration.valueOf(1, TimeUnit.DAYS));
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, TimeDuration.valueOf(1, TimeUnit.DAYS));
        final Parameters parameters = PgraftRpcType.parameters(
                new CommitNotifier(scheduler),
                new LogTransport(
                        Optional.empty(),
                        Limits.MESSAGE_BYTES_MAX,
                        System::nanoTime,
                        (member, term, connected, sent) -> {}),
                clients,
                port);
        group = RaftGroupId.randomId();
        final RaftPeer self = RatisPeers.peer(1, "127.0.0.1:" + port);
        server = RaftServer.newBuilder()
                .setServerId(RatisPeers.id(1))
                .setGroup(RaftGroup.valueOf(group, self, OTHERS.get(0), OTHERS.get(1)))
                .setStateMachine(new BaseStateMachine())
                .setOption(RaftStorage.StartupOption.FORMAT)
                .setProperties(properties)
                .setParameters(parameters)
                .build();
        server.start();
        Await.until(
                "the timer of Ratis has chosen its timeout",
                () -> Thread.getAllStackTraces().keySet().stream()
                        .filter(thread -> thread.getName().endsWith(group + "-FollowerState"))
                        .allMatch(thread -> thread.getState() == Thread.State.TIMED_WAITING));
        timer = new ElectionTimer(() -> Optional.of(follower()), properties, scheduler);
        timer.start();
        server.appendEntries(AppendEntriesRequestProto.newBuilder()
                .setServerRequest(RaftRpcRequestProto.newBuilder()
                        .setRequestorId(RatisPeers.id(2).toByteString())
                        .setReplyId(RatisPeers.id(1).toByteString())
                        .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(group.toByteString())))
                .setLeaderTerm(1)
                .addAllEntries(List.of(entries))
                .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
                .build());
        assertNoElection();
    }

    @AfterEach
    void close() throws IOException {
        if (server != null) {
            server.close();
        }
        clients.close();
    }

    private RaftServer.Division follower() {
        return JavaUtils.callAsUnchecked(() -> server.getDivision(group), CompletionException::new);
    }

    private void awaitSilence(long millis) throws InterruptedException {
        Await.until(
                "silence of the leader",
                () -> follower()
                                .getInfo()
                                .getRoleInfoProto()
                                .getFollowerInfo()
                                .getLeaderInfo()
                                .getLastRpcElapsedTimeMs()
                        > millis);
    }

    /** Runs the check at the end of the current timeout. */
    private void check() {
        now += timeoutNanosMax;
        scheduler.runDue(now);
    }

    private void assertNoElection() {
        assertTrue(follower().getInfo().isFollower());
        assertEquals(RatisPeers.id(2), follower().getInfo().getLeaderId());
    }

    /** A candidate has no leader. */
    private void awaitElection() throws InterruptedException {
        Await.until("an election", () -> {
            check();
            return follower().getInfo().getLeaderId() == null;
        });
    }

    @Test
    void when_the_leader_is_silent_for_an_election_timeout_then_an_election_starts() throws Exception {
        follow(SHORT_MILLIS);
        awaitElection();
    }

    /** Nothing listens at the address of the leader. */
    @Test
    void when_the_process_of_the_leader_has_ended_then_an_election_starts_before_the_timeout() throws Exception {
        follow(LONG_MILLIS, configuration(RatisPeers.peer(1, "127.0.0.1:1"), OTHERS.get(0)));
        final LeaderProcess process = new LeaderProcess(
                () -> Optional.of(follower()), new MovedMembers(), timer.silenceMillis(), timer::leaderEnded);
        process.disconnected(RatisPeers.id(3));
        scheduler.runDue(SOON_NANOS);
        assertNoElection();

        process.disconnected(RatisPeers.id(2));
        scheduler.runDue(SOON_NANOS);
        Await.until("an election", () -> {
            scheduler.runDue(now += SOON_NANOS);
            return follower().getInfo().getLeaderId() == null;
        });
    }

    @Test
    void when_only_the_connection_of_the_leader_has_ended_then_no_election_starts() throws Exception {
        try (ServerSocket leader = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            follow(
                    LONG_MILLIS,
                    configuration(
                            RatisPeers.peer(1, "127.0.0.1:1"),
                            RatisPeers.peer(2, "127.0.0.1:" + leader.getLocalPort())));
            new LeaderProcess(
                            () -> Optional.of(follower()),
                            new MovedMembers(),
                            timer.silenceMillis(),
                            timer::leaderEnded)
                    .disconnected(RatisPeers.id(2));
            scheduler.runDue(SOON_NANOS);
            assertNoElection();
        }
    }

    private static LogEntryProto configuration(RaftPeer... members) {
        return LogEntryProto.newBuilder()
                .setTerm(1)
                .setConfigurationEntry(RaftConfigurationProto.newBuilder()
                        .addAllPeers(Stream.of(members)
                                .map(RaftPeer::getRaftPeerProto)
                                .toList()))
                .build();
    }

    @Test
    void when_the_leader_was_silent_for_less_than_the_timeout_then_no_election_starts() throws Exception {
        follow(LONG_MILLIS);
        check();
        check();
        assertNoElection();
    }

    @Test
    void when_the_leader_is_not_silent_then_the_timer_does_not_wait_for_the_lock_of_ratis() throws Exception {
        follow(LONG_MILLIS);
        synchronized (follower()) {
            CompletableFuture.runAsync(this::check).join();
        }
        assertNoElection();
    }

    @Test
    void when_a_leader_fails_then_its_followers_start_elections_one_after_the_other() {
        final List<Integer> voters = List.of(5, 1, 2);
        assertEquals(List.of(0, 1), positions(voters, 1, 2, 5));
        assertEquals(List.of(0, 1), positions(voters, 2, 5, 1));
        assertEquals(List.of(0, 1), positions(voters, 5, 1, 2));
        assertEquals(List.of(-1), positions(voters, 5, 3));
    }

    private static List<Integer> positions(List<Integer> voters, int leader, Integer... followers) {
        return Stream.of(followers)
                .map(follower -> ElectionTimer.position(voters, leader, follower))
                .toList();
    }

    @Test
    void when_the_process_was_suspended_then_the_leader_has_another_timeout() throws Exception {
        follow(SHORT_MILLIS);
        awaitSilence(1000);
        check();
        assertNoElection();
        awaitElection();
    }

    @Test
    void when_the_leader_has_removed_this_node_then_it_starts_no_election() throws Exception {
        follow(SHORT_MILLIS, configuration(OTHERS.get(0), OTHERS.get(1)));
        awaitSilence(1000);
        check();
        check();
        assertNoElection();
    }
}
