package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Load;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** No acknowledged write is lost when postmasters are killed or restarted. */
final class CrashTest extends ClusterTest {
    @Test
    void when_the_leader_is_killed_then_the_next_leader_has_all_data() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode killed = cluster.leader();
        for (int i = 0; i < 20; i++) {
            cluster.node(i % 3 + 1).put("key/" + i, "value " + i);
        }
        killed.kill();
        TestNode next = TestCluster.leaderAmong(cluster.others(killed));

        for (int i = 0; i < 20; i++) {
            assertEquals("value " + i, next.get("key/" + i));
        }
        next.put("meanwhile", "written");
        killed.start();
        TestCluster.awaitLocal(killed, "meanwhile", "written");
        for (int i = 0; i < 20; i++) {
            assertEquals("value " + i, killed.localGet("key/" + i));
        }
        cluster.assertSameStores();
    }

    @Test
    void when_a_follower_is_killed_then_it_catches_up_after_its_restart() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode killed = cluster.follower();
        killed.kill();
        for (int i = 0; i < 50; i++) {
            cluster.leader().put("key/" + i, "value " + i);
        }
        killed.start();
        TestCluster.awaitLocal(killed, "key/49", "value 49");
        assertEquals(50, killed.number("SELECT count(*) FROM pgraft_kv_list('key/')"));
        cluster.assertSameStores();
    }

    @Test
    void when_all_nodes_are_killed_at_once_then_no_acknowledged_write_is_lost() throws Exception {
        TestCluster cluster = cluster(3);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            running.awaitMore(200);
            TestCluster.inParallel(cluster.nodes(), node -> {
                node.kill();
                return null;
            });
            running.slowDown();
            cluster.startAll();
            cluster.leader();
            running.awaitMore(50);
        });
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
    }

    @Test
    void when_nodes_are_killed_and_restarted_under_load_then_no_acknowledged_write_is_lost() throws Exception {
        TestCluster cluster = cluster(3);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            running.awaitMore(100);
            TestNode leader = cluster.leader();
            leader.kill();
            running.awaitMore(100);
            running.slowDown();
            leader.start();
            running.awaitMore(100);

            TestNode follower = cluster.follower();
            follower.kill();
            running.awaitMore(100);
            running.slowDown();
            follower.start();
            running.awaitMore(100);

            cluster.leader().restart();
            running.awaitMore(100);
        });
        cluster.leader();
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @Test
    @Tag("ci")
    void when_a_follower_needs_purged_log_entries_then_it_gets_a_snapshot() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.snapshot_interval", "100", "pgraft.max_log_entries", "100"));
        TestNode follower = cluster.follower();
        follower.stop("fast");
        TestNode leader = TestCluster.leaderAmong(cluster.others(follower));
        long lastIndex = leader.number("SELECT last_log_index FROM pgraft_node_status()");
        try (Session session = leader.connect()) {
            for (int i = 0; i < 1000; i++) {
                // Large values fill log segments. The log is purged by whole segments.
                session.run("SELECT pgraft_kv_put(?, repeat(?, 20000))", "key/" + i, "v");
            }
            session.run("SELECT pgraft_kv_put('last', 'of all')");
            session.run("SELECT pgraft_snapshot()");
            // Then the log no longer has the next entry for the follower.
            Await.until(
                    "the log before the snapshot is purged",
                    () -> leader.number("SELECT first_log_index FROM pgraft_node_status()") > lastIndex + 1);
        }
        follower.start();
        TestCluster.awaitLocal(follower, "last", "of all");
        assertEquals(1000, follower.number("SELECT count(*) FROM pgraft_kv_list('key/')"));
        Await.until(
                "the follower has a snapshot",
                () -> follower.number("SELECT coalesce(snapshot_index, 0) FROM pgraft_node_status()") > lastIndex);
        cluster.assertSameStores();
        follower.put("after", "it works");
        assertEquals("it works", leader.get("after"));
    }

    @Test
    void when_all_nodes_stop_normally_then_all_data_is_there_after_the_restart() throws Exception {
        TestCluster cluster = cluster(3);
        cluster.node(1).put("key", "value");
        TestCluster.inParallel(cluster.nodes(), node -> {
            node.stop("fast");
            return null;
        });
        cluster.startAll();
        cluster.leader();
        for (TestNode node : cluster.nodes()) {
            assertEquals("value", node.get("key"));
        }
        cluster.assertSameStores();
    }
}
