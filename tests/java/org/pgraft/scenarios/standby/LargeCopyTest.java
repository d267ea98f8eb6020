package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Output;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Folders;
import org.pgraft.scenarios.NewCopies;

/** A standby comes back although the database is large, compared with its disk and with the WAL that is kept. */
final class LargeCopyTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of(
            "max_slot_wal_keep_size", "128MB",
            "min_wal_size", "32MB"));

    /** Returns the hint for a server that has failed for a reason. */
    private static String awaitFailure(FailoverCluster cluster, TestNode node, String reason) throws Exception {
        return Await.value(
                        node + " names the reason",
                        () -> cluster.primary()
                                .rows(
                                        "SELECT state, detail, hint FROM pgraft.failover_status WHERE name = ?",
                                        node.name())
                                .get(0),
                        row -> row.get(0).equals("failed") && row.get(1).contains(reason))
                .get(2);
    }

    private static void runCommandOf(String hint, FailoverCluster cluster) throws Exception {
        Matcher command = Pattern.compile("run pgraft (reinit [^.,]+)").matcher(hint);
        assertTrue(command.find(), hint);
        Tool.through(cluster.primary()).text(command.group(1).split(" "));
    }

    @Test
    void when_the_primary_removes_wal_while_a_copy_replays_its_own_then_the_copy_is_kept(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        long copy = NewCopies.count(standby) + 1;
        primary.rows("SELECT pgraft_reinit(?)", standby.name());
        long receiver = NewCopies.hold(standby, copy);
        primary.rows("CREATE TABLE item AS SELECT generate_series(1, 1000) number");
        String first = NewCopies.writeFile(primary);
        for (int i = 0; i < 3; i++) {
            NewCopies.writeFile(primary);
        }
        Await.until("the copy has received later WAL", () -> NewCopies.has(standby, first));
        TestNode successor = cluster.cluster().others(primary, standby).get(0);
        cluster.makePrimary(successor);
        String later = NewCopies.writeFile(successor);
        Await.until("the copy has received WAL of the next timeline", () -> NewCopies.has(standby, later));
        Await.until(
                "its slot follows",
                () -> successor.truth(
                        "SELECT pg_walfile_name(restart_lsn + 1) >= ? FROM pg_replication_slots WHERE slot_name = ?",
                        later,
                        "pgraft_" + standby.name()));
        NewCopies.removeWal(successor);

        standby.signal(receiver, "CONT");

        cluster.assertSameData();
        assertEquals(copy, NewCopies.count(standby));
    }

    @Test
    void when_the_slot_reaches_its_limit_before_a_copy_starts_then_the_copy_is_kept(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        long copy = NewCopies.count(standby) + 1;
        cluster.stop(standby, "fast");
        cluster.awaitQuorumOf(
                primary, cluster.cluster().others(primary, standby).get(0));
        writeHalfOfTheLimit(primary);
        Await.accepted("the order", () -> primary.rows("SELECT pgraft_reinit(?)", standby.name()));
        cluster.start(standby);
        NewCopies.hold(standby, copy);
        cluster.kill(standby);

        writeHalfOfTheLimit(primary);
        cluster.start(standby);

        cluster.assertSameData();
        assertEquals(copy, NewCopies.count(standby));
    }

    private static void writeHalfOfTheLimit(TestNode primary) throws Exception {
        for (int i = 0; i < 4; i++) {
            NewCopies.writeFile(primary);
        }
        primary.rows("CREATE TABLE confirmed (); DROP TABLE confirmed");
        primary.rows("CHECKPOINT");
    }

    @Test
    void when_the_rate_is_limited_then_the_primary_delays_the_copy(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        setRate(cluster, "32kB");
        primary.rows("SELECT pgraft_reinit(?)", standby.name());

        long sender = Await.value(
                "the primary delays the copy",
                () -> primary.number("SELECT pid FROM pg_stat_activity WHERE wait_event ILIKE 'BaseBackupThrottle'"),
                pid -> true);

        setRate(cluster, "0");
        primary.rows("SELECT pg_terminate_backend(?::int)", sender);
        cluster.assertSameData();
    }

    private static void setRate(FailoverCluster cluster, String rate) throws Exception {
        Tool.through(cluster.primary()).text("config", "set", "pgraft.copy_rate=" + rate);
    }

    @Test
    void when_two_copies_in_a_row_lack_wal_then_the_server_waits_for_an_operator(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        long before = NewCopies.count(standby);
        primary.rows("SELECT pgraft_reinit(?)", standby.name());
        for (int i = 1; i <= 2; i++) {
            NewCopies.hold(standby, before + i);
            cluster.kill(standby);
            NewCopies.removeWal(primary);
            cluster.start(standby);
        }

        String hint = awaitFailure(cluster, standby, "the primary has removed WAL file");

        assertEquals(before + 2, NewCopies.count(standby));
        assertTrue(hint.contains("max_slot_wal_keep_size"), hint);
        runCommandOf(hint, cluster);
        assertEquals(before + 3, NewCopies.count(standby));
    }

    @Test
    void when_a_disk_has_no_room_for_two_copies_then_the_command_in_the_hint_helps(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(1);
        String disk = standby.host().directory() + "/small";
        standby.host().run("mkdir", disk).orFail("mkdir");
        // the server can still have the WAL of the other tests
        String used = standby.host().run("du", "-sm", standby.data()).text().split("\t")[0];
        Output mount = standby.host().mountMemory(disk, Integer.parseInt(used) + 600);
        assumeTrue(mount.status() == 0, "cannot mount a file system: " + mount.text());
        primary.rows("CREATE TABLE item WITH (fillfactor = 10) AS"
                + " SELECT repeat('x', 500) FROM generate_series(1, 9000)");
        cluster.awaitReplay();
        cluster.stop(standby, "fast");
        String move = """
            mv "$1" "$2/data" && ln -s "$2/data" "$1"
            fallocate -l $(($(df -m --output=avail "$2" | tail -n 1) - 120))M "$2/other"
            """;
        standby.host().run("sh", "-ec", move, "sh", standby.data(), disk).orFail(move);
        cluster.start(standby);
        cluster.awaitRecordedQuorum();
        primary.rows("SELECT pgraft_reinit(?)", standby.name());

        runCommandOf(awaitFailure(cluster, standby, "of free disk space"), cluster);

        cluster.assertSameData();
        Await.value("no other files remain", () -> Folders.of(standby), List::isEmpty);
        standby.host().run("rm", disk + "/other").orFail("rm");
    }
}
