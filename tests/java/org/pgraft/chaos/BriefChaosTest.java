package org.pgraft.chaos;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.pgraft.harness.LogsOnFailure;

/** A short version of "make chaos" that is part of the normal test run. */
@Tag("cluster")
@Tag("timing") // the faults must outlast the timeouts, and the recovery has a time limit
@Timeout(value = 8, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(LogsOnFailure.class)
@Tag("ci")
final class BriefChaosTest {
    @Test
    void when_faults_are_injected_then_all_responses_are_consistent_and_the_cluster_recovers() throws Exception {
        ChaosRun.run(Options.brief(
                1, "kill9_leader", "worker_pause", "isolate_leader", "transfer_leadership", "heap_exhaustion"));
    }
}
