package org.pgraft.chaos;

import java.util.Random;
import java.util.Set;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.TestNode;

/** A full disk, or failing writes and fsyncs. */
record BreakDisk(String name, boolean full) implements Fault {
    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.FAULTY_DISK);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode node = cluster.randomNode(random);
        FaultyDisk disk = cluster.disk(node);
        if (full) {
            disk.fill();
        } else {
            disk.fail(random.nextBoolean() ? "wtcr" : "s", "/");
        }
        return new Injection() {
            @Override
            public void heal() {
                disk.repair();
            }

            @Override
            public String verify() throws NoEffect {
                int failed = disk.failedCalls();
                Injection.require(failed > 0, "no system call of " + node + " failed");
                return failed + " system calls on " + node + " failed";
            }
        };
    }
}
