package org.pgraft.database.leader;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.pgraft.database.rules.FailoverReport;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.protocol.PgraftException;

/** What other threads of the leader see while a report arrives. */
final class ReportArrivalTest extends FailoverLeaderFixture {
    private static final int STANDBY = 3;

    private final List<ServerReport> seen = new ArrayList<>();

    private void reportFlushed(long position, boolean promotable) throws PgraftException {
        final ServerReport report = server(STANDBY, Role.STANDBY)
                .promised(state.epoch())
                .ready(true)
                .promotable(promotable)
                .end(state.epoch(), position)
                .flushed(position)
                .build();
        final FlushedWal known = FlushedWal.NONE.with(STANDBY, report.flushedEnd());
        leader.answer(new FailoverReport(report, false, 0, known).encode(), state, ALL, nanos(LEASE));
    }

    @Test
    void when_a_report_causes_a_round_then_the_round_sees_all_of_it() throws PgraftException {
        reportFlushed(500, false);
        round = () -> seen.add(leader.cluster(state, ALL).reports().get(STANDBY));

        reportFlushed(600, true);

        assertEquals(1, seen.size(), "rounds");
        assertFalse(seen.get(0).outdated(), "the last report was compared with the WAL of the new one");
        assertEquals(600, seen.get(0).end().position());
    }
}
