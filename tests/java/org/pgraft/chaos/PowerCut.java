package org.pgraft.chaos;

import java.util.List;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestNode;

/** A power failure of all nodes, or in half of the rounds only of the leader. Data that was not synced is lost. */
record PowerCut(String name, boolean alwaysAll) implements Fault {
    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.FAULTY_DISK);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        List<TestNode> servers = !alwaysAll && random.nextBoolean() ? List.of(cluster.leader()) : cluster.nodes();
        return ServersDown.kill(servers, server -> cluster.disk(server).cutPower(), "power failure of " + servers);
    }
}
