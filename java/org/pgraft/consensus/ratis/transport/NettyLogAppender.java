package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.io.netty.channel.Channel;
import org.pgraft.consensus.lease.ShortHeartbeats;
import org.pgraft.shared.os.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the log to a follower. It does not wait for the response to a message before it sends the next one. When the
 * connection has failed, it connects again and continues after the last entry that the follower has confirmed.
 *
 * <p>Threads: new entries are sent by the thread that appends them, so that no other thread has to wake up. The event
 * loop sends heartbeats for the leader lease, and receives the responses. The appender's own thread connects, and sends
 * snapshots, and entries that may have to be read from disk. While the leader has no lease, it also sends the
 * heartbeats, twice per election timeout. A thread holds {@link #sending} while it creates and sends messages. No
 * thread waits for this lock.
 */
public final class NettyLogAppender extends LogAppenderBase {
    private static final Logger LOG = LoggerFactory.getLogger(NettyLogAppender.class);

    /** Maximum number of messages with entries that the follower has not answered, as in Ratis' own appender. */
    public static final int UNANSWERED_MAX = 8;

    /** Maximum size of these messages. The follower can queue so much for its disk, so it still handles heartbeats. */
    private static final long UNANSWERED_BYTES_MAX = 4 << 20;

    /** The number of entries at the end of the log that are usually in memory. */
    private static final long RECENT_ENTRIES = 100;

    /**
     * When the follower has not responded for this time, not even to heartbeats, the appender connects again. TCP would
     * wait longer and longer between retransmissions.
     */
    private static final long SILENCE_MILLIS_MAX = 3000;

    /** How long a {@linkplain SpareConnections spare connection} may be silent before it counts as dead. */
    private static final long SPARE_MILLIS = 300;

    private static final long RETRY_MILLIS_MAX = 100;

    private static final long UNCHANGED = -1;

    private final LogTransport transport;
    private final long firstIndex;
    private final int entriesMax;
    private final long entriesBytesMax;

    /**
     * The last call id. Each id is the time before the message was created, so a response tells how old the message is.
     */
    private final AtomicLong lastCallId = new AtomicLong();

    private final ReentrantLock sending = new ReentrantLock();

    /** Whether there may be something to send since a thread with the lock has last checked. */
    private volatile boolean unsent;

    /**
     * Whether to send a heartbeat now, even if there are entries. The response to entries can wait for the follower's
     * disk.
     */
    private volatile boolean heartbeatRequested;

    private volatile Thread thread;

    /**
     * Whether the follower has responded since the last failed attempt to connect. Used only by the appender's own
     * thread.
     */
    private boolean reachable = true;

    /** Null while there is no connection, or a snapshot is sent. */
    private volatile Connection connection;

    public NettyLogAppender(
            RaftServer.Division server, LeaderState leader, FollowerInfo follower, LogTransport transport) {
        super(server, leader, follower);
        this.transport = transport;
        this.firstIndex = follower.getNextIndex();
        final RaftProperties properties = server.getRaftServer().getProperties();
        this.entriesMax = RaftServerConfigKeys.Log.Appender.bufferElementLimit(properties);
        this.entriesBytesMax =
                RaftServerConfigKeys.Log.Appender.bufferByteLimit(properties).getSize();
    }

    @Override
    public long getCallId() {
        return lastCallId.get() + 1;
    }

    @Override
    public Comparator<Long> getCallIdComparator() {
        return Long::compare;
    }

    @Override
    public boolean hasPendingDataRequests() {
        final Connection current = connection;
        return current != null && !current.unanswered.isEmpty();
    }

    /**
     * After a snapshot, Ratis would send entries even if the leader no longer knows the one before them. This class
     * sends only entries that the follower can compare with its log, so the follower needs the latest snapshot.
     */
    @Override
    public boolean shouldInstallSnapshot(boolean hasSnapshot) {
        final long next = getFollower().getNextIndex();
        return super.shouldInstallSnapshot(hasSnapshot)
                || (next > RaftLog.LEAST_VALID_LOG_INDEX
                        && next == getRaftLog().getStartIndex()
                        && getPrevious(next) == null);
    }

    /** Also called by Ratis when there are new entries or the commit index has changed. */
    @Override
    public void notifyLogAppender() {
        send();
    }

    /** Sends a heartbeat now, unless a snapshot is sent. Waits only for the locks of the log. */
    void sendHeartbeat() {
        final Connection current = connection;
        if (current != null && mayBeShort(current)) {
            getFollower().updateLastRpcSendTime(true);
            final Channel channel = current.channels.heartbeats();
            channel.writeAndFlush(LogTransport.shortHeartbeat(nextCallId()), channel.voidPromise());
        } else {
            heartbeatRequested = true;
            send();
        }
    }

    /** Reads the end of the log with the locks of Ratis, as for a full heartbeat. So both wait while Ratis hangs. */
    private boolean mayBeShort(Connection current) {
        final RaftLog log = getRaftLog();
        return current.doubtful.isEmpty()
                && current.shortHeartbeats.maySend(transport.nanos(), log.getNextIndex(), log.getLastCommittedIndex());
    }

    private long nextCallId() {
        return lastCallId.accumulateAndGet(transport.nanos(), (last, now) -> Math.max(last + 1, now));
    }

    /**
     * Ends when this node is no longer the leader, or the follower has been removed. Ratis then interrupts the thread.
     */
    @Override
    public void run() throws InterruptedException {
        transport.started(this);
        try {
            keepConnected();
        } finally {
            transport.ended(this);
        }
    }

    private void keepConnected() throws InterruptedException {
        thread = Thread.currentThread();
        long pauseMillis = 1;
        int attempt = 0;
        while (isRunning()) {
            final Connection opened = new Connection();
            try {
                opened.connect(attempt);
                use(opened);
            } catch (IOException | ExecutionException | RuntimeException e) {
                if (reachable) {
                    LOG.info("could not send the log to {}: {}", getFollower().getPeer(), e.toString());
                }
            } finally {
                connection = null;
                opened.end();
            }
            if (!opened.doubtful.isEmpty()) {
                // A dead spare connection says nothing about the follower or its addresses.
                continue;
            }
            reachable = opened.answered;
            attempt = opened.answered ? 0 : attempt + 1;
            if (isRunning()) {
                pauseMillis = opened.answered && !opened.failed ? 1 : Math.min(2 * pauseMillis, RETRY_MILLIS_MAX);
                // Attempts to reach a member that has failed take CPU time from the election of a primary.
                TimeUnit.MILLISECONDS.sleep(opened.connectedNanos == 0 ? RETRY_MILLIS_MAX : pauseMillis);
            }
        }
    }

    /** Sends until the connection fails. */
    private void use(Connection opened) throws InterruptedException {
        while (isRunning() && opened.isAlive()) {
            final SnapshotInfo snapshot = shouldInstallSnapshot();
            if (snapshot != null) {
                connection = null;
                SnapshotSender.send(this, snapshot, transport.clientTls());
                opened.restart();
            } else {
                connection = opened;
                send();
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(opened.waitMillis()));
            }
        }
    }

    /** Sends everything that may be sent now. If another thread is sending, that thread does it. */
    private void send() {
        unsent = true;
        while (unsent && sending.tryLock()) {
            try {
                unsent = false;
                sendAll(connection);
            } finally {
                sending.unlock();
            }
        }
    }

    private void sendAll(Connection current) {
        try {
            while (current != null && sendNext(current)) {}
        } catch (IOException | RuntimeException e) {
            LOG.info("could not send the log to {}", getFollower().getPeer(), e);
            current.failed = true;
            current.channels.close();
        }
    }

    private boolean sendNext(Connection current) throws IOException {
        final FollowerInfo follower = getFollower();
        final long index = current.nextIndex.getAndSet(UNCHANGED);
        if (index != UNCHANGED) {
            follower.setNextIndex(index);
        }
        final boolean heartbeat = heartbeatRequested || !current.unused.isEmpty();
        final long missing = getRaftLog().getNextIndex() - follower.getNextIndex();
        final boolean entries = !heartbeat && missing > 0 && current.acceptsEntries();
        if (!heartbeat && !entries && getHeartbeatWaitTimeMs() > 0) {
            return false;
        }
        if (entries && missing > RECENT_ENTRIES && Thread.currentThread() != thread) {
            wakeUpThread();
            return false;
        }
        // Any message replaces the requested heartbeat, because it contains the commit index.
        resetHeartbeatTrigger();
        if (heartbeat) {
            heartbeatRequested = false;
        }
        final long callId = nextCallId();
        final AppendEntriesRequestProto request = newRequest(current, callId, entries && getHeartbeatWaitTimeMs() > 0);
        if (request == null) {
            // The log does not contain the next entry any more.
            wakeUpThread();
            return false;
        }
        final int count = request.getEntriesCount();
        if (count > 0) {
            follower.updateNextIndex(request.getEntries(count - 1).getIndex() + 1);
            current.unanswered.put(
                    callId, new Unanswered(request.getEntries(0).getIndex(), request.getSerializedSize()));
        }
        follower.updateLastRpcSendTime(count == 0);
        final Channel unused = current.unused.poll();
        final Channel channel =
                unused != null ? unused : count == 0 ? current.channels.heartbeats() : current.channels.entries();
        // Also from the event loop, because a direct write would overtake the earlier messages of other threads.
        channel.eventLoop().execute(() -> channel.writeAndFlush(request, channel.voidPromise()));
        return true;
    }

    /**
     * Creates the next message; null if the log does not contain the next entry any more.
     *
     * <p>Works around Ratis 3.3.1: {@code LogAppenderBase.newAppendEntriesRequest} collects entries in a buffer. If it
     * fails to read one, the buffer is never empty again, and each later call fails. When Ratis clears the buffer after
     * an error, that method can replace this one; {@code LogAppenderErrorsTest} covers it.
     */
    private AppendEntriesRequestProto newRequest(Connection current, long callId, boolean withEntries)
            throws IOException {
        final FollowerInfo follower = getFollower();
        final long next = follower.getNextIndex();
        final TermIndex previous = getPrevious(next);
        if (!withEntries) {
            // The follower may receive a heartbeat before the entries that were sent earlier.
            return getLeaderState()
                    .newAppendEntriesRequestProto(
                            follower, List.of(), current.unanswered.isEmpty() ? previous : null, callId);
        }
        final boolean isVerifiable = previous != null || next == RaftLog.LEAST_VALID_LOG_INDEX;
        final List<LogEntryProto> entries = isVerifiable ? read(next) : List.of();
        return entries.isEmpty()
                ? null
                : getLeaderState().newAppendEntriesRequestProto(follower, entries, previous, callId);
    }

    /** Reads as many entries as fit into a message. */
    private List<LogEntryProto> read(long first) throws IOException {
        final List<LogEntryProto> entries = new ArrayList<>();
        final long end = Math.min(getRaftLog().getNextIndex(), first + entriesMax);
        long bytes = 0;
        for (long index = first; index < end; index++) {
            final LogEntryProto entry = getRaftLog().get(index);
            bytes += entry == null ? 0 : entry.getSerializedSize();
            if (entry == null || (!entries.isEmpty() && bytes > entriesBytesMax)) {
                break;
            }
            entries.add(entry);
        }
        return entries;
    }

    private void wakeUpThread() {
        if (Thread.currentThread() != thread) {
            LockSupport.unpark(thread);
        }
    }

    /** A message with entries that the follower has not answered. */
    private record Unanswered(long firstIndex, int bytes) {}

    /** This appender's use of a connection to the follower. It handles the responses. */
    private final class Connection implements LogConnection.Listener {
        /** By call id. */
        private final Map<Long, Unanswered> unanswered = new ConcurrentHashMap<>();

        /** Where to continue. The thread that sends the next message applies it. */
        private final AtomicLong nextIndex = new AtomicLong();

        /**
         * Each gets a heartbeat first, because the follower closes connections on which it receives nothing. Guarded by
         * the lock.
         */
        private final Queue<Channel> unused = new ArrayDeque<>();

        /** Those of a spare connection that have not yet shown that they still work. */
        private final Set<Channel> doubtful = ConcurrentHashMap.newKeySet();

        private InetSocketAddress address;
        private volatile LogConnection channels;
        private volatile long connectedNanos;
        private volatile boolean answered;
        private volatile long respondedAt = System.nanoTime();
        private volatile ShortHeartbeats shortHeartbeats = ShortHeartbeats.NONE;

        /** Whether an error on this node has closed the connection. */
        private volatile boolean failed;

        Connection() {
            restart();
        }

        /**
         * Continues after the last entry that the follower has confirmed. When Ratis installs a snapshot, it forgets
         * the entries that wait for the disk, and never responds to them.
         */
        void restart() {
            unanswered.clear();
            final long confirmed = getFollower().getMatchIndex();
            nextIndex.set(confirmed < 0 ? firstIndex : confirmed + 1);
            respondedAt = System.nanoTime();
        }

        /** @param attempt selects one of the addresses, if the host name has several */
        void connect(int attempt) throws IOException, ExecutionException, InterruptedException {
            address = HostPort.parse(RaftCalls.addressOf(NettyLogAppender.this));
            final Optional<LogConnection> spare = transport.spares().take(getFollowerId(), address);
            channels = spare.isPresent()
                    ? spare.get()
                    : new LogConnection(transport, LogTransport.resolve(address, attempt));
            // The time for the host name does not count.
            respondedAt = System.nanoTime();
            channels.awaitConnected();
            connectedNanos = transport.nanos();
            unused.addAll(List.of(channels.heartbeats(), channels.entries()));
            if (spare.isPresent()) {
                doubtful.addAll(unused);
            }
            channels.listen(this);
        }

        /** Keeps a connection that has worked until the end of the leadership, for the next one. */
        void end() {
            final boolean works = answered && isAlive() && unanswered.isEmpty() && silenceMillis() < SPARE_MILLIS;
            if (works && !getServer().getInfo().isLeader()) {
                transport.spares().put(getFollowerId(), address, channels);
            } else if (channels != null) {
                channels.close();
            }
        }

        private long silenceMillis() {
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - respondedAt);
        }

        /** How much longer a spare connection may take to show that it works. */
        private long patienceMillis() {
            return doubtful.isEmpty()
                    ? Long.MAX_VALUE
                    : SPARE_MILLIS - TimeUnit.NANOSECONDS.toMillis(transport.nanos() - connectedNanos);
        }

        boolean isAlive() {
            return channels.isActive()
                    && patienceMillis() > 0
                    && silenceMillis()
                            < Math.max(
                                    SILENCE_MILLIS_MAX,
                                    2L * getServer().properties().minRpcTimeoutMs());
        }

        /** When {@link #isAlive} must be checked again, or a heartbeat is due. */
        long waitMillis() {
            return Math.min(getHeartbeatWaitTimeMs(), patienceMillis());
        }

        /**
         * Whether the follower can take more entries. Until it responds, it gets only one message, which may not match
         * its log.
         */
        boolean acceptsEntries() {
            return unanswered.isEmpty()
                    || (answered
                            && unanswered.size() < UNANSWERED_MAX
                            && unanswered.values().stream()
                                            .mapToLong(Unanswered::bytes)
                                            .sum()
                                    < UNANSWERED_BYTES_MAX
                            && channels.entries().isWritable());
        }

        @Override
        public void received(Channel channel, AppendEntriesReplyProto response) {
            final long callId = response.getServerReply().getCallId();
            if (callId < connectedNanos) {
                // The appender of an earlier term has sent the message.
                return;
            }
            respondedAt = System.nanoTime();
            getFollower().updateLastRpcResponseTime();
            if (!LogTransport.isShort(response)) {
                doubtful.remove(channel);
                answered = true;
                passToRatis(response, unanswered.remove(callId));
                notifyLogAppender();
            }
            transport.responded(getFollowerId(), response.getTerm(), connectedNanos, callId);
        }

        /** @param request null for a heartbeat, and for entries that are already sent again */
        private void passToRatis(AppendEntriesReplyProto response, Unanswered request) {
            final FollowerInfo follower = getFollower();
            shortHeartbeats = ShortHeartbeats.NONE;
            switch (response.getResult()) {
                case SUCCESS -> {
                    getLeaderState().onFollowerCommitIndex(follower, response.getFollowerCommit());
                    if (follower.updateMatchIndex(response.getMatchIndex())) {
                        getLeaderState().onFollowerSuccessAppendEntries(follower);
                    }
                    // Ratis follows the progress of a new member by its responses.
                    if (response.getIsHearbeat() && !getLeaderState().isFollowerBootstrapping(follower)) {
                        shortHeartbeats = new ShortHeartbeats(
                                response.getServerReply().getCallId(),
                                response.getNextIndex(),
                                response.getFollowerCommit());
                    }
                }
                case NOT_LEADER -> onFollowerTerm(response.getTerm());
                case INCONSISTENCY -> {
                    // After the first of several messages that do not match, the others are already sent again.
                    if (request != null || response.getIsHearbeat()) {
                        unanswered.clear();
                        nextIndex.set(getNextIndexForInconsistency(
                                request == null ? RaftLog.INVALID_LOG_INDEX : request.firstIndex(),
                                response.getNextIndex()));
                    }
                }
                default -> throw new IllegalArgumentException("unknown result " + response.getResult());
            }
            getLeaderState().onAppendEntriesReply(NettyLogAppender.this, response);
        }

        @Override
        public void writabilityChanged() {
            notifyLogAppender();
        }

        @Override
        public void closed() {
            LockSupport.unpark(thread);
        }
    }
}
