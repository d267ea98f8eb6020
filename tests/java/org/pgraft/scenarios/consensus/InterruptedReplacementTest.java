package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * A replacement adds a node and removes another. If it is interrupted at any moment, the cluster still works and the
 * same call completes the replacement.
 */
final class InterruptedReplacementTest extends ClusterTest {
    private static final int ROUNDS = 3;
    private static final int STEP_MILLIS = 120;

    @Test
    void when_the_leader_crashes_during_a_replacement_then_the_same_call_completes_it() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        List<TestNode> members = new ArrayList<>(cluster.nodes());
        int interrupted = 0;
        for (int round = 0; round < ROUNDS; round++) {
            TestNode added = cluster.addWaitingNode();
            TestNode leader = TestCluster.leaderAmong(members);
            List<TestNode> followers =
                    members.stream().filter(node -> !node.equals(leader)).toList();
            TestNode caller = followers.get(0);
            TestNode old = followers.get(1);
            String call = replacement(old, added);
            CompletableFuture<Boolean> first = CompletableFuture.supplyAsync(() -> truth(caller, call));
            Thread.sleep((long) round * STEP_MILLIS);
            interrupted += first.isDone() ? 0 : 1;
            leader.kill();
            awaitResult(first);
            leader.start();

            Await.until("node " + old.number() + " is replaced", () -> caller.truth(call));
            members.remove(old);
            members.add(added);
            assertMembers(members);
            caller.put("round", String.valueOf(round));
            assertEquals(String.valueOf(round), added.get("round"));
            old.stop("fast");
        }
        TestCluster.assertSameStores(members);
        LeaseInterval.assertDisjoint(members);
        assertTrue(interrupted > 0, "each replacement was complete before the leader crashed");
    }

    @Test
    void when_the_new_node_was_already_added_then_the_call_removes_the_old_one() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        TestNode leader = cluster.leader();
        TestNode caller = cluster.others(leader).get(0);
        TestNode added = cluster.addWaitingNode();
        assertTrue(caller.truth("SELECT pgraft_add_node(" + added.sqlArguments() + ")"));

        // The old node leads, so leadership must be transferred during the replacement.
        assertTrue(caller.truth(replacement(leader, added)));
        assertMembers(cluster.others(leader));
        assertTrue(caller.truth(replacement(leader, added)), "a repeated replacement succeeds");
    }

    @Test
    void when_the_old_node_was_already_removed_then_the_call_adds_the_new_one() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        TestNode down = cluster.follower();
        List<TestNode> running = cluster.others(down);
        down.kill();
        TestNode added = cluster.addWaitingNode();
        added.stop("fast");
        TestNode caller = running.get(0);
        try (Session session = caller.connect()) {
            session.run("SET pgraft.command_timeout = '3s'");
            SQLException failure = session.failure(replacement(down, added));
            assertEquals("08001", failure.getSQLState(), failure::getMessage);
            assertTrue(failure.getMessage().contains("could not connect to the new server"), failure::getMessage);
        }
        assertMembers(running, ids(cluster.others(added)), "the old member stays if the new node is unreachable");

        added.start();
        added.awaitState("WAITING");
        assertTrue(caller.truth("SELECT pgraft_remove_node(?)", down.number()));
        assertMembers(running);
        running.get(1).put("two", "are enough");
        assertTrue(caller.truth(replacement(down, added)));
        List<TestNode> members = new ArrayList<>(running);
        members.add(added);
        assertMembers(members);
        TestCluster.assertSameStores(members);
    }

    @Test
    void when_the_new_node_was_added_but_is_down_then_the_old_one_is_not_removed() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        TestNode old = cluster.follower();
        TestNode caller = cluster.leader();
        TestNode added = cluster.addWaitingNode();
        assertTrue(caller.truth("SELECT pgraft_add_node(" + added.sqlArguments() + ")"));
        added.kill();
        Await.until(
                "the leader knows that " + added + " is down",
                () -> caller.text("SELECT health FROM pgraft.cluster_health WHERE member = ?", added.number())
                        .equals("unreachable"));
        try (Session session = caller.connect()) {
            SQLException failure = session.failure(replacement(old, added));
            assertEquals("55000", failure.getSQLState(), failure::getMessage);
            assertTrue(failure.getMessage().contains(old.name() + " was not removed: "), failure::getMessage);
        }
        assertMembers(List.of(caller, old), ids(cluster.nodes()), "four members");

        added.start();
        Await.until(added + " is reachable again", () -> caller.truth(replacement(old, added)));
        assertMembers(cluster.others(old));
    }

    @Test
    void when_one_of_two_members_is_replaced_then_the_cluster_has_two_members() throws Exception {
        TestCluster cluster = cluster(2, Map.of("pgraft.command_timeout", "30s"));
        TestNode old = cluster.leader();
        TestNode caller = cluster.others(old).get(0);
        TestNode added = cluster.addWaitingNode();
        assertTrue(caller.truth(replacement(old, added)));
        assertMembers(List.of(caller, added));
        added.put("two", "again");
        assertEquals("again", caller.get("two"));
    }

    /** The call returns true or fails with an expected error: outcome unknown or not done. */
    private static void awaitResult(CompletableFuture<Boolean> call) {
        try {
            assertTrue(call.join());
        } catch (CompletionException e) {
            SQLException failure = (SQLException) e.getCause();
            assertTrue(
                    List.of("08007", "PGR01", "55000", "08001").contains(failure.getSQLState()), failure::getMessage);
        }
    }

    private static boolean truth(TestNode on, String sql) {
        try {
            return on.truth(sql);
        } catch (SQLException e) {
            throw new CompletionException(e);
        }
    }

    private static String replacement(TestNode old, TestNode added) {
        return "SELECT pgraft_replace_node(" + old.number() + ", " + added.sqlArguments() + ")";
    }

    private static List<Integer> ids(List<TestNode> nodes) {
        return nodes.stream().map(TestNode::number).sorted().toList();
    }

    private static List<Integer> memberIds(TestNode node) throws SQLException {
        return node.rows("SELECT node_id FROM pgraft_get_nodes() ORDER BY 1").stream()
                .map(row -> Integer.valueOf(row.get(0)))
                .toList();
    }

    private static void assertMembers(List<TestNode> members) throws Exception {
        assertMembers(members, ids(members), "members");
    }

    private static void assertMembers(List<TestNode> nodes, List<Integer> ids, String what) throws Exception {
        for (TestNode node : nodes) {
            Await.value(what + ": " + node + " has the members " + ids, () -> memberIds(node), ids::equals);
        }
    }
}
