package org.pgraft.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.common.LeasePublisher;
import org.pgraft.common.ManualScheduler;
import org.pgraft.store.LeaderLeaseRecord;

/** The leader lease, with a simulated clock. */
class LeaderLeaseTest {
    private static final long MS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long LEASE = 800;
    private static final long INTERVAL = 100;

    private final List<String> events = new ArrayList<>();
    private final FakeQuorum quorum = new FakeQuorum();
    private final RecordingPublisher publisher = new RecordingPublisher();
    private final ManualScheduler thread = new ManualScheduler();
    private long now = 1_000_000 * MS;
    private long wallOffsetMillis = 0;

    /** When the connections were established on which the followers respond to log messages. */
    private long connectedAt;

    private final LeaderLease lease = new LeaderLease(
            1,
            quorum,
            publisher,
            () -> now,
            () -> now / MS + wallOffsetMillis,
            thread,
            LEASE,
            INTERVAL,
            (kind, detail) -> events.add(kind + " " + detail));

    @Test
    void when_there_was_no_lease_then_a_new_leader_acquires_it_immediately() {
        quorum.setLeaderTerm(7);
        lease.ready();
        thread.runDue(now);

        assertEquals(List.of("acquire 7"), quorum.log);
    }

    @Test
    void when_another_leader_released_its_lease_then_what_it_has_granted_can_still_be_valid() {
        quorum.last = Optional.of(new LeaderLeaseRecord(2, 6, LEASE, true));
        quorum.setLeaderTerm(7);
        lease.ready();

        assertEquals(now + 1000 * MS, lease.grantedUntilNanos());
    }

    @Test
    void when_the_previous_leader_released_a_longer_lease_then_the_next_leader_learns_how_long_its_grants_last() {
        quorum.last = Optional.of(new LeaderLeaseRecord(2, 6, 10 * LEASE, true));
        quorum.setLeaderTerm(7);
        lease.ready();
        thread.runDue(now);

        assertEquals(List.of("acquire 7 for " + 10 * LEASE + " ms"), quorum.log);
    }

    @Test
    void when_this_node_released_the_last_lease_then_it_knows_what_it_has_granted() {
        quorum.last = Optional.of(new LeaderLeaseRecord(1, 6, LEASE, true));
        quorum.setLeaderTerm(7);
        lease.ready();

        assertEquals(0, lease.grantedUntilNanos());
    }

    @Test
    void when_the_previous_leader_did_not_release_its_lease_then_the_new_leader_waits_until_it_has_expired() {
        quorum.silence(2);
        succeedLeaderWithoutRelease();

        pass(999);
        assertTrue(quorum.log.isEmpty(), "the old lease may still be valid");
        pass(INTERVAL + 1);
        assertEquals(List.of("acquire 7"), quorum.log);
        assertEquals(2, lease.failedLeader());
    }

    @Test
    void when_the_previous_leader_confirms_the_new_term_then_it_has_not_failed() {
        quorum.silence(2);
        succeedLeaderWithoutRelease();
        quorum.terms.put(2, 6L);
        pass(INTERVAL);
        assertEquals(2, lease.failedLeader(), "only node 3 has confirmed the term");

        quorum.terms.put(2, 7L);
        pass(INTERVAL);
        assertEquals(0, lease.failedLeader());
    }

    @Test
    void when_a_majority_confirmed_the_previous_lease_earlier_then_the_wait_starts_then() {
        quorum.earlier.put(1, now - 700 * MS);
        quorum.earlier.put(3, now - 600 * MS);
        quorum.silence(2);
        succeedLeaderWithoutRelease();

        pass(399);
        assertTrue(quorum.log.isEmpty(), "the last confirmation counts, not the first");
        pass(51);
        assertEquals(List.of("acquire 7"), quorum.log);
    }

    @Test
    void when_the_voters_have_changed_since_then_the_wait_starts_with_that_change() {
        quorum.earlier.put(1, now - 5000 * MS);
        quorum.earlier.put(3, now - 5000 * MS);
        quorum.votersChanged = now - 400 * MS;
        quorum.silence(2);
        succeedLeaderWithoutRelease();

        pass(599);
        assertTrue(quorum.log.isEmpty(), "the majorities before and after the change may not overlap");
        pass(51);
        assertEquals(List.of("acquire 7"), quorum.log);
    }

    @Test
    void when_no_other_voter_responds_then_the_wait_starts_with_the_election() {
        quorum.earlier.put(1, now - 5000 * MS);
        quorum.silence(2);
        quorum.silence(3);
        succeedLeaderWithoutRelease();

        pass(999);
        assertTrue(quorum.log.isEmpty(), "one of three is not a majority");
    }

