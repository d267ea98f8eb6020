package org.pgraft.consensus.ratis.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.util.TimeDuration;
import org.apache.ratis.util.Timestamp;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.ratis.PgraftRpcType;
import org.pgraft.consensus.ratis.RatisPeers;
import org.pgraft.consensus.ratis.RatisProperties;
import org.pgraft.harness.Await;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.Fake;

/** A leader sends its log to a follower. The test provides the log of the leader and the responses of the follower. */
final class LogAppenderErrorsTest {
    private static final int HEARTBEAT_MILLIS = 200;

    /** A message that the follower has received. */
    private record Received(AppendEntriesRequestProto message, Socket from) {
        long firstIndex() {
            return message.getEntries(0).getIndex();
        }
    }

    private final ServerSocket follower = listen();
    private final PeerClients clients = new PeerClients(Optional.empty());
    private final Deque<Long> confirmedNanos = new ConcurrentLinkedDeque<>();
    private final LogTransport transport = new LogTransport(
            Optional.empty(),
            Limits.MESSAGE_BYTES_MAX,
            System::nanoTime,
            (member, term, connected, sent) -> confirmedNanos.add(sent));
    private final BlockingQueue<Received> received = new LinkedBlockingQueue<>();
    private final List<Socket> connections = new CopyOnWriteArrayList<>();
    private final List<LogEntryProto> log = new CopyOnWriteArrayList<>();
    private final AtomicLong nextIndex = new AtomicLong();
    private final AtomicLong matchIndex = new AtomicLong(RaftLog.INVALID_LOG_INDEX);
    private volatile Timestamp respondedAt = Timestamp.currentTime();
    private volatile Timestamp sentAt = Timestamp.currentTime();

    /** Called on the event loop after each response. */
    private volatile Runnable onResponse = () -> {};

    private volatile long unreadableIndex = RaftLog.INVALID_LOG_INDEX;
    private volatile boolean needsSnapshot;

    /** The entries before this one were purged. */
    private volatile long startIndex;

    /** The leader sends a heartbeat after half of this time without a response. */
    private volatile int electionTimeoutMillis = 2 * HEARTBEAT_MILLIS;

    private NettyLogAppender appender;

