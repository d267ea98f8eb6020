package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.OldFiles;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Servers whose files went back in time, because somebody restored a backup or a snapshot. */
final class RestoredServerTest extends ClusterTest {
    private static final String OUTDATED = "its files are older than the WAL that it had confirmed";

    private FailoverCluster cluster;
    private TestNode primary;
    private TestNode standby;

    /** The witness, or the other standby. */
    private TestNode third;

    private void start(boolean witness) throws Exception {
        start(witness, Map.of());
    }

    private void start(boolean witness, Map<String, String> settings) throws Exception {
        cluster = FailoverCluster.prepared(Data.SAME, settings);
        closeAfterTest(cluster.cluster());
        cluster.nodes().get(2).set("pgraft.witness", Boolean.toString(witness));
        cluster.startAll();
        primary = cluster.primary();
        standby = cluster.standbys().get(0);
        third = cluster.standbys().get(1);
        primary.rows("CREATE EXTENSION pgraft");
        primary.rows("CREATE TABLE orders (id int)");
        awaitCounted(witness ? 1 : 2);
    }

    private void awaitCounted(long standbys) throws InterruptedException {
        Await.value(
                standbys + " standbys count for commits",
                () -> cluster.primary().number("SELECT count(*) FROM pgraft.failover_status WHERE synchronous"),
                found -> found == standbys);
    }

    /** Failover is paused meanwhile, because the server stops during the copy. */
    private OldFiles snapshotOfMachine(TestNode node) throws Exception {
        primary.rows("SELECT pgraft_failover_pause()");
        OldFiles snapshot = OldFiles.snapshotOfMachine(node);
        assertEquals(primary, cluster.primary(), "the primary has its lease again");
        Await.value("failover is resumed", () -> primary.rows("SELECT pgraft_failover_resume()"), rows -> true);
        return snapshot;
    }

    private void insert(int rows) throws Exception {
        primary.rows("INSERT INTO orders SELECT generate_series(1, ?)", rows);
    }

    /** 1,000 rows are on the primary and the standby, and one more is on the primary only. */
    private void commitAndStopStandby() throws Exception {
        insert(1000);
        cluster.stop(standby, "fast");
        insert(1);
        awaitCounted(0);
    }

    /** Waits until the cluster refuses a server, and returns the hint for operators. */
    private static String awaitRefusal(TestNode asked, TestNode outdated) throws InterruptedException {
        return Await.value(
                        "the cluster says that " + outdated + " is outdated",
                        () -> asked.rows("SELECT detail, hint FROM pgraft.failover_status WHERE name = ?", asked.name())
                                .get(0),
                        row -> row.get(0) != null
                                && row.get(0).startsWith("no primary")
                                && row.get(0).contains(outdated.name() + ": " + OUTDATED))
                .get(1);
    }

    private void acceptLoss(TestNode winner) throws InterruptedException {
        Await.accepted(
                "the order is accepted",
                () -> winner.rows("SELECT pgraft_failover(?, accept_data_loss => true)", winner.name()));
        assertEquals(winner, cluster.primary());
    }

    private long orders() throws Exception {
        try (Session session = cluster.awaitSession()) {
            return session.number("SELECT count(*) FROM orders");
        }
    }

    @Test
    @Tag("core")
    void when_the_last_server_with_all_commits_is_restored_from_a_backup_then_an_operator_decides() throws Exception {
        start(true);
        OldFiles backup = OldFiles.baseBackup(primary);
        commitAndStopStandby();
        cluster.kill(primary);
        cluster.start(standby);

        backup.restore();
        cluster.start(primary);

        String hint = awaitRefusal(standby, primary);
        assertTrue(hint.contains("pgraft_failover('" + standby.name() + "', accept_data_loss => true)"), hint);
        try (Session session = standby.connect()) {
            Await.value(
                    "the order is refused because of the old files",
                    () -> session.failure("SELECT pgraft_failover(?)", primary.name())
                            .getMessage(),
                    refused -> refused.contains("may lack acknowledged commits"));
        }
        acceptLoss(standby);
        assertEquals(1000, orders());
        awaitCounted(1);
        // The old primary no longer has the lost commit, so nobody can count it.
        assertEquals(
                List.of("forced", "true"),
                standby.rows("SELECT reason, (lost_commits IS NULL)::text FROM pgraft.failover_history ORDER BY"
                                + " epoch DESC")
                        .get(0));
    }