    @Test
    void when_a_voter_has_a_lower_term_then_its_response_does_not_shorten_the_wait() {
        quorum.earlier.put(1, now - 5000 * MS);
        quorum.earlier.put(3, now - 5000 * MS);
        quorum.silence(2);
        quorum.last = Optional.of(new LeaderLeaseRecord(2, 6, 800, false));
        quorum.setLeaderTerm(7);
        quorum.terms.put(3, 6L);
        lease.ready();

        pass(999);
        assertTrue(quorum.log.isEmpty(), "it may still confirm the old lease");
    }

    @Test
    void when_the_membership_changes_then_the_wait_is_shortened_only_by_both_majorities() {
        quorum.configurations = List.of(Set.of(1, 2, 3), Set.of(1, 4, 5));
        for (int voter : List.of(1, 3, 4)) {
            quorum.earlier.put(voter, now - 5000 * MS);
        }
        quorum.silence(2);
        quorum.silence(4);
        quorum.silence(5);
        succeedLeaderWithoutRelease();
        pass(500);
        assertTrue(quorum.log.isEmpty(), "no majority of the new configuration has responded");

        quorum.terms.put(4, 7L);
        pass(INTERVAL);
        assertEquals(List.of("acquire 7"), quorum.log);
    }

    @Test
    void when_the_previous_leader_released_its_lease_then_the_new_leader_does_not_wait() {
        quorum.last = Optional.of(new LeaderLeaseRecord(2, 6, 800, true));
        quorum.setLeaderTerm(7);
        lease.ready();
        thread.runDue(now);

        assertEquals(List.of("acquire 7"), quorum.log);
        assertEquals(0, lease.failedLeader());
    }

    @Test
    void when_the_same_node_is_elected_again_then_no_leader_has_failed() {
        quorum.last = Optional.of(new LeaderLeaseRecord(1, 6, 800, false));
        quorum.setLeaderTerm(7);
        lease.ready();

        assertEquals(0, lease.failedLeader());
    }

    @Test
    void when_the_acquisition_is_not_committed_then_there_is_no_lease() {
        quorum.commits = false;
        quorum.setLeaderTerm(7);
        lease.ready();
        pass(500);

        assertEquals(0, lease.heldTerm(now));
        assertTrue(publisher.published.isEmpty());
    }

