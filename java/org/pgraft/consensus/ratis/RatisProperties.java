package org.pgraft.consensus.ratis;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;
import org.pgraft.consensus.ratis.transport.NettyLogAppender;
import org.pgraft.node.protocol.Limits;

/**
 * All properties of Ratis that pgraft sets. The defaults of Ratis are meant for large dedicated servers. pgraft runs
 * inside a database server and has a small log with small entries.
 *
 * <p>Stateless.
 */
public final class RatisProperties {
    /**
     * How long a new member may be silent while it catches up, for example while it opens the store of a snapshot.
     * After that, its addition fails.
     */
    static final int CATCH_UP_SILENCE_MILLIS = 10_000;

    /**
     * A new member has caught up when it lacks fewer entries than this. In a busy cluster, so many entries are always
     * in flight.
     */
    public static final int CATCH_UP_GAP = 100;

    private static final int SNAPSHOT_CHUNK_BYTES = 1 << 20;
    private static final int PREALLOCATED_BYTES = 64 << 10;
    private static final int QUEUE_BYTES = 8 << 20;

    /** Ratis keeps the entries of the open segment in the heap. A large entry can exceed this size. */
    private static final int SEGMENT_BYTES = 1 << 20;

    /** Difference between the longest and the shortest election timeout, as a fraction of the shortest. */
    private static final double ELECTION_TIMEOUT_SPREAD = 0.3;

    /**
     * Minimum of this difference, but never more than the shortest timeout. If two members request votes at almost the
     * same time, neither may be elected. How long a vote takes does not depend on the election timeout.
     */
    private static final long SPREAD_MILLIS_MIN = 300;

    static {
        if (Limits.BATCH_BYTES_MAX + (64 << 10) > Limits.ENTRY_BYTES_MAX) {
            throw new ExceptionInInitializerError("a batch does not fit into a log entry");
        }
    }

    private RatisProperties() {}

    /**
     * Returns the properties of a server.
     *
     * @param storage directory of log and votes
     * @param electionTimeoutMillis minimum time without a leader before an election starts
     * @param keptEntries number of entries before a snapshot that stay in the log, for followers that lag a little
     */
    public static RaftProperties of(Path storage, long electionTimeoutMillis, long keptEntries) {
        final RaftProperties properties = new RaftProperties();
        RaftConfigKeys.Rpc.setType(properties, new PgraftRpcType());
        RaftServerConfigKeys.setStorageDir(properties, List.of(storage.toFile()));
        RaftServerConfigKeys.setStorageFreeSpaceMin(properties, SizeInBytes.valueOf(0));
        elections(properties, electionTimeoutMillis);
        log(properties, keptEntries);
        threads(properties);
        return properties;
    }

    private static void elections(RaftProperties properties, long timeoutMillis) {
        final TimeDuration min = TimeDuration.valueOf(timeoutMillis, TimeUnit.MILLISECONDS);
        final long spread =
                Math.max((long) (timeoutMillis * ELECTION_TIMEOUT_SPREAD), Math.min(timeoutMillis, SPREAD_MILLIS_MIN));
        final TimeDuration max = TimeDuration.valueOf(timeoutMillis + spread, TimeUnit.MILLISECONDS);
        RaftServerConfigKeys.Rpc.setTimeoutMin(properties, min);
        RaftServerConfigKeys.Rpc.setTimeoutMax(properties, max);
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, min);
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, max);
        // By default, Ratis gives up a request after 3 s, which is too early for a slow disk.
        RaftServerConfigKeys.Rpc.setRequestTimeout(
                properties, TimeDuration.valueOf(GrowingElectionTimeout.MILLIS_MAX, TimeUnit.MILLISECONDS));
        RaftServerConfigKeys.LeaderElection.setPreVote(properties, true);
        // A leader that has lost the majority requests votes after its second election timeout, so that members with a
        // better connection can be elected first.
        RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, min.multiply(2));
        RaftServerConfigKeys.setStagingCatchupGap(properties, CATCH_UP_GAP);
        RaftServerConfigKeys.setStagingTimeout(
                properties, TimeDuration.valueOf(CATCH_UP_SILENCE_MILLIS, TimeUnit.MILLISECONDS));
        // pgraft uses its own lease for reads. The lease and the read index of Ratis are not linearizable.
        RaftServerConfigKeys.Read.setLeaderLeaseEnabled(properties, false);
        // The store detects repeated batches, so this cache may be short.
        RaftServerConfigKeys.RetryCache.setExpiryTime(properties, TimeDuration.valueOf(5, TimeUnit.SECONDS));
    }

    private static void log(RaftProperties properties, long keptEntries) {
        RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf(SEGMENT_BYTES));
        RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.valueOf(PREALLOCATED_BYTES));
        RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 2);
        RaftServerConfigKeys.Log.setSegmentCacheSizeMax(properties, SizeInBytes.valueOf(SEGMENT_BYTES));
        RaftServerConfigKeys.Log.setWriteBufferSize(properties, SizeInBytes.valueOf(Limits.ENTRY_BYTES_MAX + 8));
        RaftServerConfigKeys.Log.setQueueByteLimit(properties, SizeInBytes.valueOf(QUEUE_BYTES));
        RaftServerConfigKeys.Log.Appender.setBufferByteLimit(properties, SizeInBytes.valueOf(Limits.ENTRY_BYTES_MAX));
        RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(
                properties, SizeInBytes.valueOf(SNAPSHOT_CHUNK_BYTES));
        RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(properties, true);
        // The follower can queue the entries of all messages in flight for its disk, so it still handles heartbeats.
        RaftServerConfigKeys.Log.Appender.setBufferElementLimit(
                properties, RaftServerConfigKeys.Log.queueElementLimit(properties) / NettyLogAppender.UNANSWERED_MAX);
        // By default, Ratis waits one millisecond between two messages to a follower.
        RaftServerConfigKeys.Log.Appender.setWaitTimeMin(properties, TimeDuration.ZERO);
        RaftServerConfigKeys.Write.setByteLimit(properties, SizeInBytes.valueOf(QUEUE_BYTES));
        // If enabled, Ratis chains the appends of a follower: after one failure, all later ones fail.
        RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
        // If enabled, each advance of the commit index appends an entry, which costs an fsync.
        RaftServerConfigKeys.Log.setLogMetadataEnabled(properties, false);
        // The log is purged even if a member is down. That member catches up from a snapshot.
        RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(properties, true);
        RaftServerConfigKeys.Log.setPurgePreservationLogNum(properties, keptEntries);
        RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
        // SnapshotSchedule decides when to take a snapshot, and then notifies Ratis.
        RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(properties, false);
        RaftServerConfigKeys.Snapshot.setCreationGap(properties, 1);
        RaftServerConfigKeys.Snapshot.setRetentionFileNum(properties, 2);
    }

    private static void threads(RaftProperties properties) {
        RaftServerConfigKeys.ThreadPool.setClientSize(properties, 2);
        RaftServerConfigKeys.ThreadPool.setServerSize(properties, 4);
        RaftServerConfigKeys.ThreadPool.setProxySize(properties, 2);
    }
}
