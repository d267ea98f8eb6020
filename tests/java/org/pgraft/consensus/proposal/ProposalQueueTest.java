package org.pgraft.consensus.proposal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.ProposalResult;
import org.pgraft.node.protocol.Batch;
import org.pgraft.node.protocol.BatchResult;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.EngineTasks;
import org.pgraft.node.runtime.Latencies;
import org.pgraft.node.runtime.ManualScheduler;
import org.pgraft.node.runtime.RequestCounters;

/** The response to a write, for each outcome of the attempts to append it. */
class ProposalQueueTest {
    private static final long MS = TimeUnit.MILLISECONDS.toNanos(1);

    private final ManualScheduler thread = new ManualScheduler();
    private final AppliedIndex applied = new AppliedIndex();
    private final RequestCounters requestCounters = new RequestCounters();
    private final List<Batch> proposed = new ArrayList<>();
    private final List<CompletableFuture<ProposalResult>> attempts = new ArrayList<>();
    private long now = 1000 * MS;

    private final Batches batches = new Batches(
            1,
            5,
            applied,
            () -> now,
            () -> 0,
            new EngineTasks(thread),
            requestCounters,
            new Latencies(),
            new AtomicLong());

    private final ProposalQueue queue = new ProposalQueue(batches, (batch, timeout) -> {
        proposed.add(batch);
        final CompletableFuture<ProposalResult> attempt = new CompletableFuture<>();
        attempts.add(attempt);
        return attempt;
    });

    @Test
    void when_writes_wait_together_then_they_form_one_batch() {
        submit(100);
        pass(0);
        submit(100);
        submit(100);
        submit(100);
        pass(0);
        assertEquals(1, proposed.size(), "one batch is in flight");

        done(0, 10, 1);
        pass(0);
        assertEquals(2, proposed.size());
        assertEquals(3, proposed.get(1).requests().size(), "all waiting requests are in one batch");
    }

    @Test
    void when_a_batch_has_completed_then_the_next_one_waits_for_its_sessions() {
        completeBatchOfFour();
        submit(5000);
        pass(0);
        assertEquals(1, proposed.size(), "three more are expected");
        submit(5000);
        submit(5000);
        submit(5000);
        pass(0);
        assertEquals(2, proposed.size(), "all expected requests have arrived");
        assertEquals(4, proposed.get(1).requests().size());
    }

    @Test
    void when_no_more_requests_arrive_then_the_next_batch_is_sent() {
        completeBatchOfFour();
        submit(5000);
        pass(0);
        assertEquals(1, proposed.size());
        pass(2);
        assertEquals(2, proposed.size(), "no request arrived during a quarter of the last batch's duration");
    }

    @Test
    void when_the_only_session_writes_again_immediately_then_its_request_does_not_wait_for_others() {
        submit(5000).thenRun(() -> submit(5000));
        pass(0);
        pass(8);
        applied.advanceTo(10);
        done(0, 10, 1);
        pass(0);
        assertEquals(2, proposed.size());
    }

    @Test
    void when_no_other_request_is_waiting_then_a_response_does_not_wake_the_thread() {
        final CompletableFuture<ByteBuffer> response = submit(5000);
        pass(0);
        applied.advanceTo(10);
        done(0, 10, 1);
        assertTrue(response.isDone());
        assertFalse(thread.isDue());
        submit(5000);
        pass(0);
        assertEquals(2, proposed.size());
    }

    @Test
    void when_a_request_cannot_wait_then_the_next_batch_is_sent_immediately() {
        completeBatchOfFour();
        submit(50);
        pass(0);
        assertEquals(2, proposed.size());
    }

    /** Completes a batch that was in flight for 8 ms. */
    private void completeBatchOfFour() {
        for (int i = 0; i < 4; i++) {
            submit(5000);
        }
        pass(0);
        pass(8);
        done(0, 10, 4);
        pass(0);
        assertEquals(1, proposed.size());
    }

