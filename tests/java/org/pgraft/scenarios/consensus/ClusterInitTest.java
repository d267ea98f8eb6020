package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** An interrupted cluster init is completed automatically at the next start of the servers. */
final class ClusterInitTest extends ClusterTest {
    /** Times between the start and the crash of all servers. */
    private static final List<Integer> CRASH_MILLIS = List.of(500, 1300);

    @Test
    void when_all_servers_stop_during_cluster_init_then_the_next_start_completes_it() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        startServers(cluster);
        Await.until(
                "two are members",
                () -> cluster.nodes().stream().filter(ClusterInitTest::isMember).count() >= 2);
        TestCluster.inParallel(cluster.nodes(), node -> {
            node.stop("fast");
            return null;
        });
        assertForms(cluster);
    }

    @Test
    void when_all_servers_crash_during_cluster_init_then_the_next_start_completes_it() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        for (int millis : CRASH_MILLIS) {
            startServers(cluster);
            Thread.sleep(millis);
            cluster.nodes().forEach(TestNode::kill);
            assertForms(cluster);
            reset(cluster);
        }
    }

    @Test
    void when_all_workers_are_killed_during_cluster_init_then_it_is_completed() throws Exception {
        killAtSteps(3);
    }

    @Test
    void when_one_worker_is_killed_during_cluster_init_then_it_is_completed() throws Exception {
        killAtSteps(1);
    }

    /**
     * Repeats the cluster init. Each time, workers are killed at a later durable step, until the init completes before
     * that step. PostgreSQL restarts killed workers. Only the first ten steps are all tested, because there are many.
     *
     * @param killed number of workers to kill
     */
    private void killAtSteps(int killed) throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        Map<TestNode, FaultyDisk> disks = new HashMap<>();
        for (TestNode node : cluster.nodes().subList(0, killed)) {
            disks.put(node, FaultyDisk.install(node));
        }
        int crashes;
        int steps = 0;
        do {
            for (FaultyDisk disk : disks.values()) {
                disk.killAfter(steps);
            }
            startServers(cluster);
            assertWorks(cluster);
            crashes = disks.values().stream().mapToInt(FaultyDisk::failedCalls).sum();
            disks.values().forEach(FaultyDisk::repair);
            reset(cluster);
            steps += steps < 10 ? 1 : steps / 3;
        } while (crashes > 0);
        assertTrue(steps > 1, "no worker was killed");
    }

    private static void startServers(TestCluster cluster) throws Exception {
        TestCluster.inParallel(cluster.nodes(), node -> {
            node.startServer();
            return null;
        });
    }

    private static void assertForms(TestCluster cluster) throws Exception {
        startServers(cluster);
        assertWorks(cluster);
    }

    private static void assertWorks(TestCluster cluster) throws Exception {
        for (TestNode node : cluster.nodes()) {
            Await.until(node + " has the extension", () -> {
                try (Session session = node.connect()) {
                    session.run("CREATE EXTENSION IF NOT EXISTS pgraft");
                    return true;
                }
            });
        }
        cluster.leader();
        Await.until("a write succeeds", () -> {
            cluster.node(1).put("key", "value");
            return true;
        });
        for (TestNode node : cluster.nodes()) {
            TestCluster.awaitLocal(node, "key", "value");
        }
        Await.until("three members", () -> cluster.node(1).number("SELECT count(*) FROM pgraft_get_nodes()") == 3);
    }

    private static boolean isMember(TestNode node) {
        return node.host()
                        .run("grep", "-q", "member=true", node.data() + "/pgraft.identity")
                        .status()
                == 0;
    }

    /** Stops the servers and deletes their cluster data. */
    private static void reset(TestCluster cluster) throws Exception {
        TestCluster.inParallel(cluster.nodes(), node -> {
            node.stop("fast");
            node.host()
                    .run("rm", "-rf", node.engineData(), node.data() + "/pgraft.identity")
                    .orFail("rm");
            return null;
        });
    }
}
