package org.pgraft.consensus.lease;

import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.pgraft.consensus.group.Follower;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.shared.os.BusyDisk;

/**
 * Watches how long the entries of the leader wait for its disk. No entry is committed before the leader has it on disk.
 *
 * <p>If the disk is slow, and a majority of the members is at least twice as fast, one of them becomes the leader.
 * Otherwise the leader keeps its lease, because another leader would not be faster. Without a lease, no write and no
 * election of a primary could finish. A leader whose disk hangs still responds from memory, but loses its lease.
 *
 * <p>A change of the leader interrupts the lease of the primary for several fsyncs of its node, and its reads with it.
 * So that node hands over only shortly before it would lose its lease. A {@link BusyDisk} gets much more time for that.
 *
 * <p>Not thread-safe, except for the setters. Guarded by the lock of the leader lease.
 */
public final class LogStall {
    private volatile long slowNanos;
    private volatile long hangNanos;
    private volatile IntConsumer handOver = node -> {};
    private volatile BooleanSupplier servesClients = () -> false;
    private volatile BooleanSupplier isDiskBusy = () -> false;

    private long flushedSeen = Long.MIN_VALUE;
    private long sinceNanos;
    private long calledNanos;

    /** How much of the wait counts as a hang. */
    private long hungNanos;

    /** The length of the wait at which the next transfer is attempted. */
    private long nextTransferNanos;

    /** The followers that had the waiting entry after half of the timeout; null before that. */
    private List<Follower> faster;

    /** See {@link #setLimits}. */
    public LogStall(long fsyncTimeoutMillis, long hangTimeoutMillis) {
        setLimits(fsyncTimeoutMillis, hangTimeoutMillis);
    }

    /** Sets the timeouts. The lease ends after half of the hang timeout, before the engine restarts. */
    public void setLimits(long fsyncTimeoutMillis, long hangTimeoutMillis) {
        slowNanos = TimeUnit.MILLISECONDS.toNanos(fsyncTimeoutMillis);
        hangNanos = Math.max(slowNanos, TimeUnit.MILLISECONDS.toNanos(hangTimeoutMillis) / 2);
    }

    /** Sets the callback that transfers the leadership to a member. It must not block. */
    public void onSlowDisk(IntConsumer receiver) {
        handOver = receiver;
    }

    /** Sets how to find out whether the server of this node is a working primary, and whether the disk is busy. */
    public void observe(BooleanSupplier primary, BooleanSupplier busy) {
        servesClients = primary;
        isDiskBusy = busy;
    }

    /** Returns whether the disk hangs. Call this regularly. */
    boolean stalled(RaftGroup raft, LogReader log, long nowNanos) {
        final long flushed = log.flushedIndex();
        if (flushed >= log.lastIndex() || flushed != flushedSeen) {
            flushedSeen = flushed;
            sinceNanos = nowNanos;
            calledNanos = nowNanos;
            hungNanos = 0;
            nextTransferNanos = slowNanos;
            faster = null;
            return false;
        }
        final long waited = nowNanos - sinceNanos;
        hungNanos = BusyDisk.count(hungNanos, nowNanos - calledNanos, isDiskBusy);
        calledNanos = nowNanos;
        if (faster == null && waited > slowNanos / 2) {
            faster = votersAhead(raft, flushed);
        }
        final long almostHung = hangNanos - slowNanos;
        if (waited > nextTransferNanos && faster != null && (hungNanos > almostHung || !servesClients.getAsBoolean())) {
            // After a long wait, each member that has the entry by now is faster.
            final List<Follower> candidates =
                    waited > Math.max(almostHung, 2 * slowNanos) ? votersAhead(raft, flushed) : faster;
            candidates.stream()
                    .max(Comparator.comparingLong(Follower::matchIndex))
                    .ifPresent(next -> handOver.accept(next.member().node()));
            nextTransferNanos = waited + hangNanos;
        }
        return hungNanos > hangNanos;
    }

    /** The voters that have more entries on disk than this node; none if they are not a majority. */
    private static List<Follower> votersAhead(RaftGroup raft, long flushed) {
        final List<Set<Integer>> configurations = raft.configurations();
        if (configurations.size() != 1) {
            return List.of();
        }
        final Set<Integer> voters = configurations.get(0);
        final List<Follower> ahead = raft.followers().stream()
                .filter(follower -> voters.contains(follower.member().node()) && follower.matchIndex() > flushed)
                .toList();
        return ahead.size() > voters.size() / 2 ? ahead : List.of();
    }
}
