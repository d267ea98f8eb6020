package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The cluster follows a list of members, and a scheduler that stops servers does not end its majority. */
final class DeclaredMembersClusterTest extends ClusterTest {
    private static final Map<String, String> SETTINGS =
            Map.of("pgraft.members_file", "../members", "pgraft.stop_wait", "5min");

    private FailoverCluster database;

    private void start() throws Exception {
        database = FailoverCluster.prepared(Data.SAME, SETTINGS);
        closeAfterTest(database.cluster());
        declare(database.nodes());
        database.form();
        database.primary().rows("CREATE TABLE kept AS SELECT 1 AS id");
        database.primary().put("key", "kept");
    }

    private void declare(List<TestNode> members) {
        String list = members.stream()
                .map(node -> node.id() + "=" + node.host().address() + ":"
                        + node.host().raftPort() + "\n")
                .collect(Collectors.joining());
        database.nodes().forEach(node -> node.write(node.data() + "/../members", list));
    }

    private void loseFiles(TestNode node) {
        node.host().run("rm", "-rf", node.engineData()).orFail("rm");
        database.recreate(node);
    }

    private static void requestStop(TestNode node) throws Exception {
        Await.until(
                node + " knows of the lost member",
                () -> node.truth("SELECT bool_or(health = 'unreachable') FROM pgraft_member_health()"));
        stopNeeded(node);
    }

    private static void stopNeeded(TestNode node) throws Exception {
        // The next round of its engine concludes that it is needed, which nothing shows before a shutdown.
        Thread.sleep(2000);
        stopWithoutWaiting(node, "fast");
        Await.until("the shutdown waits", () -> node.logged("the majority needs this member") > 0);
    }

    private static void stopWithoutWaiting(TestNode node, String mode) {
        node.expectFailure();
        node.host()
                .run(node.host().binaries() + "/pg_ctl", "-D", node.data(), "--mode", mode, "--no-wait", "stop")
                .orFail("pg_ctl stop");
    }

    private void awaitVoter(TestNode node) throws Exception {
        Await.until(
                node + " votes and has the data",
                () -> node.truth("SELECT is_voter FROM pgraft_members() WHERE node_id = ?", node.id())
                        && node.number("TABLE kept") == 1
                        && "kept".equals(node.get("key")));
    }

    @Test
    void when_the_primary_loses_its_files_then_it_is_restored_and_a_shutdown_waits_for_it() throws Exception {
        start();
        TestNode lost = database.primary();
        database.kill(lost);
        loseFiles(lost);
        TestNode primary = database.successorOf(lost);
        TestNode standby = database.cluster().others(lost, primary).get(0);
        database.awaitQuorumOf(primary, standby);

        requestStop(standby);
        primary.rows("CREATE TABLE meanwhile ()");

        database.start(lost);
        awaitVoter(lost);
        Await.until("the shutdown continues", () -> !standby.hasProcesses());
        primary.rows("DROP TABLE meanwhile");
    }

    @Test
    void when_a_member_is_listed_removed_and_listed_again_then_it_returns_with_its_database() throws Exception {
        start();
        List<TestNode> first = List.copyOf(database.nodes());
        TestNode added = database.startAnother(SETTINGS);
        declare(database.nodes());
        awaitVoter(added);

        declare(first);
        database.stop(added, "fast");
        Await.until("it is removed", () -> database.primary().number("SELECT count(*) FROM pgraft_members()") == 3);

        long copies = added.logged("copying");
        declare(database.nodes());
        database.start(added);
        awaitVoter(added);
        assertEquals(copies, added.logged("copying"));
    }

    @Test
    void when_two_members_wait_to_stop_then_only_one_stops_after_the_third_has_returned() throws Exception {
        start();
        List<TestNode> waiting = List.of(database.primary(), database.standbys().get(0));
        TestNode third = database.standbys().get(1);
        database.stop(third, "fast");
        database.awaitQuorumOf(waiting.get(0), waiting.get(1));
        for (TestNode node : waiting) {
            requestStop(node);
        }

        database.start(third);
        Await.until("one has stopped", () -> !waiting.stream().allMatch(TestNode::hasProcesses));
        // longer than the turns of all members
        Thread.sleep(18_000);
        assertEquals(1, waiting.stream().filter(TestNode::hasProcesses).count());
        database.primary().rows("DROP TABLE kept");
    }

    @Test
    void when_a_session_delays_a_smart_shutdown_then_another_member_does_not_count_on_that_server() throws Exception {
        start();
        TestNode first = database.standbys().get(0);
        TestNode second = database.standbys().get(1);
        database.awaitReplay();
        try (Session open = first.connect()) {
            stopWithoutWaiting(first, "smart");
            Await.value(
                    "the others know of the shutdown",
                    () -> second.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", first.name()),
                    "waiting to shut down"::equals);
            stopNeeded(second);
            assertTrue(open.truth("SELECT true"));
        }
        Await.until("the first has stopped", () -> !first.hasProcesses());
        database.primary().rows("DROP TABLE kept");
        assertTrue(second.hasProcesses());
    }

    @Test
    void when_the_only_copy_of_a_commit_is_lost_then_the_members_stay_as_they_are() throws Exception {
        start();
        TestNode primary = database.primary();
        List<TestNode> standbys = database.standbys();
        // Without their WAL receivers, the standbys still vote.
        for (TestNode standby : standbys) {
            standby.signal(standby.number("SELECT pid FROM pg_stat_wal_receiver"), "STOP");
        }
        database.awaitQuorumOf(primary);
        primary.rows("CREATE TABLE lost ()");
        database.kill(primary);
        standbys.forEach(database::resume);
        loseFiles(primary);
        database.start(primary);

        TestNode survivor = standbys.get(0);
        String reinstalled = "SELECT count(*) FROM pgraft_member_health() WHERE health = 'reinstalled'";
        Await.until("the loss is known", () -> survivor.number(reinstalled) == 1);
        // several rounds of the leader
        Thread.sleep(4000);
        assertEquals(1, survivor.number(reinstalled));
        assertTrue(survivor.truth("SELECT pg_is_in_recovery()"));
        assertFalse(database.cluster().logs(1000).contains("going to remove"));
    }
}
