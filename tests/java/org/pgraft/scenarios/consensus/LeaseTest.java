package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Load;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * An isolated or frozen leader loses its lease before another node becomes leader. After that, it accepts no write and
 * answers no linearizable read.
 */
final class LeaseTest extends ClusterTest {
    private static final Set<String> REFUSED = Set.of("PGR01", "08007");

    @Test
    @Tag("core")
    void when_the_leader_is_isolated_then_its_lease_expires_before_the_next_begins() throws Exception {
        TestCluster cluster = cluster(3);
        assumeIsolation(cluster);
        TestNode old = cluster.leader();
        old.put("register", "old");
        // No write follows the last commit. In this state, a read through a stale read index would return old data.
        assertEquals("old", old.get("register"));
        cluster.isolate(old);
        TestNode next = TestCluster.leaderAmong(cluster.others(old));
        assertFalse(old.leads(), "two leaders at the same time");
        next.put("register", "new");

        try (Session session = old.connect()) {
            // an outdated value would be returned at once
            session.run("SET pgraft.command_timeout = '500ms'");
            for (int i = 0; i < 5; i++) {
                // "new" is already acknowledged, so no read may return "old".
                assertRefused(session, "SELECT pgraft_kv_get('register')");
                assertRefused(session, "SELECT pgraft_kv_put('cut/" + i + "', 'lost?')");
                assertRefused(session, "SELECT pgraft_kv_compare_and_set('register', 'old', 'stolen')");
                assertRefused(session, "SELECT * FROM pgraft_kv_list('register')");
                assertFalse(session.truth("SELECT pgraft_is_leader()"));
            }
        }
        assertEquals("old", old.localGet("register"));
        try (Session session = old.connect()) {
            session.run("SET pgraft.command_timeout = '500ms'");
            // The argument of a call overrides the setting of the session.
            assertEquals("old", session.text("SELECT pgraft_kv_get('register', consistency => 'local')"));
            assertEquals("old", session.text("SELECT value FROM pgraft_kv_list('register', consistency => 'local')"));
            session.run("SET pgraft.read_consistency = local");
            assertEquals("old", session.text("SELECT pgraft_kv_get('register')"));
            assertRefused(session, "SELECT pgraft_kv_get('register', consistency => 'linearizable')");
            assertRefused(session, "SELECT pgraft_kv_exists('register', consistency => 'linearizable')");
        }

        List<LeaseInterval> leases = LeaseInterval.assertDisjoint(cluster.nodes());
        long oldEnd = leases.stream()
                .filter(lease -> lease.node() == old.number())
                .mapToLong(LeaseInterval::until)
                .max()
                .orElseThrow();
        long newBegin = leases.stream()
                .filter(lease -> lease.node() == next.number())
                .mapToLong(LeaseInterval::from)
                .max()
                .orElseThrow();
        assertTrue(oldEnd <= newBegin, () -> "the old lease ended " + (oldEnd - newBegin) + " ns after the new began");

        cluster.heal();
        TestCluster.awaitLocal(old, "register", "new");
        assertEquals("new", old.get("register"));
        old.put("healed", "yes");
        assertEquals("yes", next.get("healed"));
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @Test
    void when_the_leader_is_isolated_under_load_then_no_acknowledged_write_is_lost() throws Exception {
        TestCluster cluster = cluster(3);
        assumeIsolation(cluster);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            running.awaitMore(100);
            for (int round = 0; round < 2; round++) {
                TestNode old = cluster.leader();
                cluster.isolate(old);
                TestCluster.leaderAmong(cluster.others(old));
                running.awaitMore(100);
                cluster.heal();
                cluster.leader();
                running.awaitMore(100);
            }
        });
        cluster.leader();
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @Test
    void when_a_follower_is_isolated_then_the_leader_stays_and_the_follower_catches_up() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "2s"));
        assumeIsolation(cluster);
        TestNode leader = cluster.leader();
        TestNode isolated = cluster.others(leader).get(0);
        cluster.isolate(isolated);
        leader.put("key", "value");
        try (Session session = isolated.connect()) {
            assertRefused(session, "SELECT pgraft_kv_get('key')");
            assertRefused(session, "SELECT pgraft_kv_put('key', 'other')");
        }
        Await.until(
                "the leader sees that " + isolated + " is unreachable",
                () -> "f"
                        .equals(leader.text(
                                "SELECT reachable FROM pgraft_members() WHERE node_id = ?", isolated.number())));
        cluster.heal();
        TestCluster.awaitLocal(isolated, "key", "value");
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @Test
    void when_all_nodes_are_isolated_then_there_is_no_leader_until_the_network_heals() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "1s"));
        assumeIsolation(cluster);
        cluster.node(1).put("key", "value");
        cluster.nodes().forEach(cluster::isolate);
        Await.until("there is no leader", () -> {
            for (TestNode node : cluster.nodes()) {
                if (node.leads()) {
                    return false;
                }
            }
            return true;
        });
        for (TestNode node : cluster.nodes()) {
            try (Session session = node.connect()) {
                assertRefused(session, "SELECT pgraft_kv_put('key', 'alone')");
                assertRefused(session, "SELECT pgraft_kv_get('key')");
            }
        }
        cluster.heal();
        cluster.leader();
        Await.until("reads work again", () -> cluster.node(2).get("key") != null);
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @Test
    @Tag("core")
    void when_the_worker_of_the_leader_is_frozen_then_another_node_leads() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode frozen = cluster.leader();
        frozen.put("key", "before");
        long worker = frozen.worker();
        try (Session session = frozen.connect()) {
            // The session must not rely on this check of the lease later.
            assertEquals("before", session.text("SELECT pgraft_kv_get('key')"));
            session.run("SET pgraft.command_timeout = '1s'");
            frozen.signal(worker, "STOP");
            TestNode next = TestCluster.leaderAmong(cluster.others(frozen));
            next.put("key", "after");
            // The worker is stopped, so the session sees an outdated status page.
            assertFalse(session.truth("SELECT pgraft_is_leader()"));
            assertRefused(session, "SELECT pgraft_kv_get('key')");
            frozen.signal(worker, "CONT");
            TestCluster.awaitLocal(frozen, "key", "after");
        }
        cluster.leader();
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    private static void assumeIsolation(TestCluster cluster) {
        Assumptions.assumeTrue(
                cluster.isolationObstacle().isEmpty(),
                () -> cluster.isolationObstacle().orElseThrow());
    }

    private static void assertRefused(Session session, String sql) {
        SQLException error = session.failure(sql);
        assertTrue(
                REFUSED.contains(error.getSQLState()),
                () -> sql + " failed with " + error.getSQLState() + ": " + error.getMessage());
    }
}
