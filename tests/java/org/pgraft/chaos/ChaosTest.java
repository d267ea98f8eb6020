package org.pgraft.chaos;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.harness.LogsOnFailure;

/** "make chaos": injects random faults for a configurable time. */
@Tag("chaos")
@ExtendWith(LogsOnFailure.class)
final class ChaosTest {
    @Test
    void when_faults_are_injected_then_all_responses_are_consistent_and_the_cluster_recovers() throws Exception {
        ChaosRun.run(Options.fromProperties(false));
    }
}
