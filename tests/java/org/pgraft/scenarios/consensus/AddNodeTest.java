package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Load;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** A new node catches up before it votes. Writes continue if the new node fails meanwhile. */
final class AddNodeTest extends ClusterTest {
    /** Size of the store, in values of 1 MB. Large enough that catching up takes a while. */
    private static final int STORED_MEGABYTES = 100;

    private static final String HEALTH =
            "SELECT isleader || ' ' || islearner || ' ' || health FROM pgraft.cluster_health WHERE member = ?";

    /** Faults of the new node while it catches up. */
    private enum Fault {
        STOPPED,
        ISOLATED,
        KILLED
    }

    @Test
    void when_a_new_node_fails_while_it_catches_up_then_it_is_not_added() throws Exception {
        TestCluster cluster = filled();
        List<TestNode> members = cluster.nodes();
        boolean canIsolate = cluster.isolationObstacle().isEmpty();
        Load load = Load.during(members, 3, writing -> {
            for (Fault fault : Fault.values()) {
                if (fault == Fault.ISOLATED && !canIsolate) {
                    continue;
                }
                TestNode added = cluster.addWaitingNode();
                long worker = added.worker();
                CompletableFuture<SQLException> addition = whileCatchingUp(cluster, added, "60s");
                inject(cluster, added, worker, fault);
                int before = writing.count();
                SQLException failure = addition.join();

                assertEquals("55000", failure.getSQLState(), () -> fault + ": " + failure.getMessage());
                assertTrue(failure.getMessage().contains("was not added: it stopped responding"), failure::getMessage);
                assertTrue(writing.count() > before, fault + ": nothing was written during the addition");
                assertMembers(cluster.node(1), List.of(1, 2, 3));
                // The view is refreshed several times a second.
                Await.until(
                        added + " is no longer listed",
                        () -> cluster.leader().rows(HEALTH, added.number()).isEmpty());
                repair(cluster, added, fault);
                if (fault == Fault.KILLED) {
                    added.stop("immediate");
                } else {
                    added.kill();
                }
            }
        });
        assertEquals(0, load.errors(), "no write failed");
        load.assertKept(members);
    }

    @Test
    void when_catching_up_takes_longer_than_the_call_then_a_repeated_call_waits_for_it() throws Exception {
        TestCluster cluster = filled();
        TestNode added = cluster.addWaitingNode();
        TestNode follower = cluster.others(cluster.leader(), added).get(0);
        Load load = Load.during(List.of(cluster.node(1), cluster.node(2), cluster.node(3)), 3, writing -> {
            long worker = added.worker();
            CompletableFuture<SQLException> addition;
            try (Session session = follower.connect()) {
                // The leader keeps a quarter of this time for its response.
                session.run("SET pgraft.command_timeout = '4s'");
                addition = whileCatchingUp(cluster, added, "8s");
                inject(cluster, added, worker, Fault.STOPPED);
                // Other changes wait, and their error names the reason. At once, because the addition ends if the
                // leader changes.
                SQLException busy = session.failure("SELECT pgraft_remove_node(3)");
                assertEquals("PGR01", busy.getSQLState(), busy::getMessage);
                assertTrue(busy.getMessage().contains("node 4 is catching up"), busy::getMessage);
            }
            // A login to the stopped server would take so long that the addition fails.
            TestNode leader = TestCluster.leaderAmong(cluster.others(added));
            assertEquals(
                    "false true",
                    leader.text("SELECT isleader || ' ' || islearner FROM pgraft.cluster_health WHERE member = 4"));
            SQLException first = addition.join();
            assertEquals("08007", first.getSQLState(), first::getMessage);
            assertTrue(
                    first.getMessage().contains("node 4 is not a member yet: it is still catching up"),
                    first::getMessage);
            assertMembers(leader, List.of(1, 2, 3));
            repair(cluster, added, Fault.STOPPED);
            Await.until("a repeated call adds the node", () -> add(follower, added));
            assertTrue(add(cluster.node(1), added), "adding a member again succeeds");
        });
        assertEquals(0, load.errors());
        for (TestNode node : cluster.nodes()) {
            assertMembers(node, List.of(1, 2, 3, 4));
        }
        assertEquals("f", cluster.leader().text("SELECT islearner FROM pgraft.cluster_health WHERE member = 4"));
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
    }

