package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.NameServer;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The members know each other by host names. */
final class NameServerTest extends ClusterTest {
    /** A process that waits for a name server cannot be ended. */
    @Test
    void when_no_name_server_responds_and_the_primary_fails_then_a_standby_takes_over() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        NameServer names = NameServer.install(cluster);
        cluster.form();
        TestNode failed = cluster.primary();
        names.stop();
        cluster.kill(failed);
        assertNotEquals(failed, cluster.primary());
        names.start();
        cluster.start(failed);
        cluster.assertSameData();
    }
}
