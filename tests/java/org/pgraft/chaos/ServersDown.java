package org.pgraft.chaos;

import java.util.List;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Servers that are down until the end of a fault. */
record ServersDown(List<TestNode> servers, List<TestNode> running, String description) implements Injection {
    /** Kills servers in parallel. */
    static ServersDown kill(List<TestNode> servers, Killer killer, String description) throws Exception {
        TestCluster.inParallel(servers, server -> {
            killer.kill(server);
            return null;
        });
        return new ServersDown(
                servers, servers.stream().filter(TestNode::running).toList(), description);
    }

    /** A way to kill a server. */
    @FunctionalInterface
    interface Killer {
        void kill(TestNode server) throws Exception;
    }

    @Override
    public void heal() throws Exception {
        TestCluster.inParallel(servers, server -> {
            server.start();
            return null;
        });
    }

    @Override
    public String verify() throws NoEffect {
        Injection.require(running.isEmpty(), "still running: " + running);
        return description;
    }
}
