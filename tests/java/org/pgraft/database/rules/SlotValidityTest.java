package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.Promotion.Reason;

/** Which logical slots a primary invalidates. The WAL of n2 ends at 500, and that of n3 at 400. */
final class SlotValidityTest {
    private final ThreeServers servers = new ThreeServers();

    private void elect(int node, Reason reason, long lostCommits) {
        servers.openElection();
        servers.state = servers.state.grantAlone(servers.reports.get(node), 0, reason, lostCommits);
    }

    private long firstValid() {
        return SlotValidity.firstValid(servers.state);
    }

    @Test
    void when_an_election_loses_nothing_then_all_slots_stay_valid() {
        servers.openElection();
        servers.grant(2);
        assertEquals(0, firstValid());
    }

    @Test
    void when_an_operator_accepts_a_loss_then_the_earlier_slots_end_also_on_the_next_primary() {
        elect(3, Reason.FORCED, Promotion.UNKNOWN);
        assertEquals(401, firstValid());

        elect(2, Reason.LOST, 0);
        assertEquals(401, firstValid());
    }

    @Test
    void when_an_asynchronous_election_can_lose_commits_then_the_earlier_slots_end() {
        elect(2, Reason.SWITCHOVER, 0);
        assertEquals(0, firstValid());

        elect(3, Reason.LOST, Promotion.UNKNOWN);
        assertEquals(401, firstValid());
    }

    @Test
    void when_a_former_primary_takes_over_again_then_only_its_leftover_slots_end() {
        elect(3, Reason.SWITCHOVER, 0);
        elect(3, Reason.RESTARTED, 0);
        assertEquals(0, SlotValidity.firstValidLocal(servers.state, 3));

        elect(2, Reason.LOST, 0);
        elect(3, Reason.LOST, 0);
        assertEquals(0, SlotValidity.firstValidLocal(servers.state, 3), "n2 has never admitted clients");

        elect(2, Reason.SWITCHOVER, 0);
        servers.state = servers.state.withOutage(1000);
        assertEquals(0, SlotValidity.firstValidLocal(servers.state, 2), "it can have created slots as a standby");

        servers.reports.put(
                3, ReportBuilder.standby(3).end(servers.state.epoch(), 900).build());
        elect(3, Reason.LOST, 0);
        elect(3, Reason.RESTARTED, 0);
        assertEquals(501, SlotValidity.firstValidLocal(servers.state, 3));
        assertEquals(0, firstValid());
    }

    @Test
    void when_a_loss_ends_the_wal_before_the_leftover_slots_then_new_slots_are_valid() {
        elect(3, Reason.SWITCHOVER, 0);
        elect(2, Reason.SWITCHOVER, 0);
        servers.state = servers.state.withOutage(1000);
        elect(3, Reason.FORCED, Promotion.UNKNOWN);
        assertEquals(401, SlotValidity.firstValidLocal(servers.state, 3));
    }

    @Test
    void when_the_data_is_restored_then_the_earlier_slots_end() {
        elect(3, Reason.RESTORED, Promotion.UNCOUNTABLE);
        assertEquals(401, firstValid());
    }

    @Test
    void when_a_working_primary_turns_out_to_be_outdated_then_its_present_slots_end_but_no_later_ones() {
        elect(3, Reason.LOST, 0);
        final long epoch = servers.state.epoch();
        assertEquals(0, firstValid());

        servers.state =
                servers.state.with(servers.state.promotion(epoch).orElseThrow().asOutdated());
        servers.reports.put(3, ReportBuilder.primary(3).end(epoch, 900).build());
        assertEquals(Long.MAX_VALUE, firstValid());

        servers.state =
                SlotValidity.notice(servers.state, servers.reports.get(3)).orElseThrow();
        assertEquals(901, firstValid());
        assertEquals(Optional.empty(), SlotValidity.notice(servers.state, servers.reports.get(3)));

        elect(2, Reason.LOST, 0);
        assertEquals(901, firstValid(), "the next primary has copies of the slots");
    }
}
