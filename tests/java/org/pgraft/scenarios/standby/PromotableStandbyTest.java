package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Which standbys count for commits and can take over: those that have all data, also if they cannot be read. */
final class PromotableStandbyTest extends ClusterTest {
    /** While this file exists in the data directory, the promotion of a server does not end. */
    private static final String DELAY = "delay_promotion";

    @RegisterExtension
    static final PooledCluster CLUSTER =
            new PooledCluster(Map.of("recovery_end_command", "test ! -e " + DELAY + " || sleep 3600"));

    private static boolean canBeRead(TestNode node) {
        try (Session session = node.connect("postgres", 2, 2)) {
            return session.truth("SELECT true");
        } catch (SQLException e) {
            return false;
        }
    }

    /** With so many subtransactions, the WAL does not contain a snapshot that a standby could use. */
    static Session openSubtransactions(Session session) throws SQLException {
        session.run("CREATE TABLE IF NOT EXISTS item (number int)");
        session.run("BEGIN");
        for (int i = 0; i < 80; i++) {
            session.run("SAVEPOINT s" + i);
            session.run("INSERT INTO item VALUES (" + i + ")");
        }
        return session;
    }

    /** Restarts a standby that has replayed a checkpoint without a usable snapshot. */
    private static void restartUnreadable(FailoverCluster cluster, TestNode primary, TestNode standby)
            throws Exception {
        standby.stop("fast");
        Await.until(
                "its connection has ended",
                () -> primary.truth(
                        "SELECT count(*) = 0 FROM pg_stat_replication WHERE application_name = ?",
                        "pgraft_" + standby.name()));
        // pg_ctl waits until the server can be read
        CompletableFuture.runAsync(standby::tryStart);
        cluster.awaitRecordedQuorum();
        assertEquals(false, canBeRead(standby));
    }

    @Test
    void when_the_standbys_cannot_be_read_then_they_still_count_and_one_takes_over(FailoverCluster cluster)
            throws Exception {
        TestNode failed = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        try (Session open = openSubtransactions(failed.connect())) {
            failed.rows("CHECKPOINT");
            // otherwise a standby would start from an earlier checkpoint, and could be read
            cluster.awaitReplay();
            for (TestNode standby : standbys) {
                restartUnreadable(cluster, failed, standby);
            }
            assertEquals(80, open.number("SELECT count(*) FROM item"));
            failed.rows("CREATE TABLE later AS SELECT 1 AS number");
            cluster.kill(failed);
            assertNotEquals(failed, cluster.primary());
            assertEquals(1, cluster.primary().number("SELECT count(*) FROM later"));
        }
    }

    @Test
    void when_replay_is_paused_on_all_standbys_then_they_still_count_and_one_takes_over(FailoverCluster cluster)
            throws Exception {
        TestNode failed = cluster.primary();
        for (TestNode standby : cluster.standbys()) {
            standby.rows("SELECT pg_wal_replay_pause()");
            Await.until(
                    "replay is paused", () -> "paused".equals(standby.text("SELECT pg_get_wal_replay_pause_state()")));
        }
        try (Session session = failed.connect()) {
            session.run("SET synchronous_commit = remote_apply");
            session.run("CREATE TABLE item AS SELECT 1 AS number");
            assertNotEquals("", session.text("SHOW synchronous_standby_names"));
        }
        cluster.awaitRecordedQuorum();
        cluster.kill(failed);
        assertNotEquals(failed, cluster.primary());
        assertEquals(1, cluster.primary().number("SELECT count(*) FROM item"));
    }

    /** PostgreSQL connects again only when replay needs more WAL. */
    @Test
    void when_standbys_lose_their_connection_while_replay_is_paused_then_they_stream_again_and_one_takes_over(
            FailoverCluster cluster) throws Exception {
        TestNode failed = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        for (TestNode standby : standbys) {
            standby.rows("SELECT pg_wal_replay_pause()");
            Await.until(
                    "replay is paused", () -> "paused".equals(standby.text("SELECT pg_get_wal_replay_pause_state()")));
        }
        failed.rows("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_replication");
        cluster.awaitRecordedQuorum();
        failed.rows("CREATE TABLE item AS SELECT generate_series(1, 1000000) AS number");
        for (TestNode standby : standbys) {
            assertEquals("paused", standby.text("SELECT pg_get_wal_replay_pause_state()"));
        }
        cluster.awaitRecordedQuorum();
        cluster.kill(failed);
        assertNotEquals(failed, cluster.primary());
        assertEquals(1000000, cluster.primary().number("SELECT count(*) FROM item"));
    }

    /**
     * Some of its pages can be newer than the WAL that it has. PostgreSQL would not start with them after a promotion.
     */
    @Test
    void when_a_copy_has_not_replayed_the_end_of_its_backup_then_it_does_not_count(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode copy = cluster.standbys().get(0);
        TestNode other = cluster.standbys().get(1);
        String counts = "SELECT synchronous FROM pgraft.failover_status WHERE name = ?";
        try (Session backup = primary.connect()) {
            backup.run("SELECT pg_backup_start('copy', true)");
            String label = backup.text("""
                SELECT format(E'START WAL LOCATION: %s (file %s)\nCHECKPOINT LOCATION: %s\n\
                BACKUP METHOD: streamed\nBACKUP FROM: primary\n'
                  'START TIME: now\nLABEL: copy\nSTART TIMELINE: %s\n',
                  redo_lsn, redo_wal_file, checkpoint_lsn, timeline_id)
                FROM pg_control_checkpoint()\
                """);
            cluster.awaitReplay();
            copy.stop("fast");
            // in the first seconds after an election, also a standby that is down counts
            cluster.awaitQuorumOf(primary, other);
            copy.write(copy.data() + "/backup_label", label);
            // pg_ctl waits until the server can be read
            CompletableFuture.runAsync(copy::tryStart);
            Await.until(
                    "the copy streams",
                    () -> primary.truth(
                            "SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = ? AND state ="
                                    + " 'streaming'",
                            "pgraft_" + copy.name()));
            cluster.stop(other, "fast");
            cluster.start(other);
            Await.until("the other standby counts again", () -> primary.truth(counts, other.name()));
            assertFalse(primary.truth(counts, copy.name()));
            backup.run("SELECT pg_backup_stop(false)");
        }
        Await.until("the copy counts, too", () -> primary.truth(counts, copy.name()));
    }

