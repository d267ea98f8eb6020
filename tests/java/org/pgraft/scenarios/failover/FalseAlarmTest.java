package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FalseAlarm;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** A fault that is shorter than {@code pgraft.election_timeout} does not replace the primary. */
@Tag("ci")
@Tag("timing")
final class FalseAlarmTest extends ClusterTest {
    /** Half of the default timeout. */
    private static final Duration FAULT = Duration.ofMillis(500);

    /** Only the benchmark injects the others: they take longer, or slow down other tests. */
    private static final List<FalseAlarm> ALARMS =
            List.of(FalseAlarm.PAUSE, FalseAlarm.DISK_STALL, FalseAlarm.CONNECTION_RESET);

    private static final long PAUSE_MILLIS = 10;
    private static final int ROWS = 20;

    @Test
    void when_the_node_of_the_primary_has_a_short_fault_then_it_remains_the_primary() throws Exception {
        FailoverCluster cluster = FalseAlarm.start(FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of()));
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        TableLoad.during(cluster, 1, PAUSE_MILLIS, load -> {
                    for (FalseAlarm alarm : ALARMS) {
                        Optional<String> obstacle = alarm.obstacle(cluster);
                        if (obstacle.isPresent()) {
                            System.out.println(alarm + " is skipped: " + obstacle.get());
                            continue;
                        }
                        for (TestNode leader :
                                List.of(primary, cluster.standbys().get(0))) {
                            // otherwise no standby could take over
                            cluster.awaitRecordedQuorum();
                            cluster.makeLeader(leader);
                            load.awaitMore(ROWS);
                            alarm.inject(cluster, primary, FAULT);
                            load.awaitMore(ROWS);
                            cluster.awaitRecordedQuorum();
                            assertEquals(
                                    0,
                                    cluster.newPrimariesAfter(epoch),
                                    "new primaries after " + alarm + " with the leader on " + leader);
                        }
                    }
                })
                .assertKept();
    }
}
