package org.pgraft.node.runtime;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;

/**
 * The highest log index applied to this node's store. Callers can wait until an index is applied.
 *
 * <p>Thread-safe. Ratis' apply thread advances the index. Waiters are completed outside the monitor.
 */
public final class AppliedIndex {
    private record Waiter(long index, CompletableFuture<Void> reached) {}

    private static final int PURGE_MIN = 64;

    private final PriorityQueue<Waiter> waiters = new PriorityQueue<>(Comparator.comparingLong(Waiter::index));

    /**
     * Number of waiters at which cancelled ones are removed, so that they do not accumulate while nothing is applied.
     */
    private int purgeAt = PURGE_MIN;

    private volatile long applied = -1;
    private volatile int waiting;

    /** The highest applied index, -1 if none. */
    public long get() {
        return applied;
    }

    /** Returns a future that completes when {@code index} is applied on this node. Cancel it to stop waiting. */
    public CompletableFuture<Void> reached(long index) {
        if (applied >= index) {
            return CompletableFuture.completedFuture(null);
        }
        final CompletableFuture<Void> reached = new CompletableFuture<>();
        synchronized (waiters) {
            if (waiters.size() >= purgeAt) {
                waiters.removeIf(waiter -> waiter.reached().isDone());
                purgeAt = Math.max(PURGE_MIN, 2 * waiters.size());
            }
            waiters.add(new Waiter(index, reached));
            waiting = waiters.size();
        }
        // advanceTo() does not look for waiters that were added after it read "waiting".
        if (applied >= index) {
            reached.complete(null);
        }
        return reached;
    }

    /** The number of waiters, including cancelled ones that are not removed yet. */
    public int waiting() {
        return waiting;
    }

    /** Records that all entries up to {@code index} are applied. */
    public void advanceTo(long index) {
        applied = index;
        if (waiting == 0) {
            return;
        }
        final List<Waiter> woken = new ArrayList<>();
        synchronized (waiters) {
            while (!waiters.isEmpty() && waiters.peek().index() <= index) {
                woken.add(waiters.poll());
            }
            waiting = waiters.size();
        }
        woken.forEach(waiter -> waiter.reached().complete(null));
    }
}
