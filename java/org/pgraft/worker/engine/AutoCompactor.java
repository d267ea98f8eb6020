package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.pgraft.node.protocol.Request;
import org.pgraft.store.Store;
import org.pgraft.store.StoreStats;

/**
 * On the leader, keeps the revision history bounded and sets the store quota. If there are more than
 * {@code pgraft.compaction_threshold} revisions, or revisions older than {@code pgraft.compaction_age}, it proposes to
 * compact the oldest ones. It does so in small portions, so that other log entries are not delayed. The leader's
 * {@code pgraft.max_store_size} is the quota of all members.
 *
 * <p>{@link #consider} runs on the apply thread after each entry and only compares numbers. {@link #compactByAge} runs
 * once a second on another thread. At most one proposal is in flight.
 */
final class AutoCompactor {
    private static final long PORTION_MAX = 5000;

    private final BooleanSupplier isLeader;
    private final Function<Request, CompletableFuture<ByteBuffer>> log;
    private final long quotaBytes;
    private final AtomicBoolean proposed = new AtomicBoolean();
    private final RevisionHistory age = new RevisionHistory();
    private volatile long threshold;
    private volatile long ageMillis;
    private long oldestNeeded;

    AutoCompactor(
            BooleanSupplier isLeader,
            Function<Request, CompletableFuture<ByteBuffer>> log,
            long threshold,
            long ageMillis,
            long quotaBytes) {
        this.isLeader = isLeader;
        this.log = log;
        this.threshold = threshold;
        this.ageMillis = ageMillis;
        this.quotaBytes = quotaBytes;
    }

    /** Changes how many revisions are kept, and for how long (0: no limit by age). */
    void setHistory(long revisions, long millis) {
        threshold = revisions;
        ageMillis = millis;
    }

    /** Proposes to compact revisions that are too old, one portion at a time. Called by one thread. */
    void compactByAge(Store store, long now) {
        final long millis = ageMillis;
        if (millis == 0 || !isLeader.getAsBoolean()) {
            age.clear();
            oldestNeeded = 0;
            return;
        }
        final StoreStats stats = store.stats();
        age.oldestNeeded(now, stats.revision(), millis).ifPresent(revision -> oldestNeeded = revision);
        if (oldestNeeded > stats.compactedRevision()) {
            propose(new Request.Compact(Math.min(oldestNeeded, stats.compactedRevision() + PORTION_MAX)));
        }
    }

    void consider(Store store) {
        final StoreStats stats = store.stats();
        final long compacted = stats.compactedRevision();
        final long kept = threshold;
        final long portion = Math.min(PORTION_MAX, kept);
        if (stats.quota() != quotaBytes) {
            propose(new Request.SetQuota(quotaBytes));
        } else if (stats.revision() - compacted > kept + portion) {
            propose(new Request.Compact(compacted + portion));
        }
    }

    private void propose(Request request) {
        if (isLeader.getAsBoolean() && proposed.compareAndSet(false, true)) {
            log.apply(request).whenComplete((done, failure) -> proposed.set(false));
        }
    }
}
