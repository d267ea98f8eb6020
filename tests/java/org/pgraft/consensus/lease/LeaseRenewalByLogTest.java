package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import org.junit.jupiter.api.Test;

/** Responses to log messages renew the leader lease. */
final class LeaseRenewalByLogTest extends LeaderLeaseFixture {
    /** Acquires the lease. Then the followers respond to log messages, but do not answer lease requests. */
    private void followByLog() {
        acquireLease();
        quorum.followers.putAll(Map.of(2, 7L, 3, 7L));
        pass(INTERVAL);
        quorum.silence(2);
        quorum.silence(3);
    }

    @Test
    void when_followers_respond_to_log_messages_then_this_renews_the_lease() {
        followByLog();
        quorum.sentAt.clear();
        pass(10_000);
        assertEquals(7, lease.heldTerm(now));
        assertEquals(quorum.heartbeatAt + LEASE * MS, publisher.lastExpiry());
        assertEquals(2 * 2, quorum.sentAt.size(), "each gets a request every 5 seconds");
    }

    @Test
    void when_one_follower_does_not_respond_to_log_messages_then_it_gets_requests_as_often_as_the_other_heartbeats() {
        followByLog();
        quorum.followers.remove(3);
        pass(INTERVAL);
        quorum.sentAt.clear();
        pass(10 * INTERVAL);
        assertEquals(10, quorum.sentAt.size());
    }

    @Test
    void when_the_confirmed_term_is_not_that_of_the_leader_then_the_lease_expires() {
        followByLog();
        quorum.followers.putAll(Map.of(2, 8L, 3, 6L));
        pass(LEASE);
        assertEquals(0, lease.heldTerm(now));
    }

    @Test
    void when_a_server_with_another_directory_responds_then_it_does_not_renew_the_lease() {
        quorum.silence(3);
        followByLog();
        quorum.followers.remove(3);
        quorum.terms.put(2, LeaseAck.NONE.term());
        pass(5000 + LEASE);
        assertEquals(0, lease.heldTerm(now));
    }

    /** The answer to a lease request shows that it is the same member, and not a new server with an empty directory. */
    @Test
    void when_a_follower_was_connected_again_then_it_must_answer_a_lease_request_before_its_responses_count() {
        followByLog();
        connectedAt = now + 1;
        pass(LEASE + INTERVAL);
        assertEquals(0, lease.heldTerm(now));

        quorum.terms.put(2, 7L);
        pass(INTERVAL);
        quorum.silence(2);
        pass(2 * LEASE);
        assertEquals(7, lease.heldTerm(now));
    }

    @Test
    void when_the_lease_was_revoked_then_only_later_messages_renew_it() {
        followByLog();
        final long sent = now;
        quorum.stalled = true;
        quorum.followers.clear();
        pass(INTERVAL);
        quorum.stalled = false;
        lease.responded(2, 7, connectedAt, sent);
        lease.responded(3, 7, connectedAt, sent);
        assertEquals(0, lease.heldTerm(now));

        lease.responded(2, 7, connectedAt, now);
        lease.responded(3, 7, connectedAt, now);
        assertEquals(7, lease.heldTerm(now));
    }

    @Test
    void when_the_fsync_of_the_log_hangs_then_log_messages_do_not_renew_the_lease() {
        followByLog();
        quorum.stalled = true;
        now += LEASE * MS / 4;
        final long until = publisher.lastExpiry();
        lease.responded(2, 7, connectedAt, now);
        assertEquals(until, publisher.lastExpiry());
    }

    @Test
    void when_the_thread_of_the_lease_hangs_then_the_lease_expires_although_followers_respond() {
        followByLog();
        for (long end = now + 2 * LEASE * MS; now < end; now += INTERVAL * MS) {
            lease.responded(2, 7, connectedAt, now);
            lease.responded(3, 7, connectedAt, now);
        }
        assertEquals(0, lease.heldTerm(now));
    }

    @Test
    void when_thousands_of_messages_are_confirmed_then_the_lease_is_published_ten_times() {
        followByLog();
        publisher.published.clear();
        for (int i = 0; i < LEASE; i++) {
            now += MS;
            thread.runDue(now);
            lease.responded(2, 7, connectedAt, now);
            lease.responded(3, 7, connectedAt, now);
        }
        assertTrue(publisher.published.size() <= 10, () -> publisher.published.size() + " times");
        assertTrue(publisher.lastExpiry() >= now + LEASE * MS * 9 / 10);
    }
}
