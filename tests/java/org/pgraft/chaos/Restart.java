package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.pgraft.harness.TestNode;

/** Restarts servers one after the other. The restarts are complete when {@link #inject} returns. */
record Restart(String name, boolean all) implements Fault {
    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode leader = cluster.leader();
        List<TestNode> order = new ArrayList<>(all ? cluster.nodes() : List.of(leader));
        Map<TestNode, Long> before = postmasters(order);
        for (TestNode node : order) {
            node.restart();
        }
        return new Injection() {
            @Override
            public void heal() {
                // all servers are running
            }

            @Override
            public String verify() throws NoEffect {
                Map<TestNode, Long> after = postmasters(order);
                for (TestNode node : order) {
                    Injection.require(!before.get(node).equals(after.get(node)), node + " was not restarted");
                }
                return "postmasters " + before + " replaced by " + after;
            }
        };
    }

    private static Map<TestNode, Long> postmasters(List<TestNode> nodes) {
        Map<TestNode, Long> pids = new LinkedHashMap<>();
        nodes.forEach(node -> pids.put(node, node.processes().get(0)));
        return pids;
    }
}
