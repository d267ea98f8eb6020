package org.pgraft.chaos.database;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.chaos.Options;
import org.pgraft.harness.LogsOnFailure;

/** The part of "make chaos" for failover of PostgreSQL: injects random faults for a configurable time. */
@Tag("chaos")
@ExtendWith(LogsOnFailure.class)
final class DatabaseChaosTest {
    @Test
    void when_faults_are_injected_then_no_commit_is_lost_and_a_primary_takes_over() throws Exception {
        DatabaseChaosRun.run(Options.fromProperties(true));
    }
}