    @Test
    void when_the_leader_has_applied_a_batch_then_the_response_waits_for_this_node() {
        final CompletableFuture<ByteBuffer> response = submit(5000);
        pass(0);
        done(0, 10, 1);
        pass(0);
        assertFalse(response.isDone(), "this node has not applied the batch");

        applied.advanceTo(10);
        assertTrue(Responses.isOk(response.join()));
        assertEquals(1, requestCounters.with(0, 0).requestsOk());
    }

    @Test
    void when_this_node_lags_then_each_session_receives_its_response_at_its_own_deadline() {
        submit(9000);
        pass(0);
        final CompletableFuture<ByteBuffer> shortRequest = submit(1000);
        final CompletableFuture<ByteBuffer> longRequest = submit(5000);
        done(0, 10, 1);
        pass(0);
        done(1, 11, 2);
        pass(0);
        pass(999);
        assertFalse(shortRequest.isDone(), "this node may still catch up");

        pass(1);
        assertTrue(Responses.isOk(shortRequest.join()), "committed, and applied by the leader");
        assertFalse(longRequest.isDone());
        applied.advanceTo(11);
        assertTrue(Responses.isOk(longRequest.join()));
        assertEquals(3, requestCounters.with(0, 0).requestsOk());
        pass(9000);
        assertEquals(0, requestCounters.with(0, 0).requestsUnknown());
    }

    @Test
    void when_this_node_does_not_catch_up_then_completed_batches_do_not_accumulate() {
        for (int i = 0; i < 1000; i++) {
            final CompletableFuture<ByteBuffer> response = submit(1000);
            pass(0);
            done(i, 10 + i, 1);
            pass(1000);
            assertTrue(response.isDone());
        }
        assertTrue(applied.waiting() < 100, () -> applied.waiting() + " batches are still waiting");
    }

    @Test
    void when_the_number_of_responses_is_wrong_then_the_outcome_is_unknown() throws Exception {
        final CompletableFuture<ByteBuffer> response = submit(5000);
        pass(0);
        done(0, 10, 2);

        assertEquals(
                SqlState.OUTCOME_UNKNOWN, Responses.failure(response.join()).sqlState());
        pass(0);
        submit(5000);
        pass(0);
        assertEquals(2, proposed.size(), "the next batch is not delayed");
    }

    @Test
    void when_there_is_no_leader_then_the_write_is_rejected_at_its_deadline() throws Exception {
        final CompletableFuture<ByteBuffer> response = submit(1000);
        pass(0);
        for (int i = 0; i < 200 && !response.isDone(); i++) {
            attempts.getLast().complete(ProposalResult.NOT_APPENDED);
            pass(20);
        }

        assertEquals(SqlState.NOT_ACCEPTED, Responses.failure(response.join()).sqlState());
        assertTrue(now >= 2000 * MS, "rejected before the deadline");
    }

    @Test
    void when_a_request_of_a_batch_is_rejected_then_the_batch_is_proposed_again_without_it() throws Exception {
        submit(9000);
        pass(0);
        final CompletableFuture<ByteBuffer> shortRequest = submit(1000);
        final CompletableFuture<ByteBuffer> longRequest = submit(5000);
        pass(0);
        done(0, 10, 1);
        applied.advanceTo(10);
        pass(0);
        assertEquals(2, proposed.get(1).requests().size(), "both in one batch");
        while (!shortRequest.isDone()) {
            reject();
        }
        assertEquals(
                SqlState.NOT_ACCEPTED, Responses.failure(shortRequest.join()).sqlState());

        reject();
        final Batch last = proposed.getLast();
        assertEquals(1, last.requests().size(), "the rejected request must not be executed");
        assertEquals(proposed.get(1).seq(), last.seq());
        done(attempts.size() - 1, 11, 1);
        applied.advanceTo(11);
        assertTrue(Responses.isOk(longRequest.join()));
    }

