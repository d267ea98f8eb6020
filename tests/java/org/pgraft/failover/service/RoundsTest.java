package org.pgraft.failover.service;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.pgraft.common.ManualScheduler;
import org.pgraft.config.FailoverSettings;
import org.pgraft.failover.Desired;
import org.pgraft.failover.Desired.Action;
import org.pgraft.failover.FailoverState;
import org.pgraft.failover.FlushedWal;
import org.pgraft.failover.LeaderView;
import org.pgraft.failover.ServerReport;
import org.pgraft.failover.ServerReport.Member;
import org.pgraft.failover.ServerReport.Role;
import org.pgraft.failover.ServerReport.Serving;
import org.pgraft.failover.ServerReport.Upstream;
import org.pgraft.failover.ServerReport.UserData;
import org.pgraft.failover.WalEnd;
import org.pgraft.failover.condition.Activity;
import org.pgraft.failover.condition.Obstacle;

/** When rounds run. Times are in milliseconds. */
final class RoundsTest {
    private final ManualScheduler thread = new ManualScheduler();
    private long interval = 50;
    private int count;
    private final Rounds rounds = new Rounds(() -> {
        count++;
        return interval;
    });

    private int countAt(long millis) {
        thread.runDue(TimeUnit.MILLISECONDS.toNanos(millis));
        return count;
    }

    @Test
    void when_a_round_ends_then_it_decides_when_the_next_one_begins() {
        rounds.begin(thread);
        assertEquals(1, countAt(0));
        assertEquals(1, countAt(49));
        interval = 200;
        assertEquals(2, countAt(50));
        assertEquals(2, countAt(249));
        assertEquals(3, countAt(250));
    }

    @Test
    void when_a_round_is_requested_then_it_runs_at_once_and_replaces_the_regular_one() {
        rounds.begin(thread);
        countAt(0);
        rounds.request();
        rounds.request();
        assertEquals(2, countAt(30));
        assertEquals(2, countAt(79));
        assertEquals(3, countAt(80));
    }

    private static boolean isRare(
            Action action, boolean receiving, long lossMax, boolean served, boolean ledElsewhere) {
        final ServerReport standby = new ServerReport(
                new Member(2, "10.0.0.2:5432", 100),
                7,
                0,
                UserData.NONE,
                Role.STANDBY,
                2,
                true,
                true,
                new WalEnd(2, 500),
                new Upstream(receiving, 0),
                Serving.NONE);
        return Rounds.isRare(
                standby,
                new Desired(2, action, Activity.STARTING),
                FailoverState.INITIAL.withLossMax(lossMax),
                new LeaderView(0, 5, served, 0, 0, Obstacle.NONE, false, Map.of(), Map.of(), FlushedWal.NONE),
                ledElsewhere);
    }

    @Test
    void when_a_standby_follows_a_primary_that_serves_clients_then_rounds_are_rare() {
        final long none = FailoverSettings.NO_LOSS;
        assertTrue(isRare(Action.FOLLOW, true, none, true, true));

        assertFalse(isRare(Action.COPY, true, none, true, true), "the server is not a standby yet");
        assertFalse(isRare(Action.FOLLOW, false, none, true, true), "the primary is silent");
        assertFalse(isRare(Action.FOLLOW, true, 100, true, true), "commits do not wait for standbys");
        assertFalse(isRare(Action.FOLLOW, true, none, false, true), "the primary does not serve clients");
        assertFalse(isRare(Action.FOLLOW, true, none, true, false), "this node leads, or there is no leader");
    }
}
