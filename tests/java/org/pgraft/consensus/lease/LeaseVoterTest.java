package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

/** When a voter last confirmed a lower term. */
class LeaseVoterTest {
    private long now = 100;
    private final LeaseVoter leaseVoter = new LeaseVoter(() -> now);

    private LeaseAck confirmAt(long time, long term) {
        now = time;
        return leaseVoter.confirm(() -> term);
    }

    @Test
    void when_a_voter_has_just_started_then_the_time_of_the_start_counts() {
        assertEquals(new LeaseAck(5, 100), confirmAt(900, 5));
    }

    @Test
    void when_a_higher_term_is_confirmed_then_the_time_of_the_last_lower_one_is_reported() {
        confirmAt(200, 5);
        confirmAt(300, 5);
        assertEquals(new LeaseAck(6, 300), confirmAt(900, 6));
        assertEquals(new LeaseAck(6, 300), confirmAt(950, 6), "confirming the same term again changes nothing");
        assertEquals(new LeaseAck(8, 950), confirmAt(990, 8));
    }

    /** After a crash of the leader, the next one does not wait longer because the disk of a voter is slow. */
    @Test
    void when_a_response_waited_for_the_disk_then_the_arrival_of_the_message_counts() {
        confirmAt(200, 5);
        now = 700;
        assertEquals(5, leaseVoter.confirm(() -> 5, 300).term());
        assertEquals(new LeaseAck(6, 300), confirmAt(900, 6));
        leaseVoter.confirm(() -> 6, 800);
        assertEquals(new LeaseAck(7, 900), confirmAt(950, 7), "a message that arrived earlier changes nothing");
    }

    /** The term is 0 while the log is closed. */
    @Test
    void when_the_term_was_unknown_then_all_earlier_confirmations_count() {
        confirmAt(200, 5);
        assertEquals(0, confirmAt(300, 0).term());
        assertEquals(new LeaseAck(5, 300), confirmAt(400, 5));
    }
}
