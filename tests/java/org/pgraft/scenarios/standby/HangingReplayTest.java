package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedProcess;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Standbys receive WAL, but their startup process replays nothing, as after a bug in PostgreSQL. */
final class HangingReplayTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    private static final String CREATE_TABLE = "CREATE TABLE item AS SELECT generate_series(1, 1000) AS number";

    @Test
    void when_replay_hangs_then_the_doctor_reports_it_and_a_switchover_is_refused(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode first = cluster.standbys().get(0);
        TestNode second = cluster.standbys().get(1);
        second.rows("SELECT pg_wal_replay_pause()");
        PausedProcess.startup(first);
        primary.rows(CREATE_TABLE);
        awaitReports(primary, first.name());

        second.rows("SELECT pg_wal_replay_resume()");
        PausedProcess.startup(second);
        primary.rows("INSERT INTO item VALUES (0)");
        awaitReports(primary, first.name() + " " + second.name());

        SQLException refusal = assertThrows(SQLException.class, () -> primary.rows("SELECT pgraft_switchover()"));
        assertTrue(refusal.getMessage().contains("does not replay its WAL"), refusal.getMessage());

        // as the hint says
        for (TestNode standby : List.of(first, second)) {
            cluster.stop(standby, "immediate");
            cluster.start(standby);
            Await.until(standby + " has replayed the rows", () -> standby.number("SELECT count(*) FROM item") == 1001);
        }
        awaitReports(cluster.primary(), "");
    }

    @Test
    void when_the_successor_hangs_unnoticed_then_the_primary_continues_until_it_replays(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        try (Session session = primary.connect()) {
            for (TestNode standby : standbys) {
                PausedProcess.startup(standby);
            }
            String successor = session.text("SELECT pgraft_switchover()");
            awaitReports(primary, standbys.get(0).name() + " " + standbys.get(1).name());
            session.run(CREATE_TABLE);

            standbys.forEach(cluster::resume);
            Await.until(
                    successor + " is the primary",
                    () -> cluster.primary().name().equals(successor));
        }
    }

    @Test
    void when_the_standbys_hang_after_the_check_then_the_old_primary_is_elected_again(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        long epoch = cluster.epoch();
        primary.rows(CREATE_TABLE);
        PausedProcess checkpointer = PausedProcess.switchover(primary);

        for (TestNode standby : standbys) {
            PausedProcess.startup(standby);
        }
        checkpointer.resume();

        Await.until("there is a new primary", () -> cluster.epoch() > epoch);
        assertEquals(primary, cluster.primary());
        assertEquals(1000, primary.number("SELECT count(*) FROM item"));
        primary.rows("INSERT INTO item VALUES (0)");
    }

    @Test
    void when_the_standbys_crash_at_a_record_after_the_check_then_the_old_primary_is_elected_again(
            FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        long epoch = cluster.epoch();
        cluster.nodes().forEach(HangingReplayTest::createDirectory);
        PausedProcess checkpointer = PausedProcess.switchover(primary);
        List<PausedProcess> replays =
                List.of(PausedProcess.startup(standbys.get(0)), PausedProcess.startup(standbys.get(1)));
        // each server has its own directory with this name
        primary.rows("CREATE TABLESPACE space LOCATION '/proc/self/cwd/space'");
        primary.rows(CREATE_TABLE);
        for (TestNode standby : standbys) {
            standby.host().run("rm", "-r", standby.data() + "/space").orFail("rm");
        }
        long starts = primary.logged("entering standby mode");
        checkpointer.resume();
        Await.until("the old primary restarts", () -> primary.logged("entering standby mode") > starts);

        replays.forEach(replay -> replay.node().signal(replay.pid(), "KILL"));

        Await.until("there is a new primary", () -> cluster.epoch() > epoch);
        assertEquals(primary, cluster.primary());
        assertEquals(1000, primary.number("SELECT count(*) FROM item"));
        standbys.forEach(HangingReplayTest::createDirectory);
        Await.accepted("the tablespace is dropped", () -> cluster.primary().rows("DROP TABLESPACE space"));
    }

    private static void createDirectory(TestNode node) {
        node.host().run("mkdir", node.data() + "/space").orFail("mkdir");
    }

    @Test
    void when_one_standby_hangs_and_the_primary_fails_then_the_other_one_takes_over(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode hanging = cluster.standbys().get(0);
        TestNode working = cluster.standbys().get(1);
        PausedProcess.startup(hanging);
        primary.rows(CREATE_TABLE);
        Await.until(working + " has the rows", () -> working.number("SELECT count(*) FROM item") == 1000);

        cluster.kill(primary);

        assertEquals(working, cluster.primary());
        assertFalse(working.truth("SELECT pg_is_in_recovery()"));
    }

    /** Waits until the doctor reports the replay of exactly these members. */
    private static void awaitReports(TestNode node, String members) throws InterruptedException {
        Await.value("the doctor reports the replay of [" + members + "]", () -> node.text("""
            SELECT coalesce(string_agg(member, ' ' ORDER BY member), '') FROM pgraft_doctor()
            WHERE problem LIKE '%replay has made no progress%'
            """), members::equals);
    }
}
