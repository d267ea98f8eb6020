package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.WaitingCommit;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Disks;

/** The members have the same tablespaces, in different directories. */
final class TablespaceTest extends ClusterTest {

    private FailoverCluster start() throws Exception {
        FailoverCluster cluster =
                FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of("pgraft.standby_timeout", "5s"));
        Disks.mapTablespaces(cluster);
        closeAfterTest(cluster.cluster());
        cluster.form();
        return cluster;
    }

    private static void createDirectory(TestNode node) {
        node.host().run("mkdir", "-p", Disks.of(node) + "/fast").orFail("mkdir");
    }

    /** Fails if a directory has anything but the files of the present server. */
    private static void assertNoRemains(TestNode node) throws InterruptedException {
        Await.value(
                "only the present files are left on " + node,
                () -> node.host()
                        .run("ls", "-A", Disks.of(node) + "/fast")
                        .text()
                        .strip(),
                found -> found.matches("PG_\\d+_\\d+"));
        assertEquals(
                Disks.of(node) + "/fast",
                node.host()
                        .run("sh", "-c", "readlink " + node.data() + "/pg_tblspc/*")
                        .text()
                        .strip());
    }

    @Test
    void when_a_database_has_a_tablespace_then_members_follow_rewind_and_copy_it() throws Exception {
        FailoverCluster cluster = start();
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        TestNode last = cluster.standbys().get(1);
        createDirectory(primary);
        createDirectory(standby);
        // a standby that streams can have another state
        String rules = last.data() + "/pg_hba.conf";
        last.host()
                .run("sh", "-c", "cp \"$1\" \"$1.before\"; echo wrong >> \"$1\"", "sh", rules)
                .orFail("cp");
        Await.value(
                "its configuration has an error",
                () -> standbyState(primary, last),
                state -> state.contains("would not start again"));
        String create = "CREATE TABLESPACE fast LOCATION '" + Disks.of(primary) + "/fast'";
        try (Session session = primary.connect()) {
            String missing =
                    assertThrows(SQLException.class, () -> session.run(create)).getMessage();
            assertTrue(missing.contains("standby \"" + last.name() + "\" cannot create a tablespace"), missing);
            last.host().run("mv", rules + ".before", rules).orFail("mv");
            createDirectory(last);
            session.run(create);
            // servers on one machine would write to the same files
            String shared = primary.host().directory() + "/shared";
            primary.host().run("mkdir", shared).orFail("mkdir");
            assertThrows(SQLException.class, () -> session.run("CREATE TABLESPACE shared LOCATION '" + shared + "'"));
            session.run("CREATE TABLE item TABLESPACE fast AS SELECT generate_series(1, 1000) number");
        }
        cluster.assertSameData();

        PausedReceivers receivers = PausedReceivers.of(cluster);
        WaitingCommit.begin(primary, "INSERT INTO item VALUES (-1)");
        cluster.kill(primary);
        receivers.end();
        TestNode next = cluster.primary();
        long rewinds = primary.logged("servers diverged at WAL location");
        cluster.start(primary);
        cluster.assertSameData();
        assertEquals(rewinds + 1, primary.logged("servers diverged at WAL location"), "runs of pg_rewind");
        assertNoRemains(primary);

        TestNode copied = last.equals(next) ? standby : last;
        String message = "this server is a new copy of the primary";
        for (boolean deleteFirst : List.of(false, true)) {
            long copies = copied.logged(message);
            next.rows("SELECT pgraft_reinit(?, delete_first => ?)", copied.name(), deleteFirst);
            Await.until("it is copied", () -> copied.logged(message) > copies);
            cluster.assertSameData();
            assertNoRemains(copied);
            assertEquals("1000", copied.text("SELECT count(*) FROM item"));
        }
        assertEquals(1, copied.logged("creating a server without data"));
        checkMissingDisk(cluster, copied);
    }

    private static String standbyState(TestNode primary, TestNode standby) throws SQLException {
        return primary.text(
                "SELECT concat_ws(' ', synchronous, state, detail) FROM pgraft.failover_status WHERE name = ?",
                standby.name());
    }

    /** A standby without a tablespace does not count, so the other one can take over. */
    private static void checkMissingDisk(FailoverCluster cluster, TestNode standby) throws Exception {
        cluster.awaitRecordedQuorum();
        TestNode primary = cluster.primary();
        TestNode other = cluster.cluster().others(primary, standby).get(0);
        standby.host().run("mv", Disks.of(standby), Disks.of(standby) + ".away").orFail("mv");
        Await.value(
                "the standby does not count",
                () -> standbyState(primary, standby),
                state -> state.startsWith("f failed \"pg_tblspc/"));
        cluster.awaitQuorumOf(primary, other);
        cluster.kill(primary);
        assertEquals(other, cluster.primary());
        standby.host().run("mv", Disks.of(standby) + ".away", Disks.of(standby)).orFail("mv");
        cluster.start(primary);
        cluster.awaitRecordedQuorum();
    }
}
