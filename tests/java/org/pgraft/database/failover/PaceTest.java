package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.database.rules.ReportBuilder.server;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.Desired.Action;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.node.settings.FailoverSettings;

/** Which servers may run their rounds rarely. */
final class PaceTest {
    private static final long END = 500;

    private FailoverState state = FailoverState.INITIAL.withLossMax(FailoverSettings.NO_LOSS);
    private boolean served = true;
    private boolean leads;
    private boolean ledElsewhere;
    private int priority = 100;
    private long now;

    private Pace slowest(Role role, Action action, Upstream upstream, Serving serving) {
        final ServerReport own = server(2, role)
                .priority(priority)
                .promised(state.epoch())
                .end(state.epoch(), END)
                .upstream(upstream)
                .serving(serving)
                .build();
        return Pace.slowest(
                own,
                new Desired(state.epoch(), action, Activity.STARTING),
                state,
                new LeaderView(0, 5, served, 0, 0, Obstacle.NONE, false, Map.of(), Map.of(), FlushedWal.NONE),
                leads,
                ledElsewhere,
                now);
    }

    private Pace ofStandby(Action action, boolean receiving) {
        return slowest(Role.STANDBY, action, new Upstream(receiving, 0), Serving.NONE);
    }

    private Pace ofPrimary(Action action, long flushedByStandby) {
        return slowest(
                Role.PRIMARY,
                action,
                Upstream.NONE,
                new Serving(0, 0, 0, true, Map.of(1, new ServerReport.Standby(flushedByStandby, 0))));
    }

    @Test
    void when_a_standby_follows_a_primary_that_serves_clients_then_it_may_be_idle() {
        assertEquals(Pace.STEADY, ofStandby(Action.FOLLOW, true), "there is no leader");
        ledElsewhere = true;
        assertEquals(Pace.IDLE, ofStandby(Action.FOLLOW, true));
        assertEquals(Pace.FAST, ofStandby(Action.COPY, true), "the server is not a standby yet");
        assertEquals(Pace.STEADY, ofStandby(Action.FOLLOW, false), "the primary is silent");
        served = false;
        assertEquals(Pace.STEADY, ofStandby(Action.FOLLOW, true), "the primary does not serve clients");
        assertEquals(Pace.FAST, ofStandby(Action.PROMOTE, false), "its reports renew its lease");
        leads = true;
        assertEquals(Pace.FAST, ofStandby(Action.FOLLOW, false), "this node elects the next primary");
    }

    @Test
    void when_heartbeats_renew_the_lease_of_the_primary_then_it_may_be_idle() {
        leads = true;
        assertEquals(Pace.IDLE, ofPrimary(Action.NONE, END));
        assertEquals(Pace.STEADY, ofPrimary(Action.NONE, END - 1), "a commit can wait for a standby");
        assertEquals(Pace.FAST, ofPrimary(Action.HAND_OVER, END));
        now = Pace.LATE_NANOS + 1;
        assertEquals(Pace.STEADY, ofPrimary(Action.NONE, END), "a standby is silent");
    }

    @Test
    void when_another_node_leads_then_the_primary_needs_its_rounds_for_the_lease() {
        ledElsewhere = true;
        assertEquals(Pace.FAST, ofPrimary(Action.NONE, END));
    }

    @Test
    void when_a_server_does_not_see_all_commits_then_it_is_never_idle() {
        ledElsewhere = true;
        priority = FailoverSettings.WITNESS;
        assertEquals(Pace.STEADY, ofStandby(Action.NONE, false));
        priority = 100;
        state = state.withLossMax(100);
        assertEquals(Pace.FAST, ofStandby(Action.FOLLOW, true));
    }
}