    private static ServerSocket listen() {
        try {
            return new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    @BeforeEach
    void start() throws IOException {
        final RaftProperties properties = RatisProperties.of(Path.of("unused"), 2 * HEARTBEAT_MILLIS, 1000);
        final RaftServer server = Fake.of(RaftServer.class, (method, arguments) -> switch (method) {
            case "getProperties" -> properties;
            case "getId" -> RatisPeers.id(1);
            case "getServerRpc" -> new RaftCalls(new PgraftRpcType(), clients, 1, 0);
            default -> null;
        });
        appender = new NettyLogAppender(division(server), leaderState(), followerInfo(), transport);
        startThread(this::acceptConnections);
        appender.start();
    }

    @AfterEach
    void close() throws Exception {
        appender.stopAsync().get();
        transport.close();
        clients.close();
        follower.close();
        for (Socket connection : connections) {
            connection.close();
        }
    }

    private RaftServer.Division division(RaftServer server) {
        final DivisionInfo info = Fake.of(DivisionInfo.class, (method, arguments) -> true);
        final DivisionProperties timeouts = Fake.of(
                DivisionProperties.class,
                (method, arguments) ->
                        method.equals("rpcSlownessTimeout") ? TimeDuration.ONE_MINUTE : (Object) electionTimeoutMillis);
        final RaftLog entries = raftLog();
        final SnapshotInfo snapshot = Fake.of(
                SnapshotInfo.class,
                (method, arguments) -> method.equals("getFiles") ? List.of() : TermIndex.valueOf(0, 0));
        final StateMachine stateMachine = Fake.of(StateMachine.class, (method, arguments) -> snapshot);
        return Fake.of(RaftServer.Division.class, (method, arguments) -> switch (method) {
            case "getRaftServer" -> server;
            case "getMemberId" -> RaftGroupMemberId.valueOf(RatisPeers.id(1), RaftGroupId.emptyGroupId());
            case "getInfo" -> info;
            case "properties" -> timeouts;
            case "getRaftLog" -> entries;
            case "getStateMachine" -> stateMachine;
            default -> null;
        });
    }

    private RaftLog raftLog() {
        return Fake.of(RaftLog.class, (method, arguments) -> switch (method) {
            case "isOpened" -> true;
            case "getStartIndex" -> startIndex;
            case "getNextIndex" -> (long) log.size();
            case "getTermIndex" -> (long) arguments[0] < startIndex ? null : TermIndex.valueOf(1, (long) arguments[0]);
            case "getLastCommittedIndex" -> RaftLog.INVALID_LOG_INDEX;
            case "get" -> read((long) arguments[0]);
            default -> throw new UnsupportedOperationException(method);
        });
    }

    private LogEntryProto read(long index) throws RaftLogIOException {
        if (index == unreadableIndex) {
            unreadableIndex = RaftLog.INVALID_LOG_INDEX;
            throw new RaftLogIOException("input/output error");
        }
        return log.get((int) index);
    }

    private LeaderState leaderState() {
        return Fake.of(LeaderState.class, (method, arguments) -> switch (method) {
            case "newAppendEntriesRequestProto" -> {
                final List<LogEntryProto> entries = new ArrayList<>();
                ((List<?>) arguments[1]).forEach(entry -> entries.add((LogEntryProto) entry));
                yield AppendEntriesRequestProto.newBuilder()
                        .setServerRequest(RaftRpcRequestProto.newBuilder().setCallId((long) arguments[3]))
                        .addAllEntries(entries)
                        .build();
            }
            case "isFollowerBootstrapping" -> {
                // The event loop also asks, for another reason.
                final boolean asked =
                        needsSnapshot && !Thread.currentThread().getName().equals("pgraft-log");
                if (asked) {
                    needsSnapshot = false;
                }
                yield asked;
            }
            case "onAppendEntriesReply" -> {
                onResponse.run();
                yield null;
            }
            default -> null;
        });
    }

    private RaftPeer peer() {
        return RatisPeers.peer(2, "127.0.0.1:" + follower.getLocalPort());
    }

    private FollowerInfo followerInfo() {
        return Fake.of(FollowerInfo.class, (method, arguments) -> switch (method) {
            case "getName" -> "1->2";
            case "getId" -> RatisPeers.id(2);
            case "getPeer" -> peer();
            case "getNextIndex" -> nextIndex.get();
            case "setNextIndex" -> nextIndex.getAndSet((long) arguments[0]);
            case "updateNextIndex" -> nextIndex.accumulateAndGet((long) arguments[0], Math::max);
            case "getMatchIndex" -> matchIndex.get();
            case "updateMatchIndex" ->
                (long) arguments[0] > matchIndex.getAndAccumulate((long) arguments[0], Math::max);
            case "getSnapshotIndex" -> Math.max(startIndex - 1, 0);
            case "hasAttemptedToInstallSnapshot" -> false;
            case "getErrorState" -> Fake.of(FollowerInfo.ErrorState.class, (called, none) -> 0);
            case "getLastRpcResponseTime" -> respondedAt;
            case "getLastHeartbeatSendTime", "getLastRpcSendTime" -> sentAt;
            case "updateLastRpcResponseTime" -> respondedAt = Timestamp.currentTime();
            case "updateLastRpcSendTime" -> sentAt = Timestamp.currentTime();
            default -> null;
        });
    }

    /** A task that ends with an exception when a socket is closed. */
    @FunctionalInterface
    private interface Task {
        void run() throws IOException;
    }

    private static void startThread(Task task) {
        CompletableFuture.runAsync(
                () -> {
                    try {
                        task.run();
                    } catch (IOException e) {
                        // The connection has ended.
                    }
                },
                work -> {
                    final Thread thread = new Thread(work, "follower");
                    thread.setDaemon(true);
                    thread.start();
                });
    }

    private void acceptConnections() throws IOException {
        while (true) {
            final Socket connection = follower.accept();
            connections.add(connection);
            startThread(() -> receive(connection));
        }
    }

    /** Responds to heartbeats. The test responds to entries. */
    private void receive(Socket connection) throws IOException {
        final DataInputStream in = new DataInputStream(connection.getInputStream());
        while (true) {
            final AppendEntriesRequestProto message = AppendEntriesRequestProto.parseFrom(in.readNBytes(in.readInt()));
            if (message.getEntriesCount() == 0) {
                respond(connection, message, RaftLog.INVALID_LOG_INDEX);
            } else {
                received.add(new Received(message, connection));
            }
        }
    }

    private static void respond(Socket connection, AppendEntriesRequestProto message, long confirmed)
            throws IOException {
        final byte[] response = AppendEntriesReplyProto.newBuilder()
                .setServerReply(RaftRpcReplyProto.newBuilder()
                        .setRequestorId(RatisPeers.id(1).toByteString())
                        .setCallId(message.getServerRequest().getCallId()))
                .setMatchIndex(confirmed)
                .setIsHearbeat(message.getEntriesCount() == 0)
                .build()
                .toByteArray();
        synchronized (connection) {
            final DataOutputStream out = new DataOutputStream(connection.getOutputStream());
            out.writeInt(response.length);
            out.write(response);
        }
    }

    private void append() {
        log.add(entry(log.size()));
    }

    private static LogEntryProto entry(long index) {
        return LogEntryProto.newBuilder().setTerm(1).setIndex(index).build();
    }

    private Received receive() throws InterruptedException {
        final Received message = received.poll(Await.DEADLINE.toSeconds(), TimeUnit.SECONDS);
        if (message == null) {
            throw new AssertionError("the leader does not send entries");
        }
        return message;
    }

    @Test
    void when_several_threads_send_entries_then_they_arrive_in_order() throws Exception {
        final CompletableFuture<Void> appended = new CompletableFuture<>();
        onResponse = () -> {
            if (!appended.isDone()) {
                append();
                // If the appender's own thread is sending, the call returns at once. That thread could then put both
                // entries into one message.
                while (nextIndex.get() == 0) {
                    CompletableFuture.runAsync(appender::notifyLogAppender).join();
                }
                // The event loop sends this one.
                append();
                appended.complete(null);
            }
        };
        appended.get(Await.DEADLINE.toSeconds(), TimeUnit.SECONDS);
        assertEquals(0, receive().firstIndex());
        assertEquals(1, receive().firstIndex());
    }

    @Test
    void when_an_entry_cannot_be_read_then_the_leader_tries_again() throws Exception {
        unreadableIndex = 1;
        log.addAll(List.of(entry(0), entry(1)));
        appender.notifyLogAppender();
        final Received both = receive();
        assertEquals(0, both.firstIndex());
        assertEquals(2, both.message().getEntriesCount());
    }

    /** The follower responds to entries when they are on disk, but heartbeats renew the leader lease immediately. */
    @Test
    void when_the_lease_requests_a_heartbeat_then_it_is_sent_in_addition_to_new_entries() throws Exception {
        Await.until("both connections are used", () -> connections.size() == 2 && !confirmedNanos.isEmpty());
        electionTimeoutMillis = Integer.MAX_VALUE;
        append();
        final long before = System.nanoTime();
        transport.sendHeartbeats();
        assertEquals(0, receive().firstIndex());
        Await.until("the heartbeat is confirmed", () -> confirmedNanos.stream().anyMatch(at -> at - before >= 0));
        assertTrue(confirmedNanos.stream().allMatch(at -> at - System.nanoTime() < 0), "the time is not in the future");
    }

    @Test
    void when_a_response_is_late_then_it_confirms_only_the_time_of_sending() throws Exception {
        append();
        appender.notifyLogAppender();
        final Received entry = receive();
        respond(entry.from(), entry.message(), 0);
        final long sentNanos = entry.message().getServerRequest().getCallId();
        Await.until("the time of sending is confirmed", () -> confirmedNanos.contains(sentNanos));
    }

    /** Ratis' follower does not respond to entries that wait for its disk while it installs a snapshot. */
    @Test
    void when_the_follower_has_installed_a_snapshot_then_the_leader_does_not_wait_for_earlier_responses()
            throws Exception {
        append();
        appender.notifyLogAppender();
        final Received first = receive();
        respond(first.from(), first.message(), 0);
        for (int i = 1; i <= NettyLogAppender.UNANSWERED_MAX; i++) {
            append();
            appender.notifyLogAppender();
            assertEquals(i, receive().firstIndex());
        }
        needsSnapshot = true;
        Await.until("the snapshot is sent", () -> !needsSnapshot);
        append();
        appender.notifyLogAppender();
        assertEquals(1, receive().firstIndex());
    }

    @Test
    void when_the_leader_knows_no_entry_before_the_next_one_then_the_follower_gets_a_later_snapshot() throws Exception {
        appender.stopAsync().get();
        for (int i = 0; i < 4; i++) {
            append();
        }
        startIndex = 2;

        nextIndex.set(2);
        assertTrue(appender.shouldInstallSnapshot(true));
        nextIndex.set(3);
        assertFalse(appender.shouldInstallSnapshot(true));
    }
}
