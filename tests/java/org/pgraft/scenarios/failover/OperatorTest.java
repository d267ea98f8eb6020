package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Folders;

/** What operators decide about failover, on real servers. */
final class OperatorTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    @Test
    void when_failover_is_paused_then_only_the_old_primary_returns(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        primary.rows("CREATE TABLE item AS SELECT 1 AS number");
        cluster.awaitReplay();
        assertTrue(standby.truth("SELECT pgraft_failover_pause()"));
        cluster.kill(primary);
        awaitReason(standby, "no primary: failover is paused, and " + primary.name() + " does not respond");
        assertEquals(null, standby.text("SELECT pgraft_primary()"));
        assertEquals(1, standby.number("SELECT number FROM item"), "standbys can be read");
        awaitRefusal(standby, "failover is paused");

        cluster.start(primary);
        assertEquals(primary, cluster.primary());
        assertTrue(standby.truth("SELECT pgraft_failover_resume()"));
        cluster.awaitRecordedQuorum();
        cluster.kill(primary);
        Await.until("another server takes over", () -> !primary.equals(cluster.primary()));
        Await.until("events report all of this", () -> standby.truth("""
            SELECT count(DISTINCT kind) = 4 FROM pgraft.events
            WHERE kind IN ('failover_paused', 'failover_resumed', 'primary_lost', 'quorum_changed')\
            """));
    }

    @Test
    void when_only_the_lost_primary_has_all_commits_then_an_operator_can_accept_the_loss(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode target = cluster.standbys().get(0);
        PausedReceivers receivers = PausedReceivers.of(cluster);
        // waits until the standbys no longer count
        primary.rows("CREATE TABLE only_here (number int)");
        Await.until("the log warns", () -> primary.log().contains("new commits are only on this server"));
        String explanation = "no primary is available: waiting for " + primary.name();
        long before = target.logged(explanation);
        cluster.kill(primary);
        receivers.end();

        awaitReason(target, "no primary: waiting for " + primary.name());
        Await.until("the log explains it", () -> target.logged(explanation) > before);
        assertTrue(target.truth("""
            SELECT lsn = pg_last_wal_replay_lsn() AND timeline = (SELECT max(epoch) FROM pgraft.failover_history)
              AND priority = 100
            FROM pgraft.failover_status WHERE name = ?\
            """, target.name()), "operators can compare the servers");
        SQLException refused = awaitRefusal(target, "may lack acknowledged commits");
        assertEquals("55000", refused.getSQLState());
        // The other standby can have received one more record.
        assertEquals(
                target.name(),
                target.text("SELECT pgraft_failover(?, accept_data_loss => true, force => true)", target.name()));
        assertEquals(target, cluster.primary());
        assertEquals("forced", target.text("SELECT reason FROM pgraft.failover_history ORDER BY epoch DESC LIMIT 1"));
        assertEquals(null, target.text("SELECT to_regclass('only_here')"));

        cluster.start(primary);
        cluster.awaitStreaming();
        Await.until("the old files stay", () -> primary.log().contains("To delete them: rm -r"));
        assertEquals(1, Folders.of(primary).size());
    }

    @Test
    void when_the_majority_is_lost_then_the_last_server_says_what_is_missing(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        TestNode last = standbys.get(0);
        List<TestNode> lost = cluster.cluster().others(last);
        // the primary last, because otherwise another server could take over before the majority is lost
        cluster.kill(standbys.get(1));
        cluster.kill(primary);
        try (Session session = last.connect()) {
            // the view does not wait that long
            session.run("SET pgraft.command_timeout = '1h'");
            Await.value(
                    "the status names the lost servers",
                    () -> session.rows("""
                        SELECT name, role, state,
                          replace(detail, ': pgraft does not listen there (connection refused)', ''),
                          hint LIKE 'Start PostgreSQL on %'
                        FROM pgraft.failover_status ORDER BY state, name\
                        """),
                    List.of(
                            Arrays.asList(
                                    last.name(),
                                    "standby",
                                    "waiting",
                                    "the cluster has no leader, or this server does not reach it; no response from "
                                            + lost.get(0).name() + ", "
                                            + lost.get(1).name(),
                                    "t"),
                            Arrays.asList(lost.get(0).name(), null, null, null, null),
                            Arrays.asList(lost.get(1).name(), null, null, null, null))::equals);
            assertTrue(session.truth("""
                SELECT lsn = pg_last_wal_replay_lsn() AND timeline IS NOT NULL
                FROM pgraft.failover_status WHERE name = ?\
                """, last.name()));
        }

        cluster.stop(last, "fast");
        cluster.start(last);
        Await.value(
                "after a restart, the server waits for the others",
                () -> last.rows("SELECT name, state FROM pgraft.failover_status"),
                List.of(List.of(last.name(), "waiting"))::equals);

        // it can have commits that no other server has, so clients cannot read it yet
        cluster.stop(last, "fast");
        cluster.start(primary);
        try (Session operator = primary.connect()) {
            assertEquals("57P03", operator.failure("SELECT 1").getSQLState());
        }
        try (Session operator = primary.connect()) {
            operator.run("SELECT pg_reload_conf()");
        }
    }

    @Test
    void when_there_is_a_new_raft_leader_then_requests_wait_until_it_knows_the_servers(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode target = cluster.standbys().get(0);
        for (TestNode leader : cluster.nodes()) {
            assertTrue(primary.truth("SELECT pgraft_transfer_leadership(?)", leader.number()));
            assertEquals(primary.name(), primary.text("SELECT pgraft_primary()"));
        }
        assertTrue(primary.truth(
                "SELECT pgraft_transfer_leadership(?)", cluster.nodes().get(0).number()));
        assertEquals(target.name(), primary.text("SELECT pgraft_switchover(?)", target.name()));
        assertEquals(target, cluster.successorOf(primary));
    }

    /** A program can start the server in another directory than PWD says. */
    @Test
    void when_a_server_was_started_with_a_relative_path_then_it_finds_its_data_after_a_switchover(
            FailoverCluster cluster) throws Exception {
        TestNode server = cluster.standbys().get(0);
        server.stop("fast");
        server.host()
                .run(
                        "sh",
                        "-ec",
                        "cd \"$1\"; PWD=/ setsid --fork \"$2/postgres\" -D data >>server.log 2>&1",
                        "sh",
                        server.host().directory(),
                        server.host().binaries())
                .orFail("postgres");
        cluster.awaitStreaming();
        cluster.makePrimary(server);
        cluster.awaitStreaming();
        cluster.switchOver(server);
        cluster.awaitStreaming();
    }

    /** The leader hangs, so it does not answer. */
    @Test
    void when_the_outcome_of_a_switchover_is_unknown_then_the_hint_names_what_to_look_at(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode leader = cluster.standbys().get(0);
        SQLException unknown = Await.value(
                "the request was sent to the leader",
                () -> {
                    cluster.resume(leader);
                    if (!leader.leads() && !leader.truth("SELECT pgraft_transfer_leadership(?)", leader.number())) {
                        return null;
                    }
                    try (Session session = primary.connect()) {
                        session.run("SET pgraft.command_timeout = '2s'");
                        cluster.pause(leader);
                        return session.failure("SELECT pgraft_switchover()");
                    }
                },
                error -> error.getSQLState().equals("08007"));
        assertTrue(unknown.getMessage().contains("SELECT pgraft_primary()"), unknown::getMessage);
    }

    @Test
    void when_a_standby_is_reinitialized_then_it_has_a_new_copy_and_its_own_settings(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        standby.write(standby.data() + "/base/old_file", "");
        standby.rows("ALTER SYSTEM SET work_mem = '7MB'");
        assertTrue(standby.truth("SELECT pgraft_reinit(?)", standby.name()));
        Await.until(
                "the data directory is new",
                () -> standby.truth("SELECT (pg_stat_file('base/old_file', true)).size IS NULL"));
        Await.until("an event reports the new copy", () -> standby.truth("""
            SELECT count(*) = 1 FROM pgraft.events
            WHERE kind = 'server_rebuilt' AND happened_at > pg_postmaster_start_time()\
            """));
        assertEquals("7MB", standby.text("SHOW work_mem"));
        standby.rows("ALTER SYSTEM RESET work_mem");
        assertEquals(primary, cluster.primary());
    }

    /** Waits until the status says why there is no primary. */
    private static void awaitReason(TestNode node, String reason) throws InterruptedException {
        Await.value(
                "there is no primary",
                () -> node.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", node.name()),
                reason::equals);
    }

    /** The leader gives other reasons until the lease of the old primary has expired, and while reports are late. */
    private static SQLException awaitRefusal(TestNode node, String reason) throws InterruptedException {
        return Await.value(
                "the order is refused: " + reason,
                () -> {
                    try (Session session = node.connect()) {
                        return session.failure("SELECT pgraft_failover(?)", node.name());
                    }
                },
                error -> error.getMessage().contains(reason));
    }
}
