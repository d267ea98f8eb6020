package org.pgraft.consensus.ratis;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.raftlog.RaftLog;
import org.pgraft.node.runtime.EngineTasks;

/**
 * Sends the commit index to followers soon after it advances, so that a session whose write went through a follower
 * gets its response early. A follower with waiting sessions is notified immediately. The others are notified after one
 * to two times {@link #DELAY_NANOS}, even if they receive other entries meanwhile. So they apply many entries at once,
 * and do not apply one while the next one waits for their response. It also checks new members while they catch up.
 *
 * <p>Works around Ratis 3.3.1: a follower learns the commit index only with the next entry or heartbeat, and under load
 * the leader never checks whether a new member still responds. Observed as single writes that waited half an election
 * timeout, and in {@code AddNodeTest}, as an addition that never ended. Remove this class when Ratis sends the commit
 * index itself without appending an entry, and checks new members under load.
 *
 * <p>Thread-safe, never blocks. {@link #committed} runs on the leader's apply thread, {@link #replied} on the event
 * loop of the log's transport, and {@link #awaited} on the threads of the peer port.
 */
public final class CommitNotifier {
    private static final long DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final Map<RaftPeerId, Follower> followers = new ConcurrentHashMap<>();
    private final AtomicBoolean scheduled = new AtomicBoolean();
    private final EngineTasks tasks;

    /** The last entry that was committed before the last delay. */
    private volatile long delayed = RaftLog.INVALID_LOG_INDEX;

    private static final class Follower {
        private final LogAppender appender;
        /** Sessions on the follower wait for entries up to this index. */
        private volatile long awaited = RaftLog.INVALID_LOG_INDEX;

        Follower(LogAppender appender) {
            this.appender = appender;
        }

        /**
         * Sends a heartbeat if the follower has an entry up to {@code upTo} but does not know that it is committed.
         * While entries are in flight, a heartbeat has no previous entry and cannot advance the commit index (see
         * {@link CommitNotifyingLeaderState}). The reply to those entries then calls this method again.
         */
        void notifyFollower(long upTo) {
            if (appender instanceof LogAppenderBase ratis && ratis.hasPendingDataRequests()) {
                return;
            }
            if (isBehind(upTo)) {
                appender.triggerHeartbeat();
            }
        }

        private boolean isBehind(long upTo) {
            final FollowerInfo follower = appender.getFollower();
            final long committed = Math.min(appender.getRaftLog().getLastCommittedIndex(), follower.getMatchIndex());
            return follower.getCommitIndex() < Math.min(committed, upTo);
        }

        private boolean isCatchingUp() {
            return appender.isRunning() && appender.getLeaderState().isFollowerBootstrapping(appender.getFollower());
        }

        /** Makes Ratis check the progress of a new member. This does not change the time of its last response. */
        void checkCatchUp() {
            if (isCatchingUp()) {
                appender.getLeaderState().onFollowerSuccessAppendEntries(appender.getFollower());
            }
        }

        /**
         * Whether {@link #notifyFollowers} has something to do. In an idle cluster, it has not. The appender of a
         * removed member has ended, often before it could send the last commit index.
         */
        boolean needsNotification() {
            return (appender.isRunning() && isBehind(Long.MAX_VALUE)) || isCatchingUp();
        }
    }

    /** @param scheduler runs the delayed notifications, preferably on the thread that calls {@link #replied} */
    public CommitNotifier(ScheduledExecutorService scheduler) {
        this.tasks = new EngineTasks(scheduler);
    }

    /** Called when Ratis creates a log appender, which replaces the previous one of that follower. */
    void appending(LogAppender appender) {
        followers.put(appender.getFollowerId(), new Follower(appender));
    }

    /** Called when this node is no longer the leader. */
    public void forget() {
        followers.clear();
    }

    /** Called when the entries up to {@code index} are committed. */
    public void committed(long index) {
        if (!followers.isEmpty() && scheduled.compareAndSet(false, true)) {
            tasks.schedule(() -> notifyFollowers(index), DELAY_NANOS);
        }
    }

    /** The highest commit index that a message with entries carries to a follower. */
    long dueIndex(RaftPeerId id) {
        final Follower follower = followers.get(id);
        return follower == null ? delayed : Math.max(delayed, follower.awaited);
    }

    /** @param upTo the last entry that was committed before the delay */
    private void notifyFollowers(long upTo) {
        // Reset first, so that later commits schedule another notification.
        scheduled.set(false);
        delayed = upTo;
        for (Follower follower : followers.values()) {
            follower.notifyFollower(upTo);
            follower.checkCatchUp();
            final long committed = follower.appender.getRaftLog().getLastCommittedIndex();
            if (committed > upTo) {
                committed(committed);
            }
        }
    }

    /** Called when a session on another node waits for the entries that are committed now. */
    public void awaited(int node) {
        final Follower follower = followers.get(RatisPeers.id(node));
        if (follower != null) {
            follower.awaited = follower.appender.getRaftLog().getLastCommittedIndex();
            follower.notifyFollower(follower.awaited);
        }
    }

    /** Called when a follower has responded. It may have received an entry that was already committed. */
    void replied(LogAppender appender) {
        final Follower follower = followers.get(appender.getFollowerId());
        if (follower != null) {
            follower.notifyFollower(follower.awaited);
            if (!scheduled.get() && anyNeedsNotification()) {
                committed(appender.getRaftLog().getLastCommittedIndex());
            }
        }
    }

    private boolean anyNeedsNotification() {
        for (Follower follower : followers.values()) {
            if (follower.needsNotification()) {
                return true;
            }
        }
        return false;
    }
}
