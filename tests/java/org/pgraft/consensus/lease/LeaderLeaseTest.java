package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.LeasePublisher;

/** How the leader lease is renewed, expires, and is revoked or released. */
final class LeaderLeaseTest extends LeaderLeaseFixture {
    @Test
    void when_a_majority_confirms_the_term_then_the_lease_starts_when_the_request_was_sent() {
        acquireLease();
        final long sent = quorum.sentAt.getLast();

        assertEquals(sent + LEASE * MS, publisher.lastExpiry());
        assertEquals(7, lease.heldTerm(now));
    }

    @Test
    void when_one_request_cannot_be_sent_then_the_others_are() {
        quorum.unreachable = 2;
        acquireLease();
        pass(2 * LEASE);
        assertEquals(7, lease.heldTerm(now));
    }

    @Test
    void when_only_a_minority_responds_then_the_lease_expires() {
        acquireLease();
        final long until = publisher.lastExpiry();
        quorum.silence(2);
        quorum.silence(3);
        pass(LEASE + INTERVAL);

        assertEquals(until, publisher.lastExpiry());
        assertEquals(0, lease.heldTerm(now));
        pass(LEASE);
        assertEquals(
                List.of(
                        "LEADER_LEASE_ACQUIRED in term 7",
                        "LEADER_LEASE_LOST in term 7: it expired, because a majority of the voters did not renew it"
                                + " in time"),
                events);

        quorum.terms.put(2, 7L);
        pass(INTERVAL);
        lease.lost();
        assertEquals(
                List.of(
                        "LEADER_LEASE_ACQUIRED in term 7",
                        "LEADER_LEASE_LOST in term 7: this node is no longer the leader"),
                events.subList(2, events.size()));
    }

    @Test
    void when_the_lease_expires_before_it_is_published_then_it_was_not_acquired() {
        publisher.late = true;
        acquireLease();
        assertEquals(List.of(), events);

        publisher.late = false;
        pass(INTERVAL);
        assertEquals(List.of("LEADER_LEASE_ACQUIRED in term 7"), events);
    }

    @Test
    void when_a_voter_has_a_later_term_then_its_response_does_not_count() {
        acquireLease();
        final long until = publisher.lastExpiry();
        quorum.terms.put(2, 8L);
        quorum.terms.put(3, 8L);
        pass(INTERVAL * 2);

        assertEquals(until, publisher.lastExpiry());
    }

    @Test
    void when_the_membership_changes_then_a_majority_of_both_configurations_is_needed() {
        quorum.configurations = List.of(Set.of(1, 2, 3), Set.of(1, 4, 5));
        quorum.silence(4);
        quorum.silence(5);
        quorum.setLeaderTerm(7);
        lease.ready();
        pass(INTERVAL * 3);
        assertTrue(publisher.published.isEmpty(), "there is no majority of the second configuration");

        quorum.terms.put(4, 7L);
        pass(INTERVAL * 2);
        assertFalse(publisher.published.isEmpty());
    }

    @Test
    void when_a_response_arrives_after_the_lease_expired_then_it_does_not_renew_the_lease() {
        acquireLease();
        quorum.delayed = true;
        pass(INTERVAL);
        final int publishedBefore = publisher.published.size();
        now += 2 * LEASE * MS;
        quorum.deliver();

        assertEquals(publishedBefore, publisher.published.size(), "a response older than the lease renewed it");
        assertEquals(0, lease.heldTerm(now));
    }

    @Test
    void when_the_thread_was_suspended_for_half_a_lease_then_the_lease_is_revoked() {
        acquireLease();
        now += LEASE * MS / 2 + MS;
        quorum.silence(2);
        quorum.silence(3);
        thread.runDue(now);

        assertEquals(List.of(LeasePublisher.CLEARED), publisher.cleared);
        assertEquals(0, lease.heldTerm(now));
    }

    @Test
    void when_the_wall_clock_jumps_then_the_lease_is_revoked() {
        acquireLease();
        wallOffsetMillis += LEASE / 4 + 50;
        quorum.silence(2);
        quorum.silence(3);
        pass(INTERVAL);

        assertEquals(List.of(LeasePublisher.CLEARED), publisher.cleared);
        assertEquals(List.of("LEADER_LEASE_LOST in term 7: the clock jumped"), events.subList(1, events.size()));
    }