    @Test
    void when_every_attempt_is_rejected_then_no_attempt_is_in_progress_at_the_deadline() throws Exception {
        final CompletableFuture<ByteBuffer> response = submit(1000);
        pass(0);
        for (int i = 0; i < 400 && !response.isDone(); i++) {
            // Without the earlier last attempt, one would be in progress at the deadline.
            pass(18);
            attempts.getLast().complete(ProposalResult.NOT_APPENDED);
            pass(0);
            for (int offers = proposed.size(); offers == proposed.size() && !response.isDone(); ) {
                pass(1);
            }
        }

        assertEquals(SqlState.NOT_ACCEPTED, Responses.failure(response.join()).sqlState());
        assertEquals(2000 * MS, now, "rejected at the deadline");
        assertTrue(proposed.size() > 20, "proposed again until then");
    }

    @Test
    void when_an_attempt_may_have_reached_a_log_then_the_outcome_is_unknown() throws Exception {
        final CompletableFuture<ByteBuffer> response = submit(1000);
        pass(0);
        attempts.get(0).complete(ProposalResult.UNKNOWN);
        pass(20);
        for (int i = 0; i < 200 && !response.isDone(); i++) {
            attempts.getLast().complete(ProposalResult.NOT_APPENDED);
            pass(20);
        }

        assertEquals(
                SqlState.OUTCOME_UNKNOWN, Responses.failure(response.join()).sqlState());
        assertEquals(1, requestCounters.with(0, 0).requestsUnknown());
    }

    @Test
    void when_a_request_times_out_during_an_attempt_then_the_outcome_is_unknown() throws Exception {
        final CompletableFuture<ByteBuffer> response = submit(1000);
        pass(0);
        pass(1100);

        assertEquals(
                SqlState.OUTCOME_UNKNOWN, Responses.failure(response.join()).sqlState());
    }

    @Test
    void when_a_batch_is_proposed_again_then_it_keeps_its_identity() {
        submit(5000);
        pass(0);
        attempts.get(0).complete(ProposalResult.UNKNOWN);
        pass(0);
        pass(25);

        assertEquals(2, proposed.size());
        assertEquals(proposed.get(0).seq(), proposed.get(1).seq());
        assertEquals(proposed.get(0).start(), proposed.get(1).start());
    }

    @Test
    void when_a_batch_is_stuck_then_internal_proposals_are_still_sent() {
        submit(5000);
        pass(0);
        submit(5000);
        pass(0);
        final List<Batch> own = new ArrayList<>();
        new InternalProposals(batches, null, thread)
                .append(
                        new Request.Barrier(),
                        (batch, timeout) -> {
                            own.add(batch);
                            return new CompletableFuture<>();
                        },
                        5000 * MS);
        pass(0);

        assertEquals(1, own.size());
    }

    @Test
    void when_the_queue_is_closed_then_requests_are_rejected() throws PgraftException {
        queue.close();
        pass(0);
        final CompletableFuture<ByteBuffer> response = submit(1000);
        pass(0);

        assertEquals(SqlState.NOT_ACCEPTED, Responses.failure(response.join()).sqlState());
    }

    private PendingProposal write(long timeoutMillis) {
        return new PendingProposal(
                ByteBuffer.wrap(new byte[] {1, 2, 3}), false, now + timeoutMillis * MS, new CompletableFuture<>());
    }

    private CompletableFuture<ByteBuffer> submit(long timeoutMillis) {
        final PendingProposal write = write(timeoutMillis);
        queue.submit(write);
        return write.response();
    }

    private void done(int attempt, long index, int requests) {
        final List<ByteBuffer> responses = new ArrayList<>();
        for (int i = 0; i < requests; i++) {
            responses.add(Responses.ok(ByteBuffer.allocate(8)));
        }
        attempts.get(attempt).complete(ProposalResult.done(new BatchResult(index, 1, responses)));
    }

    private void reject() {
        attempts.getLast().complete(ProposalResult.NOT_APPENDED);
        pass(0);
        pass(20);
    }

    private void pass(long millis) {
        now += millis * MS;
        thread.runDue(now);
    }
}
