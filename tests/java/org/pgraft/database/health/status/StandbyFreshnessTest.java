package org.pgraft.database.health.status;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ReportBuilder;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.shared.health.ServerState;

/** A standby that has restarted, and whose store still shows it in the quorum. */
final class StandbyFreshnessTest {
    private static final long PRIMARY_END = 500;
    private static final long MINUTE = TimeUnit.MINUTES.toNanos(1);

    private final FailoverState state = new ThreeServers().state;
    private final StandbyFreshness freshness = new StandbyFreshness();

    @Test
    void when_a_standby_has_started_then_it_must_stream_and_catch_up() {
        freshness.see(standby(false, 400), state, answer(true), 0);
        assertFalse(freshness.hasStreamed());
        assertEquals(ServerState.STARTING, freshness.correct(ServerState.STREAMING, standby(false, 400)));

        freshness.see(standby(true, 400), state, answer(true), 0);
        assertTrue(freshness.hasStreamed());
        assertFalse(freshness.isCurrent(0));

        freshness.see(standby(true, PRIMARY_END), state, answer(true), 0);
        assertTrue(freshness.isCurrent(0));
    }

    @Test
    void when_no_leader_has_answered_then_streaming_is_not_enough() {
        freshness.see(standby(true, PRIMARY_END), state, LeaderView.NONE, 0);
        assertFalse(freshness.hasStreamed());
    }

    @Test
    void when_a_standby_stops_streaming_then_it_stays_current_only_while_there_is_no_primary() {
        freshness.see(standby(true, PRIMARY_END), state, answer(true), 0);
        freshness.see(standby(false, PRIMARY_END), state, answer(false), MINUTE);
        assertTrue(freshness.isCurrent(MINUTE));

        freshness.see(standby(false, PRIMARY_END), state, answer(true), 2 * MINUTE);
        assertFalse(freshness.isCurrent(2 * MINUTE));
        assertTrue(freshness.hasStreamed());
    }

    private LeaderView answer(boolean served) {
        return new LeaderView(
                0,
                state.version(),
                served,
                0,
                0,
                Obstacle.NONE,
                false,
                Map.of(1, new LeaderView.Server(PRIMARY_END, true, false, false, 100, Lacks.NONE, "")),
                Map.of(),
                FlushedWal.NONE);
    }

    private static ServerReport standby(boolean streams, long replayed) {
        return ReportBuilder.standby(2)
                .promised(2)
                .end(2, replayed)
                .upstream(new ServerReport.Upstream(streams, 0))
                .build();
    }
}
