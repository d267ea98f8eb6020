package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Promotions that take longer than the first time limit of 10 seconds. */
final class PromotionTest extends ClusterTest {
    private FailoverCluster clusterWithSlowPromotions() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of("recovery_end_command", "sleep 12"));
        closeAfterTest(cluster.cluster());
        return cluster;
    }

    @Test
    void when_the_first_promotion_takes_long_then_a_new_cluster_waits_for_it() throws Exception {
        try (Session session = clusterWithSlowPromotions().connect()) {
            session.run("CREATE TABLE item (number int)");
        }
    }

    @Test
    void when_all_promotions_take_long_then_another_server_takes_over_with_more_time() throws Exception {
        FailoverCluster cluster = clusterWithSlowPromotions();
        try (Session session = cluster.awaitSession()) {
            session.run("CREATE TABLE item AS SELECT generate_series(1, 1000) AS number");
        }
        TestNode failed = cluster.primary();
        cluster.kill(failed);
        assertNotEquals(failed, cluster.primary());
        cluster.start(failed);
        cluster.assertSameData();
    }
}
