package org.pgraft.chaos;

import java.time.Duration;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestNode;

/** The worker of a node temporarily cannot open files or connections. */
record DescriptorExhaustion(String name) implements Fault {
    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.JVM_AGENT);
    }

    /** The fault ends automatically within this time. */
    @Override
    public Duration duration(Random random) {
        return Duration.ofSeconds(6);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode node = cluster.randomNode(random);
        WorkerCheck workerCheck = WorkerCheck.start(cluster, node);
        int seconds = random.nextInt(2, 6);
        cluster.agent(node).exhaustDescriptors(seconds);
        return new Injection() {
            @Override
            public void heal() {
                // the agent restores the limit
            }

            @Override
            public String verify() throws Exception {
                Injection.require(
                        workerCheck.workerRestarted() || cluster.agent(node).descriptorsWereExhausted(),
                        "no failed attempt to open a file on " + node);
                return node + ": no file descriptors for " + seconds + " s; " + workerCheck.verify();
            }
        };
    }
}
