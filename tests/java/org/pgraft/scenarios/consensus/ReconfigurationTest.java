package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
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

/** Membership changes under load, with crashed members, and during a network partition. */
final class ReconfigurationTest extends ClusterTest {
    @Test
    @Tag("ci")
    void when_members_change_under_load_then_no_write_is_lost() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        TestNode first = cluster.leader();
        List<TestNode> staying = cluster.others(first);
        TestNode fourth = cluster.addWaitingNode();
        TestNode fifth = cluster.addWaitingNode();
        Load load = Load.during(staying, 4, writing -> {
            writing.awaitMore(20);
            assertTrue(add(staying.get(0), fourth));
            assertMembers(staying, List.of(1, 2, 3, 4));
            writing.awaitMore(20);

            transfer(first, staying.get(0));
            writing.awaitMore(20);
            transfer(staying.get(0), first);
            writing.awaitMore(20);

            fourth.kill();
            assertTrue(replace(staying.get(1), fourth, fifth), "replace a crashed member");
            assertMembers(staying, List.of(1, 2, 3, 5));
            assertTrue(replace(staying.get(1), fourth, fifth), "a repeated replacement succeeds");
            writing.awaitMore(20);

            // Removes the leader. Its sessions get an error.
            assertTrue(first.truth("SELECT pgraft_remove_node(?)", first.number()));
            assertMembers(staying, ids(staying, fifth));
            try (Session session = first.connect()) {
                session.run("SET pgraft.command_timeout = '2s'");
                SQLException failure = session.failure("SELECT pgraft_kv_put('from', 'outside')");
                assertTrue(List.of("55000", "PGR01").contains(failure.getSQLState()), failure::getMessage);
            }
            writing.awaitMore(20);
            assertTrue(staying.get(0).truth("SELECT pgraft_remove_node(5)"));
            assertMembers(staying, ids(staying));
            writing.awaitMore(20);
        });
        assertEquals(0, load.errors(), "no write on a remaining member failed");
        load.assertKept(staying);
        TestCluster.assertSameStores(staying);
        LeaseInterval.assertDisjoint(List.of(staying.get(0), staying.get(1), first, fifth));
    }

    @Test
    void when_one_of_three_members_is_down_then_only_changes_that_keep_a_majority_are_allowed() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        TestNode added = cluster.addWaitingNode();
        TestNode down = cluster.others(cluster.leader(), added).get(0);
        List<TestNode> running = cluster.others(down, added);
        down.kill();
        TestNode leader = TestCluster.leaderAmong(running);
        TestNode follower = cluster.others(down, added, leader).get(0);
        Await.until(
                "the leader knows that " + down + " is down",
                () -> leader.text("SELECT health FROM pgraft.cluster_health WHERE member = ?", down.number())
                        .equals("unreachable"));
        Load load = Load.during(running, 2, writing -> {
            for (String statement : List.of(
                    "SELECT pgraft_remove_node(" + follower.number() + ")",
                    "SELECT pgraft_remove_node(" + leader.number() + ")",
                    "SELECT pgraft_add_node(" + added.sqlArguments() + ")",
                    "SELECT pgraft_replace_node(" + follower.number() + ", " + added.sqlArguments() + ")")) {
                for (TestNode node : running) {
                    try (Session session = node.connect()) {
                        SQLException failure = session.failure(statement);
                        assertEquals("55000", failure.getSQLState(), () -> statement + ": " + failure.getMessage());
                        assertTrue(
                                failure.getMessage().contains("would leave the cluster without a majority"),
                                failure::getMessage);
                    }
                }
            }
            assertMembers(running, List.of(1, 2, 3));
            assertTrue(replace(follower, down, added));
            writing.awaitMore(20);
        });
        assertEquals(0, load.errors());
        List<TestNode> members = List.of(leader, follower, added);
        assertMembers(members, ids(members));
        load.assertKept(members);

        down.start();
        assertNotMember(down);
        TestCluster.assertSameStores(members);
        // All three members run, so the change is allowed.
        assertTrue(leader.truth("SELECT pgraft_remove_node(?)", added.number()));
        assertMembers(running, ids(running));
    }

    @Test
    void when_members_change_during_a_partition_then_isolated_members_catch_up() throws Exception {
        TestCluster cluster = cluster(5, Map.of("pgraft.command_timeout", "30s"));
        cluster.isolationObstacle().ifPresent(why -> Assumptions.abort(why));
        TestNode added = cluster.addWaitingNode();
        TestNode leader = cluster.leader();
        List<TestNode> followers = cluster.others(leader, added);
        TestNode replaced = followers.get(0);
        TestNode isolated = followers.get(1);
        List<TestNode> majority = List.of(leader, followers.get(2), followers.get(3));
        cluster.isolate(replaced);
        cluster.isolate(isolated);
        Load load = Load.during(majority, 3, writing -> {
            writing.awaitMore(20);
            try (Session session = isolated.connect()) {
                session.run("SET pgraft.command_timeout = '2s'");
                SQLException failure = session.failure("SELECT pgraft_remove_node(?)", leader.number());
                assertTrue(List.of("PGR01", "08007").contains(failure.getSQLState()), failure::getMessage);
            }
            assertTrue(replace(majority.get(1), replaced, added));
            writing.awaitMore(20);
            cluster.heal();
            List<TestNode> members = new ArrayList<>(majority);
            members.add(isolated);
            members.add(added);
            assertMembers(members, ids(members));
            writing.awaitMore(20);
        });
        List<TestNode> members = new ArrayList<>(majority);
        members.add(isolated);
        members.add(added);
        load.assertKept(members);
        TestCluster.assertSameStores(members);
        assertNotMember(replaced);
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    private static void transfer(TestNode from, TestNode to) throws Exception {
        assertTrue(from.truth("SELECT pgraft_transfer_leadership(?)", to.number()));
        Await.until(to + " leads", to::leads);
    }

    private static boolean add(TestNode on, TestNode added) throws SQLException {
        return on.truth("SELECT pgraft_add_node(" + added.sqlArguments() + ")");
    }

    private static boolean replace(TestNode on, TestNode old, TestNode added) throws SQLException {
        return on.truth("SELECT pgraft_replace_node(?, " + added.sqlArguments() + ")", old.number());
    }

    private static void assertNotMember(TestNode node) throws Exception {
        assertFalse(node.leads());
        try (Session session = node.connect()) {
            session.run("SET pgraft.command_timeout = '2s'");
            String state =
                    session.failure("SELECT pgraft_kv_put('from', 'outside')").getSQLState();
            assertTrue(List.of("55000", "PGR01").contains(state), () -> node + " gave " + state);
        }
    }

    private static List<Integer> ids(List<TestNode> nodes, TestNode... more) {
        List<TestNode> all = new ArrayList<>(nodes);
        all.addAll(List.of(more));
        return all.stream().map(TestNode::number).sorted().toList();
    }

    private static void assertMembers(List<TestNode> nodes, List<Integer> ids) throws Exception {
        for (TestNode node : nodes) {
            Await.value(
                    node + " has the members " + ids,
                    () -> node.rows("SELECT node_id FROM pgraft_get_nodes() ORDER BY 1").stream()
                            .map(row -> Integer.valueOf(row.get(0)))
                            .toList(),
                    ids::equals);
        }
    }
}
