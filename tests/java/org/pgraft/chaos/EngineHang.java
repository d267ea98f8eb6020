package org.pgraft.chaos;

import java.util.List;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestNode;

/** A thread of the engine hangs. */
record EngineHang(String name) implements Fault {
    /** Suffixes of the names of threads that a node needs. */
    private static final List<String> ESSENTIAL = List.of(
            "main",
            "pgraft-lease",
            "pgraft-log",
            "pgraft-port",
            "pgraft-calls",
            "pgraft-router",
            "StateMachineUpdater",
            "SegmentedRaftLogWorker");

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.JVM_AGENT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode node = cluster.randomNode(random);
        WorkerCheck workerCheck = WorkerCheck.start(cluster, node);
        String essential = ESSENTIAL.get(random.nextInt(ESSENTIAL.size()));
        String thread = cluster.agent(node).threads().stream()
                .filter(each -> each.endsWith(essential))
                .findFirst()
                .orElseThrow(
                        () -> new AssertionError("no thread of " + node + " has a name that ends with " + essential));
        boolean suspended = cluster.agent(node).suspend(thread);
        return new Injection() {
            @Override
            public void heal() throws Exception {
                if (suspended) {
                    workerCheck.awaitWorkerRestart();
                }
            }

            @Override
            public String description() {
                return thread + " of " + node + " suspended";
            }

            @Override
            public String verify() throws Exception {
                Injection.require(suspended, "thread " + thread + " of " + node + " does not exist");
                return node + ": " + thread + " suspended; " + workerCheck.verify();
            }
        };
    }
}
