package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ThreeServers;
import org.pgraft.shared.postgres.WalEnd;

/** n2 was elected. Other servers have WAL of its new timeline, but its own report is from before the promotion. */
final class RestoreWatchTest {
    private FailoverState state;
    private ServerReport report;
    private RestoreWatch watch;

    @BeforeEach
    void elect(@TempDir Path data) {
        final ThreeServers servers = new ThreeServers();
        servers.openElection();
        servers.report(2, Role.STANDBY, 100, 500);
        servers.grant(2);
        state = servers.state;
        report = servers.reports.get(2);
        watch = new RestoreWatch(data, FlushedWal.NONE.with(2, new WalEnd(state.epoch(), 600)), known -> {});
    }

    @Test
    void when_the_server_has_started_since_its_promotion_then_it_has_lost_wal() {
        assertTrue(watch.hasLostWal(report, state));
    }

    @Test
    void when_the_server_reports_its_promotion_late_then_it_has_lost_no_wal() {
        watch.preparePromotion(state.epoch());

        assertFalse(watch.hasLostWal(report, state));
    }

    @Test
    void when_the_promotion_was_for_an_earlier_epoch_then_it_is_no_explanation() {
        watch.preparePromotion(state.epoch() - 1);

        assertTrue(watch.hasLostWal(report, state));
    }
}
