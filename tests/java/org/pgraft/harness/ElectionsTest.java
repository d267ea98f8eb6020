package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.scenarios.ClusterTest;

/** The harness notices an election that the test has not caused. */
final class ElectionsTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    @Test
    void when_a_primary_fails_without_a_fault_of_the_test_then_the_report_has_the_pauses(FailoverCluster cluster)
            throws Exception {
        TestNode first = cluster.primary();
        cluster.kill(first);
        TestNode second = cluster.successorOf(first);
        cluster.start(first);
        cluster.awaitRecordedQuorum();
        assertEquals(List.of(), Elections.uncaused(cluster.cluster()));

        // The harness does not know what this command does.
        String worker = Long.toString(second.worker());
        second.host().run("kill", "-STOP", worker).orFail("kill");
        cluster.successorOf(second);
        cluster.resume(second);

        Elections.Election election = Elections.uncaused(cluster.cluster()).get(0);
        assertEquals(second.name(), election.primary());
        cluster.awaitRecordedQuorum();
        String report = Elections.report(election, cluster.cluster());
        assertTrue(report.matches("(?s).* " + second + ": \\d{4,} ms in the log.*"), report);
        assertTrue(report.matches("(?s).* " + first + ": [^\n]* since its last start at most [\\d.]+ s.*"), report);

        // Otherwise this test would fail for that election.
        Elections.beginTest();
    }
}
