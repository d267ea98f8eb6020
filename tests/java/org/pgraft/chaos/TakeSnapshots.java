package org.pgraft.chaos;

import java.util.List;
import java.util.Random;
import org.pgraft.harness.TestCluster;

/** Takes snapshots on all nodes, at the start and at the end of the fault. */
record TakeSnapshots(String name) implements Fault {
    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        List<Long> before = indexes(cluster);
        take(cluster);
        return new Injection() {
            @Override
            public void heal() throws Exception {
                take(cluster);
            }

            @Override
            public String verify() throws Exception {
                List<Long> after = indexes(cluster);
                for (int i = 0; i < before.size(); i++) {
                    Injection.require(after.get(i) > before.get(i), "no new snapshot: " + before + ", " + after);
                }
                return "snapshot indexes " + before + " before, " + after + " after";
            }
        };
    }

    private static void take(ChaosCluster cluster) throws Exception {
        TestCluster.inParallel(cluster.nodes(), node -> node.number("SELECT pgraft_snapshot()"));
    }

    private static List<Long> indexes(ChaosCluster cluster) throws Exception {
        return TestCluster.inParallel(
                cluster.nodes(), node -> node.number("SELECT coalesce(snapshot_index, 0) FROM pgraft_node_status()"));
    }
}
