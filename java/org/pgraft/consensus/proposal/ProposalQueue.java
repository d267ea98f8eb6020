package org.pgraft.consensus.proposal;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.pgraft.consensus.group.ProposalResult;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineTasks;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.RequestCounters;

/**
 * Combines the waiting writes of this node's sessions into batches, and has them appended by the leader, which may be
 * another node. So one log entry, and one fsync, contains the requests of many sessions.
 *
 * <p><b>At most once.</b> A batch has an identity (node, start, sequence). While its outcome is unknown, it is proposed
 * again with the same identity, if necessary to a new leader. The store detects the repetition and returns the first
 * result. A batch is never proposed with a new identity. If the outcome is still unknown at a request's deadline, the
 * response is <em>outcome unknown</em> if an attempt may have reached a log, and otherwise <em>not accepted</em>.
 *
 * <p>Threads: all state except the inbox belongs to the thread of {@link Batches}. {@link #submit} may be called on any
 * thread. Sessions receive their responses on the thread that delivers the result of a batch. If no other request is
 * waiting then, the queue's thread does not wake up. There are no locks, nothing blocks, and an idle queue uses no CPU
 * time.
 */
public final class ProposalQueue {
    private static final int REQUESTS_PER_BATCH_MAX = 1024;

    /** Interval at which expired requests are removed from the queue. */
    private static final long EXPIRY_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Proposes a batch to the node with the leader lease. Must not block; the future never fails. */
    @FunctionalInterface
    public interface Leader {
        CompletableFuture<ProposalResult> append(Batch batch, long timeoutNanos);
    }

    /**
     * A batch that is not proposed again.
     *
     * @param arrived number of requests that arrived while it was in flight
     * @param nanos when it completed
     */
    private record Completed(InFlightBatch batch, int arrived, long nanos) {}

    private final Batches batches;
    private final Leader leader;
    private final BootClock clock;
    private final EngineTasks thread;
    private final RequestCounters requestCounters;
    private final InFlightBatch.Listener listener = new SessionBatchListener();

    /** Requests that the thread has not collected yet. */
    private final Queue<PendingProposal> inbox = new ConcurrentLinkedQueue<>();

    private final AtomicInteger inboxSize = new AtomicInteger();

    /** Number of requests in the inbox at which the thread is woken. */
    private volatile int wakeThreshold = 1;

    private final AtomicBoolean woken = new AtomicBoolean();
    private final Deque<PendingProposal> waiting = new ArrayDeque<>();
    private final GroupCommit groupCommit = new GroupCommit();

    /** Whether a batch is in flight. Only one is, because two smaller batches would cost every node twice as much. */
    private boolean inFlight;

    /** The batch in flight, if it has completed. The thread notices that when it processes the next request. */
    private volatile Completed completed;

    /** Set while the next batch waits for more requests. */
    private ScheduledFuture<?> delay;

    private volatile int waitingCount;
    private boolean expiryScheduled;
    private boolean closed;

    public ProposalQueue(Batches batches, Leader leader) {
        this.batches = batches;
        this.leader = leader;
        this.clock = batches.clock();
        this.thread = batches.thread();
        this.requestCounters = batches.requestCounters();
    }

    /** Adds a write to the queue. Its response completes by its deadline, or shortly after. */
    public void submit(PendingProposal write) {
        inbox.add(write);
        if (inboxSize.incrementAndGet() >= wakeThreshold) {
            wake();
        }
    }

    private void wake() {
        if (woken.compareAndSet(false, true)) {
            thread.execute(this::process);
        }
    }

    private void process() {
        // Reset first, so that later requests wake the thread again.
        woken.set(false);
        dispatch();
    }

    private void collect() {
        int taken = 0;
        for (PendingProposal write = inbox.poll(); write != null; write = inbox.poll()) {
            taken++;
            if (closed) {
                write.response().complete(Responses.error(Errors.stopping()));
            } else {
                waiting.add(write);
            }
        }
        inboxSize.addAndGet(-taken);
    }

    /** Rejects all waiting and future requests. */
    public CompletableFuture<Void> close() {
        return CompletableFuture.runAsync(
                () -> {
                    closed = true;
                    collect();
                    awaitMore(1);
                    waiting.forEach(write -> write.response().complete(Responses.error(Errors.stopping())));
                    waiting.clear();
                },
                thread);
    }

    /** Number of requests that wait for a batch. */
    public int queued() {
        return waitingCount + Math.max(0, inboxSize.get());
    }

