package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.LeasePublisher;

/** The published leader lease, and the history of the intervals during which the node held it. */
final class LeaseWordTest {
    private final SharedArea area = new SharedArea();
    private long now = 1000;
    private long wall = 1_700_000_000_000L;
    private final LeaseWord word = new LeaseWord(area.shared(), area.layout(), () -> now, () -> wall);

    @Test
    void when_the_lease_is_published_then_sessions_see_it_and_an_interval_starts() {
        word.publish(7, 1500);

        assertEquals(7, area.status("lease_term"));
        assertEquals(1500, area.status("lease_expiry_ns"));
        assertEquals(1, area.leasesCounted());
        assertInterval(0, 7, 1000, 1500, 0);
        assertEquals(1_700_000_000_000L, area.lease(0, "from_wall_ms"));
    }

    @Test
    void when_another_store_is_opened_then_reads_under_the_lease_use_it_at_once() {
        word.publishStore(5);
        assertEquals(5, area.status("store_generation"));
        word.publish(7, 1500);
        assertEquals(5, area.status("store_generation"));
    }

    @Test
    void when_the_lease_is_renewed_in_time_then_the_interval_continues() {
        word.publish(7, 1500);
        now = 1499;
        wall += 1;
        word.publish(7, 1999);
        now = 1600;
        word.publish(7, 2100);

        assertEquals(2100, area.status("lease_expiry_ns"));
        assertEquals(1, area.leasesCounted());
        assertInterval(0, 7, 1000, 2100, 0);
        assertEquals(1_700_000_000_000L, area.lease(0, "from_wall_ms"), "the start does not change");
    }

    @Test
    void when_the_lease_expired_before_the_renewal_then_a_new_interval_starts() {
        word.publish(7, 1500);
        now = 1500;
        word.publish(7, 2000);

        assertEquals(2, area.leasesCounted());
        assertInterval(0, 7, 1000, 1500, 0);
        assertInterval(1, 7, 1500, 2000, 0);
        assertEquals(2000, area.status("lease_expiry_ns"));
    }

    @Test
    void when_the_lease_expires_before_it_is_published_then_there_is_no_interval() {
        now = 1500;
        word.publish(7, 1500);
        assertEquals(0, area.leasesCounted());

        word.publish(7, 2000);
        now = 2100;
        word.publish(7, 2050);
        assertEquals(1, area.leasesCounted());
        assertInterval(0, 7, 1500, 2000, 0);
        assertEquals(2000, area.status("lease_expiry_ns"));
    }

    @Test
    void when_the_term_changes_then_a_new_interval_starts() {
        word.publish(7, 1500);
        now = 1100;
        word.publish(8, 1600);

        assertEquals(8, area.status("lease_term"));
        assertEquals(1600, area.status("lease_expiry_ns"));
        assertEquals(2, area.leasesCounted());
        assertInterval(1, 8, 1100, 1600, 0);
    }

    @Test
    void when_the_lease_is_revoked_then_the_interval_ends() {
        word.publish(7, 1500);
        now = 1200;
        word.clear(LeasePublisher.CLEARED);

        assertEquals(0, area.status("lease_expiry_ns"));
        assertInterval(0, 7, 1000, 1200, area.c.constant("PGRAFT_LEASE_CLEARED"));
    }

    @Test
    void when_the_lease_is_released_then_the_history_records_the_release() {
        word.publish(7, 1500);
        now = 1200;
        word.clear(LeasePublisher.RELEASED);

        assertInterval(0, 7, 1000, 1200, area.c.constant("PGRAFT_LEASE_RELEASED"));
    }

    @Test
    void when_the_lease_is_published_after_a_revocation_then_a_new_interval_starts() {
        word.publish(7, 1500);
        now = 1200;
        word.clear(LeasePublisher.CLEARED);
        now = 1300;
        word.publish(7, 1800);

        assertEquals(2, area.leasesCounted());
        assertInterval(0, 7, 1000, 1200, area.c.constant("PGRAFT_LEASE_CLEARED"));
        assertInterval(1, 7, 1300, 1800, 0);
        assertEquals(1800, area.status("lease_expiry_ns"));
    }

    @Test
    void when_the_lease_expired_before_the_revocation_then_the_interval_keeps_its_end() {
        word.publish(7, 1500);
        now = 1700;
        word.clear(LeasePublisher.CLEARED);

        assertEquals(0, area.status("lease_expiry_ns"));
        assertInterval(0, 7, 1000, 1500, 0);
    }

    @Test
    void when_the_lease_is_cleared_twice_then_the_first_time_counts() {
        word.publish(7, 1500);
        now = 1200;
        word.clear(LeasePublisher.RELEASED);
        now = 1300;
        word.clear(LeasePublisher.CLEARED);

        assertInterval(0, 7, 1000, 1200, area.c.constant("PGRAFT_LEASE_RELEASED"));
    }

    @Test
    void when_there_is_no_lease_then_clearing_it_adds_no_history() {
        word.clear(LeasePublisher.CLEARED);

        assertEquals(0, area.leasesCounted());
        assertInterval(0, 0, 0, 0, 0);
    }

    @Test
    void when_a_worker_crashed_as_the_leader_then_the_next_worker_clears_its_lease() {
        word.publish(7, 1500);
        final LeaseWord next = new LeaseWord(area.shared(), area.layout(), () -> now, () -> wall);
        next.clear(LeasePublisher.CLEARED);
        assertEquals(0, area.status("lease_expiry_ns"));

        next.publish(9, 1900);
        assertEquals(2, area.leasesCounted(), "the history continues");
        assertInterval(1, 9, 1000, 1900, 0);
    }

    @Test
    void when_the_history_is_full_then_the_oldest_intervals_are_overwritten() {
        final int ring = (int) area.c.constant("PGRAFT_LEASE_HISTORY_MAX");
        for (int term = 1; term <= ring + 2; term++) {
            now = term * 10_000L;
            word.publish(term, now + 500);
        }
        now += 100;
        word.clear(LeasePublisher.CLEARED);

        assertEquals(ring + 2, area.leasesCounted());
        assertInterval(0, ring + 1, (ring + 1) * 10_000L, (ring + 1) * 10_000L + 500, 0);
        assertInterval(1, ring + 2, now - 100, now, area.c.constant("PGRAFT_LEASE_CLEARED"));
        assertInterval(2, 3, 30_000, 30_500, 0);
        assertInterval(ring - 1, ring, ring * 10_000L, ring * 10_000L + 500, 0);
        assertEquals(0, area.memory.getInt(area.member(0, "node_id")), "wrote past the end of the history");
    }

    @Test
    void when_publishing_a_new_term_is_interrupted_then_the_old_lease_has_ended() {
        final LeaseWord failing = new LeaseWord(area.shared(), area.layout(), () -> now, () -> {
            throw new IllegalStateException("interrupted");
        });
        word.publish(7, 1500);

        assertThrows(IllegalStateException.class, () -> failing.publish(8, 1600));
        assertEquals(0, area.status("lease_expiry_ns"), "no lease between two terms");
    }

    private void assertInterval(int place, long term, long from, long until, long ended) {
        assertEquals(term, area.lease(place, "term"), "term of interval " + place);
        assertEquals(from, area.lease(place, "from_ns"), "begin of interval " + place);
        assertEquals(until, area.lease(place, "until_ns"), "end of interval " + place);
        assertEquals(ended, area.lease(place, "ended"), "how interval " + place + " ended");
    }
}