    @Test
    void when_a_new_node_is_removed_while_it_catches_up_then_it_is_not_added() throws Exception {
        TestCluster cluster = filled();
        List<TestNode> members = cluster.nodes();
        TestNode added = cluster.addWaitingNode();
        Load load = Load.during(members, 3, writing -> {
            long worker = added.worker();
            CompletableFuture<SQLException> addition = whileCatchingUp(cluster, added, "60s");
            inject(cluster, added, worker, Fault.STOPPED);
            assertTrue(cluster.follower().truth("SELECT pgraft_remove_node(4)"));
            assertTrue(
                    List.of("55000", "08007").contains(addition.join().getSQLState()),
                    () -> addition.join().getMessage());
            writing.awaitMore(20);
            repair(cluster, added, Fault.STOPPED);
        });
        TestNode leader = TestCluster.leaderAmong(members);
        assertMembers(leader, List.of(1, 2, 3));
        assertFalse(added.leads());
        try (Session session = leader.connect()) {
            assertTrue(session.truth("SELECT pgraft_remove_node(4)"), "removing a node that is not a member succeeds");
            SQLException again = session.failure(
                    "SELECT pgraft_add_node(4, ?, ?)",
                    added.host().address(),
                    added.host().raftPort());
            assertEquals("55000", again.getSQLState(), again::getMessage);
        }
        load.assertKept(members);
        TestCluster.assertSameStores(members);
    }

    @Test
    void when_the_leader_crashes_while_a_new_node_catches_up_then_the_call_can_be_repeated() throws Exception {
        TestCluster cluster = filled();
        TestNode leader = cluster.leader();
        TestNode added = cluster.addWaitingNode();
        List<TestNode> rest = cluster.others(leader, added);
        long worker = added.worker();
        CompletableFuture<SQLException> addition = whileCatchingUp(cluster, added, rest.get(0), "20s");
        inject(cluster, added, worker, Fault.STOPPED);
        leader.kill();
        SQLException failure = addition.join();
        assertTrue(List.of("55000", "08007", "PGR01", "08001").contains(failure.getSQLState()), failure::getMessage);
        assertMembers(TestCluster.leaderAmong(rest), List.of(1, 2, 3));

        repair(cluster, added, Fault.STOPPED);
        leader.start();
        Await.until("a repeated call adds the node", () -> add(rest.get(1), added));
        for (TestNode node : cluster.nodes()) {
            assertMembers(node, List.of(1, 2, 3, 4));
        }
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    /** Three members with a large store. */
    private TestCluster filled() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "30s"));
        try (Session session = cluster.leader().connect()) {
            for (int i = 0; i < STORED_MEGABYTES; i++) {
                session.run("SELECT pgraft_kv_put(?, repeat('v', 1000000))", "large/" + i);
            }
        }
        return cluster;
    }

    private CompletableFuture<SQLException> whileCatchingUp(TestCluster cluster, TestNode added, String timeout)
            throws Exception {
        return whileCatchingUp(cluster, added, cluster.follower(), timeout);
    }

    /** Starts to add a node and returns once it catches up. The result is the error of the call. */
    private static CompletableFuture<SQLException> whileCatchingUp(
            TestCluster cluster, TestNode added, TestNode on, String timeout) throws Exception {
        TestNode leader = cluster.leader();
        CompletableFuture<SQLException> failure = CompletableFuture.supplyAsync(() -> {
            try (Session session = on.connect()) {
                session.run("SET pgraft.command_timeout = '" + timeout + "'");
                return session.failure(
                        "SELECT pgraft_add_node(?, ?, ?)",
                        added.number(),
                        added.host().address(),
                        added.host().raftPort());
            } catch (SQLException e) {
                throw new CompletionException(e);
            }
        });
        try (Session session = leader.connect()) {
            Await.promptly(added + " catches up", () -> {
                if (failure.isDone()) {
                    throw new AssertionError("the call failed before the node caught up: " + failure.join());
                }
                return !session.rows(
                                "SELECT 1 FROM pgraft_members() WHERE node_id = ? AND NOT is_voter", added.number())
                        .isEmpty();
            });
        }
        return failure;
    }

    private static void inject(TestCluster cluster, TestNode added, long worker, Fault fault) {
        switch (fault) {
            case STOPPED -> {
                // Stop the worker first, before it has caught up.
                added.signal(worker, "STOP");
                added.processes().forEach(pid -> added.signal(pid, "STOP"));
            }
            case ISOLATED -> cluster.isolate(added);
            case KILLED -> added.kill();
        }
    }

    private static void repair(TestCluster cluster, TestNode added, Fault fault) throws Exception {
        switch (fault) {
            case STOPPED -> added.processes().forEach(pid -> added.signal(pid, "CONT"));
            case ISOLATED -> cluster.heal();
            case KILLED -> added.start();
        }
    }

    private static boolean add(TestNode on, TestNode added) throws SQLException {
        return on.truth(
                "SELECT pgraft_add_node(?, ?, ?)",
                added.number(),
                added.host().address(),
                added.host().raftPort());
    }

    private static void assertMembers(TestNode node, List<Integer> ids) throws Exception {
        Await.value(
                node + " has the members " + ids,
                () -> node.rows("SELECT node_id FROM pgraft_get_nodes() ORDER BY 1").stream()
                        .map(row -> Integer.valueOf(row.get(0)))
                        .toList(),
                ids::equals);
    }
}
