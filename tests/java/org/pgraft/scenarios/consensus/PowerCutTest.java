package org.pgraft.scenarios.consensus;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Load;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** No acknowledged write is lost in a power cut, which loses all data that was not synced. */
final class PowerCutTest extends ClusterTest {
    @Test
    @Tag("ci")
    void when_all_nodes_lose_power_under_load_then_no_acknowledged_write_is_lost() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            for (int round = 0; round < 2; round++) {
                running.awaitMore(200);
                TestCluster.inParallel(List.copyOf(disks.values()), disk -> {
                    disk.cutPower();
                    return null;
                });
                running.slowDown();
                cluster.startAll();
                cluster.leader();
            }
            running.awaitMore(50);
        });
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
    }

    @Test
    void when_leaders_lose_power_one_by_one_then_no_acknowledged_write_is_lost() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of("pgraft.snapshot_interval", "200")));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            for (int round = 0; round < 3; round++) {
                running.awaitMore(150);
                TestNode leader = cluster.leader();
                disks.get(leader).cutPower();
                running.awaitMore(50);
                running.slowDown();
                leader.start();
                cluster.leader();
            }
            running.awaitMore(50);
        });
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    private static Map<TestNode, FaultyDisk> start(TestCluster cluster) throws Exception {
        Map<TestNode, FaultyDisk> disks = new LinkedHashMap<>();
        for (TestNode node : cluster.nodes()) {
            disks.put(node, FaultyDisk.install(node));
        }
        cluster.bootstrap();
        return disks;
    }
}
