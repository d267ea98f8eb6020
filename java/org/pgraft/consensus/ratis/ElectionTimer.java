package org.pgraft.consensus.ratis;

import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.FollowerInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts an election when a follower has received no message from its leader for one election timeout.
 *
 * <p>Works around Ratis 3.3.1: {@code FollowerState.runImpl} checks the time of the last message only once per election
 * timeout. So an election starts one to two timeouts after the last message. Observed as failovers that took a second
 * longer than others. Remove this class when Ratis sleeps only for the rest of the timeout; {@code ElectionTimerTest}
 * covers it.
 *
 * <p>If two members request votes at almost the same time, neither may be elected, and the next attempt takes another
 * timeout. So the followers of a leader have different timeouts, in a fixed order ({@link #position}).
 *
 * <p>Ratis' own timer continues to run. If this node has no leader, for example after a start, a vote or a failed
 * election, only that timer starts elections. It has started at the same moment, so it is exact. Both hold the lock of
 * the group while they check and change the role, so only one of them starts an election.
 *
 * <p>Threads: one thread of the executor, which wakes up about once per election timeout, and when the process of the
 * leader has ended. Ratis can hold the lock of the group for seconds, for example while a leader steps down. So the
 * thread acquires it only when an election is due.
 */
final class ElectionTimer {
    private static final Logger LOG = LoggerFactory.getLogger(ElectionTimer.class);

    /** How long the other followers may take to notice that the process of the leader has ended. */
    private static final long AGREEMENT_MILLIS = 50;

    private final Supplier<Optional<RaftServer.Division>> group;
    private final ScheduledExecutorService executor;
    private final long timeoutMillisMin;
    private final long spreadMillis;
    private final long delayNanosMax;

    private long checkNanos;
    private Future<?> next;

    /** @param group this node's Raft group; empty if there is none */
    ElectionTimer(
            Supplier<Optional<RaftServer.Division>> group,
            RaftProperties properties,
            ScheduledExecutorService executor) {
        this.group = group;
        this.executor = executor;
        this.timeoutMillisMin = RaftServerConfigKeys.Rpc.timeoutMin(properties).toLong(TimeUnit.MILLISECONDS);
        this.spreadMillis =
                RaftServerConfigKeys.Rpc.timeoutMax(properties).toLong(TimeUnit.MILLISECONDS) - timeoutMillisMin;
        this.delayNanosMax =
                RaftServerConfigKeys.sleepDeviationThreshold(properties).toLong(TimeUnit.NANOSECONDS);
    }

    void start() {
        schedule(timeoutMillisMin);
    }

    /**
     * How long the leader must have been silent for the first election to start after {@link #AGREEMENT_MILLIS}. The
     * other followers vote as soon as it was silent for the minimum.
     */
    long silenceMillis() {
        return Math.max(timeoutMillisMin, timeoutMillisMin + spreadMillis / 4 - AGREEMENT_MILLIS);
    }

    /** Checks again when the leader may seem silent earlier than expected, see {@link LeaderProcess}. */
    void leaderEnded() {
        executor.execute(() -> {
            next.cancel(false);
            schedule(group.get().map(this::remainingMillis).orElse(timeoutMillisMin));
        });
    }

    private void schedule(long delayMillis) {
        checkNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(delayMillis);
        next = executor.schedule(this::check, delayMillis, TimeUnit.MILLISECONDS);
    }

    private void check() {
        // After a pause of this process, messages of the leader may not have been processed yet.
        final boolean paused = System.nanoTime() - checkNanos > delayNanosMax;
        schedule(
                paused ? timeoutMillisMin : group.get().map(this::electIfSilent).orElse(timeoutMillisMin));
    }

    /** Returns the time until the next check. */
    private long electIfSilent(RaftServer.Division member) {
        final long remainingMillis = remainingMillis(member);
        if (remainingMillis > 0) {
            return remainingMillis;
        }
        synchronized (member) {
            // Meanwhile, Ratis may have received a message or changed the role.
            if (remainingMillis(member) <= 0) {
                elect(member);
            }
        }
        return timeoutMillisMin;
    }

    private static void elect(RaftServer.Division member) {
        LOG.info("no message from the leader for an election timeout");
        try {
            RatisInternals.startElection(member);
        } catch (IllegalStateException e) {
            LOG.warn("could not start an election", e);
        }
    }

    /** How long this node still waits for its leader. If it has none, or is writing entries, another timeout begins. */
    private long remainingMillis(RaftServer.Division member) {
        final DivisionInfo info = member.getInfo();
        if (!info.isFollower() || !info.getLifeCycleState().isRunning()) {
            return timeoutMillisMin;
        }
        final FollowerInfoProto follower = info.getRoleInfoProto().getFollowerInfo();
        final ServerRpcProto leader = follower.getLeaderInfo();
        if (!leader.hasId() || follower.getOutstandingOp() > 0) {
            return timeoutMillisMin;
        }
        final int position = position(
                RatisPeers.nodes(member.getRaftConf().getAllPeers()),
                RatisPeers.node(RaftPeerId.valueOf(leader.getId().getId())),
                RatisPeers.node(member.getId()));
        if (position < 0) {
            // The leader has removed this node.
            return timeoutMillisMin;
        }
        // A voter rejects candidates until its leader was silent for the minimum, so even the first timeout is a little
        // longer.
        return timeoutMillisMin + spreadMillis / 4 + position * spreadMillis - leader.getLastRpcElapsedTimeMs();
    }

    /**
     * The number of followers whose timeouts end before that of a node, or -1 if the node is not a voter. The order is
     * by node id, beginning after that of the leader.
     */
    static int position(Collection<Integer> voters, int leader, int node) {
        if (!voters.contains(node)) {
            return -1;
        }
        int earlier = 0;
        for (int voter : voters) {
            // Smaller ids than that of the leader have negative distances, which come last without their sign.
            if (voter != leader && Integer.compareUnsigned(voter - leader, node - leader) < 0) {
                earlier++;
            }
        }
        return earlier;
    }
}
