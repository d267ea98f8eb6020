package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.Map;

/** Runs attacks of unknown clients on the peer port, and checks that the cluster is not affected. */
public final class PeerPortAttack {
    /** Prevents elections that are only caused by a busy machine. */
    public static final Map<String, String> SETTINGS =
            Map.of("pgraft.election_timeout", "5s", "pgraft.command_timeout", "30s");

    /** Limit for the memory growth of a worker in kB: heap, direct memory and thread stacks. */
    private static final long GROWTH_KB = 160 << 10;

    /** An attack. */
    @FunctionalInterface
    public interface Attack {
        void run(TestCluster cluster) throws Exception;
    }

    /**
     * Runs an attack while clients write on every node. Asserts that no acknowledged write is lost, that leader and
     * term do not change, that no worker restarts or exceeds its memory limit, and that no client gets an error.
     */
    public static void run(TestCluster cluster, Attack attack) throws Exception {
        TestNode leader = cluster.leader();
        long term = leader.number("SELECT pgraft_get_term()");
        Map<TestNode, Long> workers = new HashMap<>();
        Map<TestNode, Long> memory = new HashMap<>();
        Load load = Load.during(cluster.nodes(), 3, writing -> {
            writing.awaitMore(100);
            for (TestNode node : cluster.nodes()) {
                workers.put(node, node.worker());
                memory.put(node, ProcessUsage.ofWorker(node).residentKilobytes());
            }
            attack.run(cluster);
            for (TestNode node : cluster.nodes()) {
                long grown = ProcessUsage.ofWorker(node).residentKilobytes() - memory.get(node);
                assertTrue(grown < GROWTH_KB, () -> "the worker of " + node + " grew by " + grown + " kB");
            }
            writing.awaitMore(100);
        });
        assertEquals(0, load.errors(), "failed writes");
        load.assertKept(cluster.nodes());
        assertEquals(leader, cluster.leader());
        assertEquals(term, leader.number("SELECT pgraft_get_term()"), "term");
        for (TestNode node : cluster.nodes()) {
            assertEquals(workers.get(node), node.worker(), "worker of " + node);
            node.awaitState("RUNNING");
        }
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    private PeerPortAttack() {}
}
