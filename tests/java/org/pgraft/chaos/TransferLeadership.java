package org.pgraft.chaos;

import java.util.Random;
import org.pgraft.harness.TestNode;

/** Transfers leadership. The old leader releases its lease through the log. */
record TransferLeadership(String name) implements Fault {
    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode leader = cluster.leader();
        long term = cluster.term();
        boolean done = leader.truth("SELECT pgraft_transfer_leadership()");
        return new Injection() {
            @Override
            public void heal() {
                // nothing to undo
            }

            @Override
            public String verify() throws Exception {
                long now = cluster.term();
                Injection.require(done && now > term, leader + " is still the leader in term " + term);
                return leader + " transferred leadership, terms " + term + " to " + now;
            }
        };
    }
}
