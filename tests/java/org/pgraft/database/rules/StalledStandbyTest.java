package org.pgraft.database.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Replay;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.shared.postgres.WalEnd;

/** Elections with standbys that cannot replay the WAL that they have confirmed. */
final class StalledStandbyTest extends PrimaryDecisionFixture {
    private static final WalEnd END = new WalEnd(2, 500);

    private void stall(int node, Role role, Stall stall, WalEnd received) {
        reports.put(
                node,
                server(node, role)
                        .promised(state.epoch())
                        .ready(false)
                        .end(2, 300)
                        .flushed(received.position())
                        .replay(new Replay(received, stall))
                        .build());
    }

    /** The primary is lost, and node 2 has its WAL up to {@link #END}. Returns the winner, or 0. */
    private int failOver(Role role, Stall stall, WalEnd received) {
        reports.remove(1);
        primaryExpired = true;
        decide();
        promise();
        stall(3, role, stall, received);
        decide();
        return state.primary();
    }

    @Test
    void when_the_winner_has_all_that_a_stalled_standby_has_received_then_it_is_elected() {
        assertEquals(2, failOver(Role.STANDBY, Stall.WAITS, END));
    }

    @Test
    void when_the_winner_has_all_that_a_failed_standby_has_received_then_it_is_elected() {
        assertEquals(2, failOver(Role.FAILED, Stall.NONE, END));
    }

    @Test
    void when_a_hanging_standby_has_received_more_then_nobody_is_elected() {
        assertEquals(0, failOver(Role.STANDBY, Stall.HANGS, new WalEnd(2, 501)));
    }

    @Test
    void when_a_hanging_standby_does_not_know_the_end_of_its_wal_then_nobody_is_elected() {
        assertEquals(0, failOver(Role.STANDBY, Stall.HANGS, WalEnd.EMPTY));
    }

    @Test
    void when_a_standby_still_makes_progress_then_the_election_waits_for_it() {
        assertEquals(0, failOver(Role.STANDBY, Stall.NONE, END));
    }

    @Test
    void when_a_hanging_standby_has_not_promised_the_epoch_then_it_does_not_count() {
        stall(3, Role.STANDBY, Stall.HANGS, END);
        reports.remove(1);
        primaryExpired = true;
        assertTrue(decide());
        report(2, Role.STANDBY, END, Upstream.NONE);
        assertFalse(decide());
    }

    @Test
    void when_the_files_of_a_hanging_standby_went_back_in_time_then_it_does_not_count() {
        reports.remove(1);
        primaryExpired = true;
        decide();
        promise();
        stall(3, Role.STANDBY, Stall.HANGS, END);
        final FlushedWal known = FlushedWal.NONE.with(3, new WalEnd(2, 600));
        reports.computeIfPresent(3, (node, server) -> decision.check(server, state, known));
        assertFalse(decide());
    }

    @Test
    void when_a_failed_standby_has_restarted_then_what_it_has_received_decides_whether_it_is_outdated() {
        final ServerReport restarted = server(3, Role.FAILED)
                .ready(false)
                .end(2, 300)
                .flushed(300)
                .replay(new Replay(END, Stall.NONE))
                .build();
        assertFalse(
                decision.check(restarted, state, FlushedWal.NONE.with(3, END)).outdated());
    }

    @Test
    void when_replication_is_asynchronous_then_a_hanging_standby_without_more_wal_is_not_awaited() {
        state = state.withLossMax(1000);
        written = END;
        assertEquals(2, failOver(Role.STANDBY, Stall.HANGS, END));
    }

    @Test
    void when_all_standbys_hang_then_a_primary_with_a_fault_or_a_late_lease_stays() {
        List.of(2, 3).forEach(node -> stall(node, Role.STANDBY, Stall.HANGS, END));
        reports.computeIfPresent(1, (node, server) -> server.withFault(Fault.SPACE));
        assertFalse(decide());
        primaryExpired = true;
        assertFalse(decide());
    }

    @Test
    void when_the_promotion_of_a_successor_fails_then_the_old_primary_is_preferred() {
        state = state.withOrders(state.orders().withSuccessor(2, false));
        ALL.forEach(node -> report(node, Role.STANDBY, END, new Upstream(false, node == 1 ? 0 : 2)));
        final ServerReport restarted = reports.remove(1);
        decide();
        promise();
        decide();
        assertEquals(2, state.primary());

        reports.put(1, restarted);
        promise();
        primaryExpired = true;
        decide();

        assertEquals(1, state.orders().successor());
    }
}