    @Test
    void when_the_fsync_of_the_log_hangs_then_the_lease_is_revoked_until_it_completes() {
        acquireLease();
        quorum.stalled = true;
        pass(INTERVAL);
        assertEquals(0, lease.heldTerm(now));

        quorum.stalled = false;
        pass(INTERVAL);
        assertEquals(7, lease.heldTerm(now));
    }

    @Test
    void when_the_lease_was_interrupted_then_its_duration_starts_again() {
        acquireLease();
        pass(2 * LEASE);
        assertTrue(lease.heldNanos(now) >= 2 * LEASE * MS, "renewals do not interrupt it");
        quorum.stalled = true;
        pass(INTERVAL);
        assertEquals(0, lease.heldNanos(now));

        quorum.stalled = false;
        pass(INTERVAL);
        assertEquals(7, lease.heldTerm(now));
        assertTrue(lease.heldNanos(now) <= INTERVAL * MS);
    }

    /** No voter responds until the lease has been expired for some time. */
    private void expireFor(long millis) {
        quorum.terms.clear();
        pass(lease.remainingNanos(now) / MS + millis);
        assertFalse(lease.isHeld());
        quorum.setLeaderTerm(7);
    }

    @Test
    void when_a_renewal_is_late_then_the_duration_of_the_lease_starts_again_only_after_a_long_gap() {
        acquireLease();
        expireFor(INTERVAL);
        pass(INTERVAL);
        assertTrue(lease.heldNanos(now) > LEASE * MS);

        expireFor(LEASE);
        pass(INTERVAL);
        assertTrue(lease.isHeld());
        assertTrue(lease.heldNanos(now) <= INTERVAL * MS);
    }

    @Test
    void when_a_renewal_is_late_then_the_lease_can_still_be_released() {
        assertFalse(lease.isRenewing());
        acquireLease();
        expireFor(INTERVAL);

        assertTrue(lease.isRenewing());
        assertTrue(lease.release().join());
        assertFalse(lease.isRenewing());
    }

    @Test
    void when_leadership_is_lost_then_the_lease_is_revoked() {
        acquireLease();
        quorum.setLeaderTerm(0);
        lease.lost();

        assertEquals(List.of(LeasePublisher.CLEARED), publisher.cleared);
        assertEquals(0, lease.heldTerm(now));
    }

    @Test
    void when_the_lease_is_released_then_it_is_cleared_first_and_not_renewed_in_that_term() {
        acquireLease();
        quorum.onRelease =
                () -> assertEquals(0, lease.heldTerm(now), "the release was appended before the lease was cleared");
        lease.release();
        pass(INTERVAL * 5);

        assertEquals(List.of("acquire 7", "release 7"), quorum.log);
        assertEquals(List.of(LeasePublisher.RELEASED), publisher.cleared);
        assertEquals(List.of("LEADER_LEASE_ACQUIRED in term 7", "LEADER_LEASE_RELEASED in term 7"), events);
        assertEquals(0, lease.heldTerm(now));
    }

    @Test
    void when_an_error_occurs_after_the_release_then_the_lease_is_not_acquired_again_in_that_term() {
        acquireLease();
        lease.release();
        lease.lost();
        lease.ready();
        pass(INTERVAL);
        assertEquals(List.of("acquire 7", "release 7"), quorum.log);

        quorum.setLeaderTerm(8);
        lease.ready();
        pass(INTERVAL);
        assertEquals(8, lease.heldTerm(now));
    }

    @Test
    void when_a_transfer_leads_to_no_election_then_the_lease_is_acquired_again_in_that_term() {
        acquireLease();
        lease.release();
        lease.resume(6);
        pass(INTERVAL);
        assertEquals(0, lease.heldTerm(now));

        lease.resume(7);
        pass(INTERVAL);
        assertEquals(List.of("acquire 7", "release 7", "acquire 7"), quorum.log);
        assertEquals(7, lease.heldTerm(now));
    }

    @Test
    void when_there_is_one_voter_then_it_acquires_the_lease_alone() {
        quorum.configurations = List.of(Set.of(1));
        quorum.setLeaderTerm(3);
        lease.ready();
        pass(INTERVAL);

        assertEquals(3, lease.heldTerm(now));
    }
}
