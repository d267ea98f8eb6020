package org.pgraft.chaos;

import java.util.Random;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;

/** Ends the worker of a node with a signal. PostgreSQL restarts the worker. */
record SignalWorker(String name, String signal) implements Fault {
    @Override
    public boolean crashesProcesses() {
        return true;
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode node = cluster.randomNode(random);
        long worker = node.worker();
        node.signal(worker, signal);
        return new Injection() {
            @Override
            public void heal() throws Exception {
                Await.until("the worker has restarted on " + node, () -> node.worker() != worker);
            }

            @Override
            public String verify() throws Exception {
                long next = node.worker();
                Injection.require(next != worker, "worker " + worker + " of " + node + " is still running");
                return "SIG" + signal + " to worker " + worker + " of " + node + "; new worker " + next;
            }
        };
    }
}
