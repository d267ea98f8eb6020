package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The nodes of initial_cluster form a cluster automatically and elect one leader. */
final class ElectionTest extends ClusterTest {
    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    void when_nodes_start_then_they_agree_on_one_leader(int size) throws Exception {
        TestCluster cluster = cluster(size);
        int id = cluster.agreedLeader();
        TestNode leader = cluster.leader();

        assertEquals(leader.number(), id);
        for (TestNode node : cluster.nodes()) {
            List<String> status = node.rows(
                            "SELECT node_id, leader_id, num_nodes, current_term > 0 FROM pgraft_get_cluster_status()")
                    .get(0);
            assertEquals(List.of(String.valueOf(node.number()), String.valueOf(id), String.valueOf(size), "t"), status);
            if (node == leader) {
                Await.until(node + " has the lease", node::leads);
            } else {
                assertFalse(node.leads(), node + " and is_leader");
            }
        }
        leader.put("who", "leads");
        assertEquals("leads", cluster.node(size).get("who"));
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @ParameterizedTest
    @ValueSource(ints = {5, 7})
    void when_many_nodes_start_then_they_agree_on_one_leader(int size) throws Exception {
        when_nodes_start_then_they_agree_on_one_leader(size);
    }

    @Test
    void when_leadership_is_transferred_then_the_given_node_leads() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode old = cluster.leader();
        TestNode next = cluster.others(old).get(0);
        old.put("before", "1");

        assertTrue(old.truth("SELECT pgraft_transfer_leadership(?)", next.number()));
        Await.until(next + " leads", next::leads);

        assertFalse(old.leads());
        assertEquals("1", next.get("before"));
        old.put("after", "2");
        assertEquals("2", next.get("after"));
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @Test
    void when_the_leader_stops_normally_then_another_node_leads() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode old = cluster.leader();
        old.put("key", "value");
        old.stop("fast");
        TestNode next = TestCluster.leaderAmong(cluster.others(old));

        assertEquals("value", next.get("key"));
        next.put("key", "newer");
        old.start();
        TestCluster.awaitLocal(old, "key", "newer");
        // The stopped node has lost its lease history, which is in shared memory. The leases of the others must be
        // disjoint.
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @Test
    void when_only_one_of_three_nodes_runs_then_there_is_no_leader() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode single = cluster.node(1);
        for (TestNode node : cluster.nodes()) {
            node.stop("fast");
        }
        single.start();
        single.awaitState("WAITING");

        try (Session session = single.connect()) {
            session.run("SET pgraft.command_timeout = '1s'");
            assertEquals(
                    "PGR01", session.failure("SELECT pgraft_kv_put('a', 'b')").getSQLState());
        }
        assertFalse(single.leads());
        assertTrue(LeaseInterval.history(single).isEmpty());

        cluster.node(2).start();
        TestCluster.leaderAmong(List.of(single, cluster.node(2)));
        single.awaitState("RUNNING");
        single.put("a", "b");
        assertEquals("b", cluster.node(2).get("a"));
    }
}
