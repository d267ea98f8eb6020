package org.pgraft.chaos.database;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.chaos.Options;
import org.pgraft.harness.LogsOnFailure;

/** About two minutes of {@link DatabaseChaosTest}, with the same faults in each run. */
@Tag("cluster")
@Tag("timing") // the faults must outlast the timeouts, and the recovery has a time limit
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(LogsOnFailure.class)
@Tag("ci")
final class BriefDatabaseChaosTest {
    /** The pause and the partition are long enough for a failover, and a server is killed during each command. */
    private static final long SEED = 648;

    @Test
    void when_a_cluster_of_init_and_join_has_faults_then_no_commit_is_lost() throws Exception {
        DatabaseChaosRun.run(Options.brief(
                SEED,
                "database_power_cut_primary",
                "database_isolate_primary",
                "database_pause_primary",
                "database_replace",
                "database_rotate"));
    }
}
