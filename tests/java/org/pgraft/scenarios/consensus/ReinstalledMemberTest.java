package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;
import org.postgresql.util.PSQLException;
import org.postgresql.util.ServerErrorMessage;

/** A member that restarts without its engine directory, but with the same settings, can rejoin with one command. */
final class ReinstalledMemberTest extends ClusterTest {
    @Test
    void when_a_member_is_reinstalled_then_it_can_rejoin_with_one_command() throws Exception {
        TestCluster cluster = threeById();
        TestNode leader = cluster.leader();
        TestNode lost = cluster.others(leader).get(0);
        leader.put("key", "value");
        lost.stop("fast");
        lost.host().run("rm", "-rf", lost.data(), lost.engineData()).orFail("rm");
        lost.init();
        lost.start();

        assertRejoins(cluster, leader, lost);
    }

    @Test
    void when_only_the_engine_directory_is_missing_then_the_member_can_rejoin() throws Exception {
        TestCluster cluster = threeById();
        TestNode leader = cluster.leader();
        TestNode lost = cluster.others(leader).get(0);
        leader.put("key", "value");
        lost.rows("CREATE TABLE kept AS SELECT 1 AS one");
        lost.stop("fast");
        // Like after pg_upgrade: the databases exist, but the data directory has no pgraft identity.
        wipe(lost);
        lost.start();

        assertRejoins(cluster, leader, lost);
        assertEquals("1", lost.text("SELECT one FROM kept"));
    }

    @Test
    void when_the_other_members_have_no_leader_then_a_reinstalled_member_creates_no_cluster() throws Exception {
        TestCluster cluster = threeById();
        TestNode lost = cluster.node(3);
        lost.stop("fast");
        cluster.node(2).stop("fast");
        wipe(lost);
        lost.start();
        assertInitRefused(lost);
    }

    @Test
    void when_the_first_node_is_reinstalled_then_it_creates_no_second_cluster() throws Exception {
        TestCluster cluster = cluster(1, Map.of("pgraft.command_timeout", "30s"));
        TestNode first = cluster.node(1);
        first.put("key", "value");
        for (int added = 0; added < 2; added++) {
            assertTrue(first.truth(
                    "SELECT pgraft_add_node(" + cluster.addWaitingNode().sqlArguments() + ")"));
        }
        first.stop("fast");
        wipe(first);
        first.start();

        TestNode leader = TestCluster.leaderAmong(cluster.others(first));
        Await.value(
                "the first node finds its cluster",
                () -> first.text("SELECT message FROM pgraft_node_status()"),
                message -> message.contains("already exists"));
        assertRejoins(cluster, leader, first);
    }

    @Test
    void when_a_reinstalled_member_created_another_cluster_then_the_old_members_report_it() throws Exception {
        TestCluster cluster = threeById();
        TestNode lost = cluster.node(3);
        for (TestNode node : cluster.nodes()) {
            node.stop("fast");
        }
        wipe(lost);
        lost.start();
        assertTrue(lost.truth("SELECT pgraft_init()"), "no other member runs");

        List<TestNode> members = cluster.others(lost);
        for (TestNode node : members) {
            node.start();
        }
        TestNode leader = TestCluster.leaderAmong(members);
        awaitHealth(leader, lost, "reinstalled");
        ServerErrorMessage refused = failure(leader, "SELECT " + command(lost));
        assertTrue(
                refused.getMessage().contains("is a member of another cluster with the same name"), refused::toString);

        lost.stop("fast");
        wipe(lost);
        lost.start();
        lost.awaitState("WAITING");
        assertTrue(leader.truth("SELECT " + command(lost)));
        TestCluster.awaitLocal(lost, "created", "by n1");
    }

    private static void wipe(TestNode node) {
        node.host()
                .run("rm", "-rf", node.data() + "/pgraft.identity", node.engineData())
                .orFail("rm");
    }

    private TestCluster threeById() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.waiting(3));
        TestNode first = cluster.node(1);
        assertTrue(first.truth("SELECT pgraft_init()"));
        first.put("created", "by n1");
        for (TestNode added : cluster.others(first)) {
            assertTrue(first.truth("SELECT pgraft_add_node(" + added.sqlArguments() + ")"));
            TestCluster.awaitLocal(added, "created", "by n1");
        }
        return cluster;
    }

    /** Checks the messages of the members and of the lost node, then lets the lost node rejoin. */
    private static void assertRejoins(TestCluster cluster, TestNode leader, TestNode lost) throws Exception {
        String command = command(lost);
        assertInitRefused(lost);
        assertFalse(lost.leads());
        ServerErrorMessage waits = failure(lost, "SELECT pgraft_kv_get('key')");
        assertTrue(waits.getHint().contains(command), waits::toString);

        ServerErrorMessage refused = failure(leader, "SELECT pgraft_add_node(" + lost.sqlArguments() + ")");
        assertEquals("55000", refused.getSQLState());
        assertTrue(refused.getHint().contains(command), refused::toString);
        awaitHealth(leader, lost, "reinstalled");
        Await.value(
                "the doctor names the command",
                () -> Tool.throughEach(cluster.nodes()).run("doctor").text(),
                findings -> findings.contains("n" + lost.number() + " was reinstalled") && findings.contains(command));

        interrupt(leader, command);
        assertTrue(cluster.others(leader, lost).get(0).truth("SELECT " + command));
        TestCluster.awaitLocal(lost, "key", "value");
        awaitHealth(leader, lost, "healthy");
        assertTrue(leader.truth("SELECT " + command), "it can be repeated");
        lost.put("key", "newer");
        assertEquals("newer", leader.get("key"));
        lost.restart();
        TestCluster.awaitLocal(lost, "key", "newer");
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    /** Lets calls time out at different moments. Each call continues the work of the one before. */
    private static void interrupt(TestNode node, String command) throws Exception {
        try (Session session = node.connect()) {
            for (int millis : List.of(20, 100, 500)) {
                session.run("SET pgraft.command_timeout = " + millis);
                try {
                    session.run("SELECT " + command);
                } catch (SQLException e) {
                    assertTrue(List.of("08007", "55000", "PGR01", "08001").contains(e.getSQLState()), e::toString);
                }
            }
        }
    }

    private static String command(TestNode lost) {
        return "pgraft_replace_node(" + lost.number() + ", " + lost.sqlArguments() + ")";
    }

    private static void assertInitRefused(TestNode lost) throws Exception {
        ServerErrorMessage refused = failure(lost, "SELECT pgraft_init()");
        assertEquals("55000", refused.getSQLState(), refused::toString);
        assertTrue(refused.getHint().contains(command(lost)), refused::toString);
        assertEquals("WAITING", lost.text("SELECT pgraft_get_worker_state()"));
    }

    private static void awaitHealth(TestNode on, TestNode member, String health) throws InterruptedException {
        Await.value(
                member + " is " + health,
                () -> on.text("SELECT health FROM pgraft.cluster_health WHERE member = ?", member.number()),
                health::equals);
    }

    private static ServerErrorMessage failure(TestNode node, String sql) throws Exception {
        try (Session session = node.connect()) {
            return ((PSQLException) session.failure(sql)).getServerErrorMessage();
        }
    }
}
