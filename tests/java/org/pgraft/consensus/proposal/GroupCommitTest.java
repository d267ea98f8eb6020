package org.pgraft.consensus.proposal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** How long a batch waits for more requests. */
class GroupCommitTest {
    private static final long MS = TimeUnit.MILLISECONDS.toNanos(1);

    private final GroupCommit groupCommit = new GroupCommit();

    @Test
    void when_no_batch_completed_recently_then_a_request_is_sent_immediately() {
        assertEquals(0, groupCommit.nanosToWait(1, 5 * MS));
        groupCommit.completed(64, 0, 4 * MS, 100 * MS);
        assertEquals(0, groupCommit.nanosToWait(1, 104 * MS), "the wait is limited by the duration of the last batch");
    }

    @Test
    void when_there_is_one_session_then_its_request_is_sent_immediately() {
        groupCommit.completed(1, 0, MS, 100 * MS);
        assertEquals(0, groupCommit.nanosToWait(1, 100 * MS));
    }

    @Test
    void when_there_are_few_sessions_then_the_batch_waits_for_all() {
        groupCommit.completed(3, 1, 4 * MS, 100 * MS);
        assertTrue(groupCommit.nanosToWait(3, 100 * MS) > 0);
        assertEquals(0, groupCommit.nanosToWait(4, 100 * MS));
    }

    @Test
    void when_there_are_many_sessions_then_the_batch_waits_for_half() {
        groupCommit.completed(100, 20, 4 * MS, 100 * MS);
        assertEquals(60, groupCommit.expected());
        assertTrue(groupCommit.nanosToWait(59, 100 * MS) > 0);
        assertEquals(0, groupCommit.nanosToWait(60, 100 * MS));
    }

    @Test
    void when_no_more_requests_arrive_then_the_batch_is_sent() {
        groupCommit.completed(100, 0, 4 * MS, 100 * MS);
        final long pause = groupCommit.nanosToWait(10, 100 * MS);
        assertEquals(MS, pause);
        assertEquals(MS, groupCommit.nanosToWait(11, 101 * MS), "one request arrived");
        assertEquals(0, groupCommit.nanosToWait(11, 102 * MS), "no request arrived");
    }

    @Test
    void when_the_last_batch_took_very_long_then_the_wait_is_still_short() {
        groupCommit.completed(100, 0, 5000 * MS, 10_000 * MS);
        assertEquals(0, groupCommit.nanosToWait(1, 10_010 * MS));
    }
}
