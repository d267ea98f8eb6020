package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;

/** What heartbeats replace between the rare reports of idle nodes. */
final class RareReportsTest extends FailoverLeaderFixture {
    @Test
    void when_the_primary_is_on_the_node_of_the_leader_then_heartbeats_renew_its_lease() {
        assertEquals(0, leader.renewOwn(1, state, nanos(LEASE)), "it has not reported yet");
        reportPrimary();
        for (int i = 0; i < 4; i++) {
            assertEquals(nanos(300), leader.renewOwn(1, state, nanos(300)));
            assertEquals(LEASE, passUntilChange(LEASE));
        }
        assertEquals(0, leader.renewOwn(2, state, nanos(LEASE)), "a standby");
        assertEquals(0, leader.renewOwn(1, state, nanos(LEASE)), "the next report is overdue");
    }

    @Test
    void when_replication_is_asynchronous_then_only_reports_renew_the_lease() {
        state = state.withLossMax(100);
        reportPrimary();
        assertEquals(0, leader.renewOwn(1, state, nanos(LEASE)));
    }

    @Test
    void when_an_election_is_proposed_then_heartbeats_no_longer_renew_the_lease() {
        fault = Fault.CONNECTIONS;
        receiving = true;
        reportPrimary();
        assertTrue(passUntilChange(LEASE) < LEASE);
        assertEquals(0, leader.renewOwn(1, state, nanos(LEASE)));
        state = next().orElseThrow();
        assertEquals(0, leader.renewOwn(1, state, nanos(LEASE)));
    }

    /** A standby reports once, and then responds to heartbeats for some time. Returns how long its report counts. */
    private long countsFor(long connected, long respondsFor) {
        final long start = now;
        report(2, Role.STANDBY, LEASE);
        while (report(1, Role.PRIMARY, LEASE, false).servers().containsKey(2)) {
            now += STEP;
            if (now - start <= respondsFor) {
                leader.responded(2, nanos(connected), nanos(now));
            }
        }
        return now - start;
    }

    @Test
    void when_a_standby_falls_silent_then_its_report_expires_after_the_last_response() {
        assertEquals(500 + EXPIRY, countsFor(0, 500));
    }

    @Test
    void when_a_standby_only_responds_then_its_report_expires_after_the_next_one_was_due() {
        assertEquals(FailoverLeader.REPORT_MILLIS_MAX + EXPIRY, countsFor(0, 60_000));
    }

    @Test
    void when_a_standby_has_a_new_connection_then_its_responses_repeat_only_a_report_that_still_counts() {
        assertEquals(500 + EXPIRY, countsFor(now + 1, 500));
        leader.responded(2, nanos(now), nanos(now));
        assertFalse(report(1, Role.PRIMARY, LEASE, false).servers().containsKey(2));
    }
}
