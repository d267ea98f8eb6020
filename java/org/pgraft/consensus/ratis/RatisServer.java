package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketAddress;
import java.nio.file.FileAlreadyExistsException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.BiPredicate;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import java.util.function.LongUnaryOperator;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.AlreadyExistsException;
import org.apache.ratis.protocol.exceptions.GroupMismatchException;
import org.apache.ratis.protocol.exceptions.TimeoutIOException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.apache.ratis.util.ExitUtils;
import org.apache.ratis.util.JavaUtils;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftEvents;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.consensus.ratis.storage.DurableVotes;
import org.pgraft.consensus.ratis.storage.LogSegments;
import org.pgraft.consensus.ratis.storage.SnapshotFiles;
import org.pgraft.consensus.ratis.storage.TermCheck;
import org.pgraft.consensus.ratis.transport.LogTransport;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.runtime.Latencies;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DiskSpeed;
import org.pgraft.store.files.StoreDirectory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Ratis server of this node. {@link #start} creates it, because it calls the components of the engine, and they use
 * its {@link #group}. Before that, the group is not open.
 *
 * <p>Threads: one thread calls {@link #start} and {@link #close}, which block. All other methods are thread-safe; only
 * {@link #create} blocks. Futures complete on the threads of Ratis.
 */
public final class RatisServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RatisServer.class);
    private static final long CLOSE_MILLIS = 2000;

    /**
     * How this node communicates with the other members.
     *
     * @param handler responds to calls; it passes those for Ratis to {@link #answer}
     * @param members whether a node is a member
     * @param contacted receives the id of each node that sends messages of Ratis for this node, even if they are
     *     rejected
     * @param confirm confirms the current term for the leader lease, and returns it. The argument is the time when a
     *     message of the leader arrived. Called on the {@link RaftGroup#logThread}
     */
    public record Peers(
            PeerPort port,
            PeerClients clients,
            PeerPort.Handler handler,
            IntPredicate members,
            IntConsumer contacted,
            LongUnaryOperator confirm) {}

    /**
     * What a server needs before it starts.
     *
     * @param group the id of the group in this node's generation
     * @param storage storage of this node's member of the group
     * @param applied the last applied entry
     * @param clientTls TLS configuration for connections to other members; empty if they are not encrypted
     * @param sync makes files durable
     * @param disk receives the durations of fsyncs
     * @param timer runs timeouts, see {@link RatisGroup}
     * @param slow writes snapshots; may be busy for a long time
     */
    public record Parts(
            Settings settings,
            UUID group,
            MovedMembers moved,
            DataDirectory files,
            StoreDirectory store,
            GroupStorage storage,
            AppliedIndex applied,
            Optional<SslContext> clientTls,
            BootClock clock,
            Latencies latencies,
            EventSink eventSink,
            DirectorySync sync,
            DiskSpeed disk,
            ScheduledExecutorService timer,
            Executor slow) {}

    private final Parts parts;
    private final Settings settings;
    private final int node;
    private final RaftGroupId groupId;
    private final RatisRequests requests;
    private final LogSegments segments;
    private final LogTransport transport;
    private final CommitNotifier commitNotifier;
    private final VoterChanges voterChanges;
    private final SnapshotSchedule snapshots;
    private final RatisGroup group;

    /** These are null before the start. Nothing in Ratis runs until then. */
    private volatile RaftEvents events;

    private volatile RatisHealth health;
    private volatile RaftServer server;
    private volatile RaftCallHandler calls;
    private volatile PeerPort port;

    /** Cached, because {@code RaftServer.getDivision} takes a lock that is held while the server closes. */
    private volatile RaftServer.Division division;

    /** Creates a server without starting it. */
    public RatisServer(Parts parts) {
        this.parts = parts;
        this.settings = parts.settings();
        this.node = settings.nodeId();
        this.groupId = RaftGroupId.valueOf(parts.group());
        this.requests = new RatisRequests(RatisPeers.id(node), groupId);
        this.segments = new LogSegments(parts.sync());
        this.transport =
                new LogTransport(parts.clientTls(), Limits.MESSAGE_BYTES_MAX, parts.clock(), this::followerResponded);
        this.commitNotifier = new CommitNotifier(transport.eventLoop());
        this.voterChanges = new VoterChanges(parts.clock());
        this.snapshots = new SnapshotSchedule(
                new SnapshotFiles(parts.files().snapshot(), parts.sync(), parts.slow()),
                this::snapshotFinished,
                System::currentTimeMillis,
                settings.snapshotInterval(),
                parts.eventSink());
        this.group =
                new RatisGroup(node, this, requests, transport, commitNotifier, voterChanges, snapshots, parts.timer());
    }

    /** This node's member of the Raft group. */
    public RaftGroup group() {
        return group;
    }

    private void followerResponded(RaftPeerId follower, long term, long connectedNanos, long sentNanos) {
        events.followerResponded(RatisPeers.node(follower), term, connectedNanos, sentNanos);
    }

    /**
     * Opens the log, the store and the peer port. From now on, this node votes and follows the leader. Blocks until the
     * log is open.
     *
     * @param receiver receives events, from now on
     */
    public void start(RaftEvents receiver, Peers peers) throws IOException {
        disableExit();
        events = receiver;
        port = peers.port();
        final DurableVotes votes = new DurableVotes(parts.sync(), parts.disk()::fsynced, receiver::failed);
        final NewMemberVotes newMemberVotes = new NewMemberVotes(this::division);
        final RatisStateMachine stateMachine = new RatisStateMachine(
                node,
                parts.store(),
                parts.applied(),
                votes,
                segments,
                receiver,
                snapshots,
                parts.latencies(),
                commitNotifier,
                voterChanges,
                newMemberVotes,
                this::openLog,
                System::nanoTime);
        health = new RatisHealth(
                this,
                stateMachine,
                newMemberVotes,
                new TermCheck(votes, group::currentTerm, parts.files().root()));
        RaftMetrics.observeFsync(memberId(), this::fsynced);
        final RaftProperties properties =
                RatisProperties.of(parts.files().raft(), settings.electionTimeoutMillis(), settings.maxLogEntries());
        server = RaftServer.newBuilder()
                .setServerId(RatisPeers.id(node))
                .setGroup(parts.storage().exists() ? stored() : null)
                .setStateMachine(stateMachine)
                .setOption(RaftStorage.StartupOption.RECOVER)
                .setProperties(properties)
                .setParameters(PgraftRpcType.parameters(commitNotifier, transport, peers.clients(), settings.port()))
                .build();
        final Optional<RaftServer.Division> member = find();
        if (member.isPresent()) {
            RatisInternals.startWithoutJmx(server, member.get());
        } else {
            server.start();
        }
        RatisInternals.stopPauseMonitor(server);
        adjustMember();
        newMemberVotes.seeConfiguration();
        final ElectionTimer elections = new ElectionTimer(this::division, properties, parts.timer());
        elections.start();
        transport.onDisconnect(new LeaderProcess(
                this::division, parts.moved(), elections.silenceMillis(), elections::leaderEnded)::disconnected);
        voterChanges.begun(group.configurations());
        listen(peers, votes, newMemberVotes);
    }

    private void fsynced(long nanos) {
        parts.latencies().fsynced(nanos);
        parts.disk().fsynced(nanos);
    }

    private void adjustMember() {
        division().ifPresent(member -> {
            GrowingElectionTimeout.install(member, parts.disk()::lastMillis);
            MemberThreads.install(member, transport.eventLoop());
        });
    }

    /** Prevents Ratis from ending the process. The host's handler for uncaught exceptions stays in place. */
    private static void disableExit() {
        final Thread.UncaughtExceptionHandler handler = Thread.getDefaultUncaughtExceptionHandler();
        ExitUtils.disableSystemExit();
        Thread.setDefaultUncaughtExceptionHandler(handler);
    }

    /**
     * The group in this node's storage. If the stored configuration does not contain this node, the group is opened
     * without members, as for a new node, and the leader sends the next configuration. Ratis cannot open a group that
     * contains only other members.
     */
    private org.apache.ratis.protocol.RaftGroup stored() throws IOException {
        final List<Member> members = parts.storage().members();
        final boolean listed = members.stream().anyMatch(member -> member.node() == node);
        return org.apache.ratis.protocol.RaftGroup.valueOf(groupId, listed ? RatisPeers.peers(members) : List.of());
    }

    private void listen(Peers peers, DurableVotes votes, NewMemberVotes newMemberVotes) throws IOException {
        final SenderCheck senders = new SenderCheck(node, groupId, peers.members(), peers.contacted());
        calls = new RaftCallHandler(transport.receiver(), senders, votes, newMemberVotes);
        final BiPredicate<AppendEntriesRequestProto, SocketAddress> check = (message, from) -> {
            final boolean accepted = senders.rejection(message).isEmpty();
            if (accepted) {
                port.identified(from);
            }
            return accepted;
        };
        port.receiveLog(accepted -> transport.accept(accepted, check, LeaderContact::record, peers.confirm()));
        port.serve(peers.handler());
    }

    /** Responds to a message of Ratis from another member, after the start. Blocks while Ratis writes to disk. */
    public PeerMessage.Answer answer(PeerMessage message) {
        return calls.answer(message);
    }

    private RaftGroupMemberId memberId() {
        return RaftGroupMemberId.valueOf(RatisPeers.id(node), groupId);
    }

    /** See {@link RaftGroup#create}. */
    CompletableFuture<Void> create(List<Member> members) {
        try {
            parts.storage().create(members);
        } catch (FileAlreadyExistsException e) {
            return CompletableFuture.failedFuture(e);
        } catch (IOException e) {
            if (parts.storage().exists()) {
                events.failed(e);
            }
            return CompletableFuture.failedFuture(e);
        }
        return server.groupManagementAsync(requests.open(RatisPeers.peers(members)))
                .thenAccept(RatisRequests::requireSuccess)
                .thenRun(this::adjustMember)
                .thenRun(this::confirmMember)
                .whenComplete((nothing, failure) -> {
                    if (failure != null && !JavaUtils.isCausedBy(failure, AlreadyExistsException.class)) {
                        events.failed(JavaUtils.unwrapCompletionException(failure));
                    }
                });
    }

    private void confirmMember() {
        try {
            parts.storage().confirm();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The server in Ratis, after the start. */
    RaftServer ratis() {
        return server;
    }

    int node() {
        return node;
    }

    MovedMembers moved() {
        return parts.moved();
    }

    RatisHealth health() {
        return health;
    }

    /** This node's member of the group, if there is one and its log is open. */
    Optional<RaftServer.Division> division() {
        RaftServer.Division known = division;
        if (known == null) {
            known = find().orElse(null);
        }
        if (known == null || !known.getInfo().isAlive() || !isLogOpen(known)) {
            division = null;
            return Optional.empty();
        }
        division = known;
        return Optional.of(known);
    }

    private Optional<RaftServer.Division> find() {
        final RaftServer started = server;
        if (started == null) {
            return Optional.empty();
        }
        try {
            return Optional.of(started.getDivision(groupId));
        } catch (GroupMismatchException e) {
            return Optional.empty();
        } catch (IOException e) {
            LOG.debug("the group is not open: {}", e.toString());
            return Optional.empty();
        }
    }

    /**
     * The same if {@link #division} has found it open before. Never blocks, so Ratis' apply thread can call it: the
     * server waits for that thread when it closes, while it holds the lock that {@code RaftServer.getDivision} takes.
     */
    Optional<RaftServer.Division> knownDivision() {
        return Optional.ofNullable(division);
    }

    private Optional<RaftLog> openLog() {
        return knownDivision().map(RaftServer.Division::getRaftLog).filter(RaftLog::isOpened);
    }

    /** Ratis publishes a group before its log exists. The exception is the only way to detect that. */
    private static boolean isLogOpen(RaftServer.Division group) {
        try {
            return group.getRaftLog().isOpened();
        } catch (IllegalStateException e) {
            LOG.debug("the group's log is not open yet: {}", e.toString());
            return false;
        }
    }

    /** The last known members of a closed group; empty if the group is open, or if there is none. */
    Optional<Set<Integer>> closedMembers() {
        return division().isPresent()
                ? Optional.empty()
                : find().filter(known -> !known.getInfo().isAlive())
                        .map(known -> RatisPeers.members(known.getRaftConf()));
    }

    /**
     * Notifies Ratis of a new snapshot, so that it purges the log before it.
     *
     * <p>Works around Ratis 3.3.1: the timeout of an earlier request also ends the current one, because
     * {@code SnapshotManagementRequestHandler.timeout()} ends whatever is pending. Observed when snapshots were taken
     * without a pause for 30 seconds. Remove the repetition when each timeout ends only its own request.
     *
     * @return index of the latest snapshot that Ratis knows
     */
    private CompletableFuture<Long> snapshotFinished(long timeoutNanos) {
        final long deadline = System.nanoTime() + timeoutNanos;
        return server.snapshotManagementAsync(requests.snapshot(timeoutNanos))
                .thenApply(reply -> RatisRequests.requireSuccess(reply).getLogIndex())
                .exceptionallyCompose(failure -> {
                    final long left = deadline - System.nanoTime();
                    return left > 0 && failure.getCause() instanceof TimeoutIOException
                            ? snapshotFinished(left)
                            : CompletableFuture.failedFuture(failure);
                });
    }

    /** Closes the log, the store and the peer port. Blocks for a few seconds at most. */
    @Override
    public void close() {
        final RaftServer started = server;
        if (started != null) {
            // Waits only until log and store are closed. The threads of Ratis can take longer to end.
            final boolean grouped = division().isPresent();
            EngineThreads.within(CLOSE_MILLIS, "pgraft-close", started::close, () -> !grouped || health.isClosed());
            RaftMetrics.forget(memberId());
            port.close();
        }
        transport.close();
    }
}