    /** Sends the next batch if none is in flight and enough requests are waiting. Also schedules the next call. */
    private void dispatch() {
        final Completed last = completed;
        if (last != null) {
            completed = null;
            last.batch.release();
            end(last);
        }
        collect();
        while (!inFlight && !waiting.isEmpty() && !waitsForMore()) {
            final List<PendingProposal> writes = takeBatch();
            if (!writes.isEmpty()) {
                inFlight = true;
                batches.propose(writes, leader, listener);
            }
        }
        waitingCount = waiting.size();
        if ((inFlight || !waiting.isEmpty()) && !expiryScheduled) {
            expiryScheduled = true;
            thread.schedule(this::expireWaiting, EXPIRY_CHECK_NANOS);
        }
        if (closed || (!inFlight && delay == null)) {
            awaitMore(1);
        } else {
            awaitMore(inFlight ? Integer.MAX_VALUE : groupCommit.expected() - waiting.size());
        }
    }

    private void end(Completed last) {
        inFlight = false;
        groupCommit.completed(last.batch.size(), last.arrived, last.nanos - last.batch.started(), last.nanos);
    }

    /** Whether the next batch waits for more requests. There is at least one request. */
    private boolean waitsForMore() {
        if (delay != null && waiting.size() < groupCommit.expected()) {
            return true;
        }
        cancelWait();
        final long now = clock.nanos();
        final long nanos = isBatchComplete(now) ? 0 : groupCommit.nanosToWait(waiting.size(), now);
        if (nanos > 0) {
            delay = thread.schedule(this::endWait, nanos);
        }
        return nanos > 0;
    }

    /** Whether the batch is full, or contains a request that cannot wait. */
    private boolean isBatchComplete(long now) {
        long bytes = 0;
        for (PendingProposal write : waiting) {
            bytes += write.request().remaining();
            if (write.alone()
                    || bytes >= Limits.BATCH_BYTES_MAX
                    || write.deadlineNanos() - now < InFlightBatch.LAST_ATTEMPT_NANOS) {
                return true;
            }
        }
        return false;
    }

    private void endWait() {
        cancelWait();
        dispatch();
    }

    private void cancelWait() {
        if (delay != null) {
            delay.cancel(false);
            delay = null;
        }
    }

    /**
     * Wakes the thread when the inbox has this number of requests, or immediately if it already has or a batch has
     * completed.
     */
    private void awaitMore(int number) {
        wakeThreshold = number;
        // Checked after the assignment, because earlier requests have not seen the new value, and it replaces the
        // listener's.
        if (inboxSize.get() >= number || completed != null) {
            wake();
        }
    }

    private List<PendingProposal> takeBatch() {
        final List<PendingProposal> writes = new ArrayList<>();
        final long now = clock.nanos();
        long bytes = 0;
        while (!waiting.isEmpty() && writes.size() < REQUESTS_PER_BATCH_MAX) {
            final PendingProposal next = waiting.peek();
            if (next.deadlineNanos() <= now) {
                waiting.poll();
                next.reject(requestCounters);
                continue;
            }
            final long size = next.request().remaining();
            if (!writes.isEmpty() && (next.alone() || bytes + size > Limits.BATCH_BYTES_MAX)) {
                break;
            }
            writes.add(waiting.poll());
            bytes += size;
            if (next.alone()) {
                break;
            }
        }
        return writes;
    }

    private void expireWaiting() {
        expiryScheduled = false;
        collect();
        final long now = clock.nanos();
        waiting.removeIf(write -> {
            final boolean expired = write.deadlineNanos() <= now;
            if (expired) {
                write.reject(requestCounters);
            }
            return expired;
        });
        dispatch();
    }

    /** Ends the batch in flight. */
    private final class SessionBatchListener implements InFlightBatch.Listener {
        /**
         * Responds to the sessions on this thread, because a thread switch takes time. Does not access the state of the
         * queue.
         */
        @Override
        public void applied(InFlightBatch batch, BatchResult result) {
            // Before the responses, because a session that has received one can send its next request immediately.
            final int arrived = queued();
            final long now = clock.nanos();
            batch.deliver(result);
            completed = new Completed(batch, arrived, now);
            wakeThreshold = 1;
            // Checked after both assignments. A later request sees the new threshold, or awaitMore() sees this batch.
            if (queued() > 0) {
                wake();
            }
        }

        @Override
        public void abandoned(InFlightBatch batch) {
            collect();
            end(new Completed(batch, waiting.size(), clock.nanos()));
            dispatch();
        }
    }
}