    @Test
    void when_a_majority_confirms_the_term_then_the_lease_starts_when_the_request_was_sent() {
        acquireLease();
        final long sent = quorum.sentAt.get(quorum.sentAt.size() - 1);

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
                        "LEASE_ACQUIRED in term 7",
                        "LEASE_LOST in term 7: it expired, because a majority of the voters did not renew it in time"),
                events);

        quorum.terms.put(2, 7L);
        pass(INTERVAL);
        lease.lost();
        assertEquals(
                List.of("LEASE_ACQUIRED in term 7", "LEASE_LOST in term 7: this node is no longer the leader"),
                events.subList(2, events.size()));
    }

    @Test
    void when_the_lease_expires_before_it_is_published_then_it_was_not_acquired() {
        publisher.late = true;
        acquireLease();
        assertEquals(List.of(), events);

        publisher.late = false;
        pass(INTERVAL);
        assertEquals(List.of("LEASE_ACQUIRED in term 7"), events);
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
        assertEquals(List.of("LEASE_LOST in term 7: the clock jumped"), events.subList(1, events.size()));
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
        assertEquals(List.of("LEASE_ACQUIRED in term 7", "LEASE_RELEASED in term 7"), events);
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
    void when_there_is_one_voter_then_it_acquires_the_lease_alone() {
        quorum.configurations = List.of(Set.of(1));
        quorum.setLeaderTerm(3);
        lease.ready();
        pass(INTERVAL);

        assertEquals(3, lease.heldTerm(now));
    }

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
        pass(5 * LEASE);
        assertEquals(7, lease.heldTerm(now));
        assertEquals(quorum.heartbeatAt + LEASE * MS, publisher.lastExpiry());
        assertEquals(
                2 * 5 * LEASE / 1000,
                quorum.sentAt.size(),
                "each gets a request per second, for the status of the members");
    }

    @Test
    void when_one_follower_does_not_respond_to_log_messages_then_it_gets_requests_as_often_as_the_other_heartbeats() {
        followByLog();
        quorum.followers.remove(3);
        pass(INTERVAL);
        quorum.sentAt.clear();
        pass(10 * INTERVAL);
        assertEquals(10 + 1, quorum.sentAt.size());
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
        pass(1000 + LEASE);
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

    private void succeedLeaderWithoutRelease() {
        quorum.last = Optional.of(new LeaderLeaseRecord(2, 6, 800, false));
        quorum.setLeaderTerm(7);
        lease.ready();
    }

    private void acquireLease() {
        quorum.setLeaderTerm(7);
        lease.ready();
        pass(INTERVAL);
        assertEquals(7, lease.heldTerm(now), "the lease must be valid");
    }

    /** Advances the clock in steps that are shorter than the renewal interval. */
    private void pass(long millis) {
        final long end = now + millis * MS;
        while (now < end) {
            now = Math.min(end, now + 50 * MS);
            thread.runDue(now);
        }
    }

    private final class FakeQuorum implements LeaseQuorum {
        final List<String> log = new ArrayList<>();
        final List<Long> sentAt = new ArrayList<>();
        final Map<Integer, Long> terms = new HashMap<>();
        final List<Runnable> inTransit = new ArrayList<>();
        List<Set<Integer>> configurations = List.of(Set.of(1, 2, 3));
        Optional<LeaderLeaseRecord> last = Optional.empty();
        Runnable onRelease = () -> {};
        boolean commits = true;
        boolean stalled;
        boolean delayed;
        private long readyTerm;

        void setLeaderTerm(long term) {
            readyTerm = term;
            for (int voter = 2; voter <= 5; voter++) {
                if (!silentVoters.contains(voter)) {
                    terms.put(voter, term);
                }
            }
        }

        private final java.util.Set<Integer> silentVoters = new java.util.HashSet<>();

        void silence(int voter) {
            silentVoters.add(voter);
            terms.remove(voter);
        }

        void deliver() {
            inTransit.forEach(Runnable::run);
            inTransit.clear();
        }

        @Override
        public long readyTerm() {
            return readyTerm;
        }

        @Override
        public List<Set<Integer>> configurations() {
            return configurations;
        }

        /** The voters that respond to log messages, and the terms that they confirm. */
        final Map<Integer, Long> followers = new HashMap<>();

        private long heartbeatAt;

        @Override
        public void sendHeartbeats() {
            heartbeatAt = now;
            followers.forEach((node, term) -> lease.responded(node, term, connectedAt, now));
        }

        /** When each node last confirmed a lower term; by default now. */
        final Map<Integer, Long> earlier = new HashMap<>();

        @Override
        public CompletableFuture<LeaseAck> confirm(int node, long timeoutNanos) {
            sentAt.add(now);
            if (unreachable == node) {
                throw new IllegalStateException("node " + node + " is unreachable");
            }
            final CompletableFuture<LeaseAck> response = new CompletableFuture<>();
            final Long term = terms.get(node);
            if (term == null) {
                return response;
            }
            final LeaseAck ack = new LeaseAck(term, earlier.getOrDefault(node, now));
            if (delayed) {
                inTransit.add(() -> response.complete(ack));
            } else {
                response.complete(ack);
            }
            return response;
        }

        int unreachable;

        /** When the voters last changed; by default long ago. */
        long votersChanged;

        @Override
        public long votersChangedNanos() {
            return votersChanged;
        }

        @Override
        public LeaseAck confirmOwn() {
            return new LeaseAck(readyTerm, earlier.getOrDefault(1, now));
        }

        @Override
        public Optional<LeaderLeaseRecord> lastAcquired() {
            return last;
        }

        @Override
        public CompletableFuture<Boolean> acquire(long term, long leaseMillis) {
            log.add("acquire " + term + (leaseMillis == LEASE ? "" : " for " + leaseMillis + " ms"));
            return commits ? CompletableFuture.completedFuture(true) : new CompletableFuture<>();
        }

        @Override
        public CompletableFuture<Boolean> release(long term) {
            onRelease.run();
            log.add("release " + term);
            return CompletableFuture.completedFuture(true);
        }

        @Override
        public boolean logIsStalled() {
            return stalled;
        }
    }

    private static final class RecordingPublisher implements LeasePublisher {
        /** The lease has expired when it arrives here. */
        private boolean late;

        final List<Long> published = new ArrayList<>();
        final List<Integer> cleared = new ArrayList<>();

        @Override
        public void publishStore(long generation) {}

        @Override
        public boolean publish(long term, long expiryNanos) {
            published.add(expiryNanos);
            return !late;
        }

        @Override
        public void clear(int reason) {
            cleared.add(reason);
        }

        long lastExpiry() {
            return published.get(published.size() - 1);
        }
    }
}
