package org.pgraft.chaos;

import java.util.List;
import java.util.Random;
import org.pgraft.harness.TestNode;

/** Kills postmasters with SIGKILL. The servers stay down until the end of the fault. */
record KillServers(String name, Target target) implements Fault {
    enum Target {
        LEADER,
        FOLLOWER,
        ALL
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        List<TestNode> servers = switch (target) {
            case LEADER -> List.of(cluster.leader());
            case FOLLOWER -> List.of(cluster.randomFollower(random));
            case ALL -> cluster.nodes();
        };
        return ServersDown.kill(servers, TestNode::kill, "postmasters of " + servers + " killed");
    }
}
