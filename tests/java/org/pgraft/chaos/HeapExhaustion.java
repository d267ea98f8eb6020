package org.pgraft.chaos;

import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestNode;

/** Fills the heap of a node's JVM and keeps it full. */
record HeapExhaustion(String name) implements Fault {
    private static final long BYTES_MIN = 1 << 20;

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.JVM_AGENT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode node = cluster.randomNode(random);
        WorkerCheck workerCheck = WorkerCheck.start(cluster, node);
        long taken = cluster.agent(node).exhaustHeap();
        return new Injection() {
            @Override
            public void heal() throws Exception {
                if (!workerCheck.workerRestarted()) {
                    cluster.agent(node).releaseHeap();
                }
            }

            @Override
            public String verify() throws Exception {
                Injection.require(
                        taken > BYTES_MIN, "only " + taken + " bytes of the heap of " + node + " were filled");
                return node + ": " + (taken >> 20) + " MB of the heap filled; " + workerCheck.verify();
            }
        };
    }
}