    /** PostgreSQL itself notices this only after up to a minute, and continues to confirm commits. */
    @Test
    void when_the_files_of_a_standby_are_deleted_then_it_no_longer_counts_and_another_one_takes_over(
            FailoverCluster cluster) throws Exception {
        TestNode failed = cluster.primary();
        TestNode empty = cluster.standbys().get(0);
        TestNode other = cluster.standbys().get(1);
        // PostgreSQL looks for the first time a minute after the start
        cluster.stop(empty, "fast");
        cluster.start(empty);
        cluster.awaitRecordedQuorum();
        // the server can still create files meanwhile
        Await.until(
                "the files are deleted",
                () -> empty.host().run("rm", "-rf", empty.data()).status() == 0);
        Await.until(
                "it does not count",
                () -> failed.truth(
                        "SELECT NOT synchronous AND state = 'failed' FROM pgraft.failover_status WHERE name = ?",
                        empty.name()));
        cluster.awaitQuorumOf(failed, other);
        cluster.kill(failed);
        assertEquals(other, cluster.primary());
        cluster.kill(empty);
        cluster.recreate(empty);
    }

    @Test
    void when_a_standby_cannot_be_read_then_an_operator_can_make_it_the_primary(FailoverCluster cluster)
            throws Exception {
        TestNode failed = cluster.primary();
        TestNode chosen = cluster.standbys().get(0);
        TestNode other = cluster.standbys().get(1);
        try (Session open = openSubtransactions(failed.connect())) {
            failed.rows("CHECKPOINT");
            cluster.awaitReplay();
            restartUnreadable(cluster, failed, chosen);
            open.run("SELECT pgraft_failover_pause()");
            cluster.kill(failed);
        }
        Await.accepted(
                "the lease of the old primary has expired",
                () -> chosen.name()
                        .equals(other.text(
                                "SELECT pgraft_failover(?, accept_data_loss => true, force => true)", chosen.name())));
        assertEquals(chosen, cluster.primary());
        chosen.rows("SELECT pgraft_failover_resume()");
    }

    /**
     * Kills the primary. Returns the standby that is elected; its promotion does not end, but that of the other standby
     * would.
     */
    private static TestNode awaitHangingPromotion(FailoverCluster cluster) throws Exception {
        List<TestNode> standbys = cluster.standbys();
        String elected = "this server was elected as the primary";
        Map<TestNode, Long> before = new HashMap<>();
        for (TestNode standby : standbys) {
            before.put(standby, standby.logged(elected));
            standby.write(standby.data() + "/" + DELAY, "");
        }
        cluster.kill(cluster.primary());
        TestNode hung = Await.value(
                "a standby is elected",
                () -> standbys.stream()
                        .filter(standby -> standby.logged(elected) > before.get(standby))
                        .findFirst()
                        .orElse(null),
                found -> true);
        TestNode other = standbys.get(hung.equals(standbys.get(0)) ? 1 : 0);
        other.host().run("rm", other.data() + "/" + DELAY).orFail("rm");
        return hung;
    }

    @Test
    void when_a_promotion_does_not_end_then_another_server_is_promoted(FailoverCluster cluster) throws Exception {
        TestNode hung = awaitHangingPromotion(cluster);
        assertNotEquals(hung, cluster.primary());
        cluster.kill(hung);
        hung.host().run("rm", hung.data() + "/" + DELAY).orFail("rm");
    }

    @Test
    void when_the_files_of_a_server_disappear_during_its_promotion_then_another_one_is_promoted(FailoverCluster cluster)
            throws Exception {
        TestNode failed = cluster.primary();
        TestNode hung = awaitHangingPromotion(cluster);
        String away = hung.data() + ".away";
        hung.expectFailure();
        hung.host().run("mv", hung.data(), away).orFail("mv");
        // without it, no server is known to have all commits
        cluster.start(failed);
        assertNotEquals(hung, cluster.primary());
        hung.host()
                .run("sh", "-ec", "mv \"$1\" \"$2\"; rm \"$2/$3\"", "sh", away, hung.data(), DELAY)
                .orFail("mv");
        cluster.kill(hung);
    }

    /** It is not possible to look for user data then. */
    @Test
    void when_a_server_that_cannot_be_read_is_adopted_then_it_becomes_the_first_primary() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SEPARATE, Map.of());
        closeAfterTest(cluster.cluster());
        TestNode used = cluster.nodes().get(1);
        used.unset("shared_preload_libraries");
        used.startServer();
        try (Session open = openSubtransactions(used.connect())) {
            used.rows("CHECKPOINT");
            assertEquals(80, open.number("SELECT count(*) FROM item"));
            used.kill();
        }
        used.set("shared_preload_libraries", "pgraft");
        cluster.startAll();
        assertEquals(used, cluster.primary());
        cluster.awaitStreaming();
    }
}
