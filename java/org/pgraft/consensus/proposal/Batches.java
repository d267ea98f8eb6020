package org.pgraft.consensus.proposal;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineTasks;
import org.pgraft.node.runtime.Latencies;
import org.pgraft.node.runtime.RequestCounters;

/**
 * What all batches of this node share, and their numbers.
 *
 * @param node this node
 * @param start the run of this node's engine
 * @param thread proposes the batches. Preferably, it also appends them and sends them to the followers, so that no
 *     other thread has to wake up
 * @param sequence number of the last batch
 */
public record Batches(
        int node,
        long start,
        AppliedIndex applied,
        BootClock clock,
        LongSupplier wallMillis,
        EngineTasks thread,
        RequestCounters requestCounters,
        Latencies latencies,
        AtomicLong sequence) {
    /** Proposes a new batch. Called on the thread. */
    void propose(List<PendingProposal> writes, ProposalQueue.Leader leader, InFlightBatch.Listener listener) {
        new InFlightBatch(this, sequence.incrementAndGet(), writes, leader, listener).propose();
    }
}