    @Test
    void when_a_machine_returns_to_a_snapshot_then_another_member_shows_it_also_after_a_restart() throws Exception {
        start(true);
        OldFiles snapshot = snapshotOfMachine(primary);
        commitAndStopStandby();
        OldFiles.awaitRecordedBy(third, primary, primary);
        cluster.kill(primary);
        cluster.kill(third);
        OldFiles newest = OldFiles.snapshotOfData(primary);

        snapshot.restore();
        cluster.start(third);
        cluster.start(primary);

        awaitRefusal(primary, primary);
        cluster.kill(primary);
        newest.restoreData();
        cluster.start(primary);
        assertEquals(primary, cluster.primary());
        assertEquals(1001, orders());
    }

    @Test
    void when_the_only_standby_with_a_commit_returns_to_a_snapshot_then_the_cluster_waits_for_the_primary()
            throws Exception {
        start(false);
        cluster.awaitReplay();
        OldFiles snapshot = OldFiles.snapshotOfData(standby);
        awaitCounted(2);
        // A standby also confirms WAL that it has not replayed.
        standby.rows("SELECT pg_wal_replay_pause()");
        long receiver = third.number("SELECT pid FROM pg_stat_wal_receiver");
        third.signal(receiver, "STOP");
        insert(1000);
        OldFiles.awaitRecorded(standby, primary);
        cluster.kill(standby);
        cluster.kill(primary);
        cluster.kill(third);

        snapshot.restore();
        cluster.start(standby);
        cluster.start(third);

        awaitRefusal(third, standby);
        cluster.start(primary);
        assertEquals(primary, cluster.primary());
        assertEquals(1000, orders());
        awaitCounted(2);
    }

    @Test
    void when_a_standby_is_restored_while_the_primary_runs_then_it_catches_up_and_can_take_over() throws Exception {
        start(true);
        OldFiles backup = OldFiles.baseBackup(standby);
        insert(1000);
        cluster.kill(standby);

        backup.restore();
        cluster.start(standby);

        Await.until(
                "the standby is no longer marked as restored",
                () -> standby.host()
                                        .run("sh", "-c", "! ls " + standby.data() + "/backup_label.old")
                                        .status()
                                == 0
                        && standby.truth("SELECT count(*) = 1000 FROM orders"));
        awaitCounted(1);
        cluster.kill(primary);
        assertEquals(standby, cluster.primary());
        assertEquals(1000, orders());
    }

    @Test
    void when_a_strict_primary_waits_for_a_restored_standby_then_it_admits_clients_after_the_catch_up()
            throws Exception {
        start(true, Map.of("pgraft.durability", "strict"));
        OldFiles backup = OldFiles.baseBackup(primary);
        insert(1000);
        cluster.kill(primary);

        backup.restore();
        cluster.start(primary);

        assertEquals(standby, cluster.primary());
        assertEquals(1000, orders());
    }

    @Test
    void when_only_a_stopped_server_knows_of_later_commits_then_it_keeps_its_files_when_it_returns() throws Exception {
        start(true);
        OldFiles snapshot = snapshotOfMachine(primary);
        OldFiles ofWitness = snapshotOfMachine(third);
        insert(1000);
        // From now on, the primary alone counts. After their restore, the primary and the witness lack the rows, but
        // still have this quorum.
        cluster.stop(standby, "fast");
        awaitCounted(0);
        cluster.kill(primary);
        cluster.kill(third);
        snapshot.restoreDataAndFlushedWal();
        ofWitness.restoreDataAndFlushedWal();
        cluster.start(third);
        cluster.start(primary);
        assertEquals(primary, cluster.primary());
        assertEquals(0, orders());

        cluster.start(standby);

        awaitCounted(1);
        Await.until("the standby reports the files that it keeps", () -> standby.logged("may have commits") > 0);
        assertEquals(
                List.of("outdated", "true"),
                primary.rows("SELECT reason, (lost_commits IS NULL)::text FROM pgraft.failover_history ORDER BY"
                                + " epoch DESC")
                        .get(0));
        assertFalse(standby.host()
                .run("sh", "-c", "ls -d " + standby.data() + "/pgsql_tmp_pgraft/pgsql_tmp/old-*/base")
                .orFail("ls")
                .text()
                .isBlank());
    }
}
