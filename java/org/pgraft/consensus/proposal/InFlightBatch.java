package org.pgraft.consensus.proposal;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.pgraft.consensus.group.ProposalResult;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineTasks;
import org.pgraft.node.runtime.EngineThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A batch of requests that is proposed until its outcome is known. Each request receives its response by its own
 * deadline. {@link ProposalQueue} describes why a request is never executed twice.
 *
 * <p>Threads: all methods are called on the thread of the queue, except {@link #deliver}, which may be called on any
 * thread. The requests of the batch do not change during an attempt, so that thread can read them.
 */
final class InFlightBatch {
    private static final Logger LOG = LoggerFactory.getLogger(InFlightBatch.class);

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /**
     * A batch that has not reached a log is not proposed during the last part of its time: 100 ms, or a quarter if that
     * is shorter. If a request times out during an attempt, its outcome is unknown.
     */
    static final long LAST_ATTEMPT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Called once, when the batch is not proposed again. */
    @FunctionalInterface
    interface Listener {
        /**
         * The leader has applied the batch. Called on the thread that receives the result. The listener chooses the
         * thread that calls {@link #deliver}, and then calls {@link #release} on the thread of the queue.
         */
        void applied(InFlightBatch batch, BatchResult result);

        /** There is no result, but all requests have a response. Called on the thread of the queue. */
        default void abandoned(InFlightBatch batch) {}
    }

    private final Batches batches;
    private final BootClock clock;
    private final EngineTasks thread;
    private final ProposalQueue.Leader leader;
    private final Listener listener;
    private final long deadline;
    private final long started;
    private List<PendingProposal> writes;
    private Batch batch;
    private boolean attemptOpen;
    private boolean maybeAppended;

    /** Null until the leader has applied the batch. */
    private volatile List<ByteBuffer> responses;

    /** Null until the leader has applied the batch. Completes when this node has applied it. */
    private volatile CompletableFuture<Void> appliedHere;

    private volatile ScheduledFuture<?> expiry;

    /**
     * @param number identifies the batch in this run of the engine
     * @param writes at least one
     */
    InFlightBatch(
            Batches batches,
            long number,
            List<PendingProposal> writes,
            ProposalQueue.Leader leader,
            Listener listener) {
        this.batches = batches;
        this.clock = batches.clock();
        this.thread = batches.thread();
        this.leader = leader;
        this.listener = listener;
        this.writes = writes;
        this.started = clock.nanos();
        this.deadline =
                writes.stream().mapToLong(PendingProposal::deadlineNanos).max().orElseThrow();
        this.batch = batch(number);
    }

    private Batch batch(long number) {
        final List<ByteBuffer> requests = new ArrayList<>(writes.size());
        writes.forEach(write -> requests.add(write.request()));
        return new Batch(
                batches.node(), batches.start(), number, batches.wallMillis().getAsLong(), requests);
    }

    /** Number of requests, without those that were rejected. */
    int size() {
        return writes.size();
    }

    long started() {
        return started;
    }

    void propose() {
        final long left = deadline - clock.nanos();
        if (left <= 0) {
            expire(deadline);
            abandon();
            return;
        }
        attemptOpen = true;
        leader.append(batch, left).thenAccept(this::receive).exceptionally(thrown -> {
            EngineThreads.uncaught(thrown);
            return null;
        });
        if (expiry == null) {
            watchDeadlines();
        }
    }

    /** Called on the thread that delivers the result. */
    private void receive(ProposalResult result) {
        if (result.kind() == ProposalResult.Kind.DONE) {
            listener.applied(this, result.result());
        } else {
            thread.execute(() -> retry(result.kind() == ProposalResult.Kind.UNKNOWN));
        }
    }

    private void retry(boolean unknown) {
        attemptOpen = false;
        maybeAppended |= unknown;
        final long now = clock.nanos();
        final long lastAttempt = deadline - Math.min(LAST_ATTEMPT_NANOS, (deadline - started) / 4);
        if (isAnswered()) {
            abandon();
        } else if (maybeAppended || now + RETRY_NANOS <= lastAttempt) {
            thread.schedule(this::propose, RETRY_NANOS);
        } else {
            thread.schedule(this::propose, Math.max(1, deadline - now));
        }
    }

    private void abandon() {
        stopWatching();
        listener.abandoned(this);
    }

    private boolean isAnswered() {
        return writes.stream().allMatch(write -> write.response().isDone());
    }

    /** The leader has applied the batch. Sessions receive their responses when this node has applied it, too. */
    void deliver(BatchResult result) {
        if (result.responses().size() != writes.size()) {
            LOG.error(
                    "a batch of {} requests has {} results",
                    writes.size(),
                    result.responses().size());
            writes.forEach(write -> write.reportUnknown(batches.requestCounters()));
            return;
        }
        batches.latencies().committed(clock.nanos() - started);
        responses = result.responses();
        final CompletableFuture<Void> reached = batches.applied().reached(result.index());
        appliedHere = reached;
        reached.thenRun(() -> {
            for (int i = 0; i < writes.size(); i++) {
                writes.get(i).respond(result.responses().get(i), batches.requestCounters());
            }
            stopWatching();
        });
        stopWaiting();
    }

    /** The batch is no longer in flight. Sessions that wait for this node to apply it keep their deadlines. */
    void release() {
        if (isAnswered()) {
            stopWatching();
        }
    }

    /** Responds to each session at its own deadline, even if an attempt is in progress or this node lags. */
    private void watchDeadlines() {
        final long now = clock.nanos();
        expire(now);
        final OptionalLong next = writes.stream()
                .filter(write -> !write.response().isDone())
                .mapToLong(PendingProposal::deadlineNanos)
                .min();
        expiry = next.isPresent() ? thread.schedule(this::watchDeadlines, Math.max(1, next.getAsLong() - now)) : null;
    }

    private void stopWatching() {
        final ScheduledFuture<?> watched = expiry;
        if (watched != null) {
            watched.cancel(false);
        }
    }

    private void expire(long now) {
        final Set<PendingProposal> rejected = Collections.newSetFromMap(new IdentityHashMap<>());
        for (int i = 0; i < writes.size(); i++) {
            final PendingProposal write = writes.get(i);
            if (write.deadlineNanos() > now || write.response().isDone()) {
                continue;
            }
            final List<ByteBuffer> known = responses;
            if (known != null) {
                // The result is final, even if this node lags.
                write.respond(known.get(i), batches.requestCounters());
            } else if (maybeAppended || attemptOpen) {
                write.reportUnknown(batches.requestCounters());
            } else {
                write.reject(batches.requestCounters());
                rejected.add(write);
            }
        }
        if (!rejected.isEmpty()) {
            remove(rejected);
        }
        stopWaiting();
    }

    /**
     * Removes requests that were rejected with "nothing was changed". They must not be in the batch when it is proposed
     * again.
     */
    private void remove(Set<PendingProposal> rejected) {
        writes = writes.stream().filter(write -> !rejected.contains(write)).toList();
        batch = batch(batch.seq());
    }

    /**
     * Stops waiting for this node when all sessions have a response, so that a lagging node does not accumulate
     * batches.
     */
    private void stopWaiting() {
        final CompletableFuture<Void> awaited = appliedHere;
        if (awaited != null && isAnswered()) {
            awaited.cancel(false);
        }
    }
}
