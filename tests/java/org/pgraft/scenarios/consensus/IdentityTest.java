package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** A node with a lost, old or foreign data directory does not start its engine, and reports the solution. */
final class IdentityTest extends ClusterTest {
    @Test
    void when_the_directory_is_lost_then_the_engine_does_not_start_and_the_node_can_be_replaced() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        TestNode lost = cluster.follower();
        lost.put("key", "value");
        lost.stop("fast");
        lost.host().run("rm", "-rf", lost.engineData()).orFail("rm");
        lost.start();
        awaitMessage(lost, "lost");
        assertFalse(lost.leads());
        assertRefused(lost);
        assertEquals("value", cluster.leader().get("key"), "the other nodes still work");
        cluster.leader().put("others", "continue");
        assertEquals("1", lost.text("SELECT 1"), "PostgreSQL still works");

        // The solution: delete the rest of the old data, then replace the member by this node.
        lost.stop("fast");
        lost.host()
                .run("rm", "-rf", lost.data() + "/pgraft.identity", lost.engineData())
                .orFail("rm");
        lost.start();
        awaitWaiting(
                lost,
                "already exists; run SELECT pgraft_replace_node(" + lost.number() + ", " + lost.sqlArguments() + ")");
        assertTrue(cluster.leader()
                .truth("SELECT pgraft_replace_node(" + lost.number() + ", " + lost.sqlArguments() + ")"));
        TestCluster.awaitLocal(lost, "key", "value");
        cluster.assertSameStores();
    }

    @Test
    void when_an_old_copy_is_started_repeatedly_then_it_is_always_rejected() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode node = cluster.node(3);
        String old = node.host().directory() + "/old";
        node.stop("fast");
        node.host().run("cp", "-a", node.engineData(), old).orFail("cp");
        for (int start = 0; start < 2; start++) {
            node.start();
            node.awaitState("RUNNING");
            node.put("key", "newest");
            node.stop("fast");
        }
        // One member that knows the newer state must be enough.
        cluster.node(1).stop("fast");
        node.host().run("rm", "-rf", node.engineData()).orFail("rm");
        node.host().run("mv", old, node.engineData()).orFail("mv");
        for (int attempt = 0; attempt < 4; attempt++) {
            node.start();
            awaitMessage(node, "old copy");
            assertRefused(node);
            node.stop("fast");
        }
        cluster.node(1).start();
        TestCluster.leaderAmong(List.of(cluster.node(1), cluster.node(2)));
        assertEquals("newest", cluster.node(2).get("key"));
    }

    @Test
    void when_the_directory_is_an_old_copy_then_the_engine_does_not_start() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode node = cluster.follower();
        String old = node.host().directory() + "/old";
        String newest = node.host().directory() + "/newest";
        node.put("key", "old");
        node.stop("fast");
        node.host().run("cp", "-a", node.engineData(), old).orFail("cp");
        node.start();
        node.awaitState("RUNNING");
        node.put("key", "new");
        node.stop("fast");
        node.host().run("mv", node.engineData(), newest).orFail("mv");
        node.host().run("mv", old, node.engineData()).orFail("mv");
        node.start();
        awaitMessage(node, "old copy");
        assertFalse(node.leads());
        assertRefused(node);

        node.stop("fast");
        node.host().run("rm", "-rf", node.engineData()).orFail("rm");
        node.host().run("mv", newest, node.engineData()).orFail("mv");
        node.start();
        TestCluster.awaitLocal(node, "key", "new");
        cluster.assertSameStores();
    }

    @Test
    void when_a_node_with_an_empty_directory_starts_first_then_it_waits_and_is_rejected() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "2s"));
        cluster.node(1).put("key", "value");
        TestNode lost = cluster.node(3);
        stopAll(cluster);
        lost.host()
                .run("rm", "-rf", lost.engineData(), lost.data() + "/pgraft.identity")
                .orFail("rm");
        lost.start();
        awaitWaiting(lost, "all members of pgraft.initial_cluster");
        assertRefused(lost);

        cluster.node(1).start();
        awaitWaiting(lost, "already exists");
        assertFalse(
                cluster.node(1).leads() || lost.leads(), "a node that lost its vote must not help to elect a leader");

        cluster.node(2).start();
        assertEquals(
                "value",
                TestCluster.leaderAmong(List.of(cluster.node(1), cluster.node(2)))
                        .get("key"));
        assertFalse(lost.leads());
    }

    @Test
    void when_a_node_with_an_old_copy_starts_first_then_it_waits_and_is_rejected() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "5s"));
        TestNode node = cluster.node(3);
        String old = node.host().directory() + "/old";
        node.stop("fast");
        node.host().run("cp", "-a", node.engineData(), old).orFail("cp");
        node.start();
        node.awaitState("RUNNING");
        node.put("key", "value");
        stopAll(cluster);
        node.host().run("rm", "-rf", node.engineData()).orFail("rm");
        node.host().run("mv", old, node.engineData()).orFail("mv");
        node.start();
        awaitWaiting(node, "a majority of the members");
        assertRefused(node);

        cluster.node(1).start();
        awaitMessage(node, "old copy");
        cluster.node(2).start();
        assertEquals(
                "value",
                TestCluster.leaderAmong(List.of(cluster.node(1), cluster.node(2)))
                        .get("key"));
        assertFalse(node.leads());
    }

    @Test
    void when_the_directory_is_writable_for_others_then_the_engine_does_not_start() throws Exception {
        TestNode node = cluster(1).node(1);
        node.put("key", "value");
        node.stop("fast");
        node.host().run("chmod", "777", node.engineData()).orFail("chmod");
        node.start();
        awaitMessage(node, "invalid permissions");
        assertRefused(node);

        node.host().run("chmod", "750", node.engineData()).orFail("chmod");
        Await.until("the node leads", node::leads);
        assertEquals("value", node.get("key"));
    }

    @Test
    void when_initial_cluster_lists_a_member_of_another_cluster_then_no_cluster_is_created() throws Exception {
        TestCluster cluster = cluster(3);
        cluster.node(1).put("key", "value");
        TestNode added = cluster.addWaitingNode();
        added.stop("fast");
        for (String name : List.of("pgraft.node_id", "pgraft.address", "pgraft.port")) {
            added.unset(name);
        }
        // Its initial cluster consists of itself and a member of the existing cluster.
        added.set("pgraft.name", "n2");
        added.set(
                "pgraft.initial_cluster",
                cluster.node(1).initialClusterEntry() + ",n2=" + added.host().address() + ":"
                        + added.host().raftPort());
        added.host()
                .run("rm", "-rf", added.engineData(), added.data() + "/pgraft.identity")
                .orFail("rm");
        added.start();
        Await.until(
                "the new node fails or waits",
                () -> List.of("ERROR", "WAITING").contains(added.text("SELECT pgraft_get_worker_state()")));
        assertFalse(added.leads());
        try (Session session = added.connect()) {
            String message = session.failure("SELECT pgraft_init()").getMessage();
            assertTrue(message.contains("already exists"), message);
        }
        assertEquals(3, cluster.leader().number("SELECT num_nodes FROM pgraft_get_cluster_status()"));
        assertEquals("value", cluster.node(2).get("key"));
    }

    private static void stopAll(TestCluster cluster) {
        for (TestNode node : cluster.nodes()) {
            node.stop("immediate");
        }
    }

    private static void awaitWaiting(TestNode node, String reason) throws InterruptedException {
        Await.value(
                node + " waits for " + reason,
                () -> node.text("SELECT worker_state || ': ' || message FROM pgraft_node_status()"),
                message -> message.startsWith("WAITING") && message.contains(reason));
    }

    private static void awaitMessage(TestNode node, String part) throws InterruptedException {
        Await.value(
                node + " reports \"" + part + "\"",
                () -> node.text("SELECT worker_state || ': ' || message FROM pgraft_node_status()"),
                message -> message.startsWith("ERROR") && message.contains(part));
    }

    private static void assertRefused(TestNode node) throws Exception {
        try (Session session = node.connect()) {
            String state =
                    session.failure("SELECT pgraft_kv_put('refused', 'yes')").getSQLState();
            assertTrue(List.of("55000", "PGR01").contains(state), () -> node + " failed with " + state);
        }
    }
}
