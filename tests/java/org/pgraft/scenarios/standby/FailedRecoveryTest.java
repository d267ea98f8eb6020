package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Folders;

/** A server whose recovery fails keeps its files and its vote, and continues when the cause is gone. */
final class FailedRecoveryTest extends ClusterTest {
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of("wal_level", "logical"));

    /** Returns why a server has failed, or null. */
    private static String failure(FailoverCluster cluster, TestNode node) throws Exception {
        try (Session session = cluster.connect()) {
            return session.text(
                    "SELECT max(detail) FROM pgraft.failover_status WHERE state = 'failed' AND name = ?", node.name());
        }
    }

    private static void awaitFailure(FailoverCluster cluster, TestNode node, String reason) throws Exception {
        Await.value(
                node + " names the reason",
                () -> failure(cluster, node),
                found -> found != null && found.contains(reason));
    }

    /** The server starts again, because PostgreSQL stops without its startup process. */
    private static void killStartupProcess(TestNode standby) throws Exception {
        standby.signal(startupProcess(standby), "KILL");
    }

    private static long startupProcess(TestNode standby) throws Exception {
        return standby.number("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'");
    }

    private static void move(TestNode node, String from, String to) {
        node.host().run("mv", node.data() + "/" + from, node.data() + "/" + to).orFail("mv");
    }

    @Test
    void when_a_directory_is_missing_on_all_standbys_then_they_wait_for_it(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        String secondPause = "next attempt in 10 s";
        long before = standbys.get(0).logged(secondPause);
        for (TestNode node : cluster.nodes()) {
            node.host().run("mkdir", node.data() + "/space").orFail("mkdir");
        }
        for (TestNode standby : standbys) {
            standby.rows("SELECT pg_wal_replay_pause()");
        }
        // each server has its own directory with this name
        primary.rows("CREATE TABLESPACE space LOCATION '/proc/self/cwd/space'");
        for (TestNode standby : standbys) {
            standby.host().run("rm", "-r", standby.data() + "/space").orFail("rm");
            standby.rows("SELECT pg_wal_replay_resume()");
        }
        for (TestNode standby : standbys) {
            awaitFailure(cluster, standby, "Create this directory for the tablespace");
        }
        primary.rows("CREATE TABLE written AS SELECT 1");
        assertEquals(1, primary.number("SELECT count(*) FROM written"));
        // the standbys restart in turn for their next attempts, and one of them can be the leader
        Await.until("a majority of the members votes", () -> primary.truth("SELECT pgraft_kv_put('key', 'value')"));
        Await.until(
                "the pauses between the attempts grow", () -> standbys.get(0).logged(secondPause) > before);
        for (TestNode standby : standbys) {
            standby.host().run("mkdir", standby.data() + "/space").orFail("mkdir");
        }
        cluster.assertSameData();
        for (TestNode standby : standbys) {
            assertEquals(List.of(), Folders.of(standby), "copies and replaced files");
        }
        primary.rows("DROP TABLESPACE space");
    }

    /** Returns the SQLSTATE with which a role fails to take all locks of a server. It keeps those that it got. */
    private static String fillLockTable(Session session) {
        return assertThrows(
                        SQLException.class,
                        () -> session.run("SELECT count(pg_advisory_lock(i)) FROM generate_series(1, 1000000) i"))
                .getSQLState();
    }

    @Test
    void when_a_standby_has_worked_between_two_failures_then_the_pause_does_not_grow(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        String shortest = "LOG:  recovery has failed, next attempt in 5 s";
        long before = standby.logged(shortest);
        primary.rows("CREATE ROLE greedy LOGIN");
        for (int i = 0; i < 2; i++) {
            cluster.awaitStreaming();
            cluster.awaitReplay();
            try (Session session = standby.connect("greedy")) {
                assertEquals("53200", fillLockTable(session));
                primary.rows("DO $$ BEGIN FOR i IN 1..100 LOOP"
                        + " EXECUTE format('CREATE TABLE item_%s ()', txid_current() * 1000 + i); END LOOP; END $$");
                awaitFailure(cluster, standby, "out of shared memory");
            }
        }

        // the remedies in docs/explanation/security.md
        Await.accepted(
                "the rule is stored",
                () -> primary.rows("SELECT pgraft_config_set('pg_hba.conf', 'host all greedy all reject')"));
        cluster.awaitStreaming();
        assertEquals(before + 2, standby.logged(shortest));
        SQLException refusal = assertThrows(SQLException.class, () -> standby.connect("greedy"));
        assertEquals("28000", refusal.getSQLState());
        primary.rows("SELECT pgraft_config_reset('pg_hba.conf')");
        primary.rows("""
            DO $$ BEGIN EXECUTE (
              SELECT 'REVOKE EXECUTE ON FUNCTION ' || string_agg(oid::regprocedure::text, ', ') || ' FROM PUBLIC'
                FROM pg_proc WHERE proname ~ '^pg_(try_)?advisory_(xact_)?lock'); END $$\
            """);
        cluster.awaitReplay();
        try (Session session = Await.value("the role is admitted", () -> standby.connect("greedy"), any -> true)) {
            assertEquals("42501", fillLockTable(session));
        }
    }

    /** After the crash of a process, PostgreSQL starts no worker until replay has begun. */
    @Test
    void when_recovery_fails_early_after_a_crash_then_the_server_restarts_with_its_engine(FailoverCluster cluster)
            throws Exception {
        TestNode broken = cluster.standbys().get(0);
        String gaveUp = "aborting startup due to startup process failure";
        long before = broken.logged(gaveUp);
        long writer = broken.number("SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'");
        broken.host().run("chmod", "0", broken.data() + "/pg_twophase").orFail("chmod");
        broken.signal(writer, "KILL");

        awaitFailure(cluster, broken, "pg_twophase");
        assertEquals(before, broken.logged(gaveUp), "the server has waited for an engine that could not start");
        broken.host().run("chmod", "700", broken.data() + "/pg_twophase").orFail("chmod");
        cluster.awaitStreaming();
    }

    @Test
    void when_the_files_of_a_standby_are_damaged_then_an_operator_replaces_them(FailoverCluster cluster)
            throws Exception {
        TestNode broken = cluster.standbys().get(0);
        // otherwise, it is not known on disk that the server has followed the primary
        cluster.primary().rows("CHECKPOINT");
        cluster.awaitReplay();
        broken.rows("CHECKPOINT");
        long startup = startupProcess(broken);
        // the worker would replace the damaged file; PostgreSQL kills it after 5 seconds
        broken.signal(broken.worker(), "STOP");
        broken.write(broken.data() + "/backup_label", "damaged");
        broken.signal(startup, "KILL");
        awaitFailure(cluster, broken, "invalid data in file \"backup_label\"");
        try (Session session = cluster.awaitSession()) {
            session.run("SELECT pgraft_reinit(?)", broken.name());
        }
        cluster.assertSameData();
        Await.until(
                "the primary has everything, so the old files are deleted",
                () -> Folders.of(broken).isEmpty());
    }

    @Test
    void when_the_disk_of_pg_wal_is_missing_then_the_server_waits_for_it(FailoverCluster cluster) throws Exception {
        TestNode standby = cluster.standbys().get(0);
        killStartupProcess(standby);
        move(standby, "pg_wal", "moved_wal");
        awaitFailure(cluster, standby, "pg_wal");
        move(standby, "moved_wal", "pg_wal");
        cluster.assertSameData();
    }

    @Test
    void when_no_process_can_be_created_then_the_server_tries_again(FailoverCluster cluster) throws Exception {
        TestNode standby = cluster.standbys().get(0);
        long process = startupProcess(standby);
        String limit = "prlimit --pid $(head -n 1 " + standby.data() + "/postmaster.pid) --nproc=";
        standby.host().run("sh", "-c", limit + "1:").orFail("prlimit");
        long before = standby.logged("could not fork");
        standby.signal(process, "KILL");
        Await.until("a start has failed", () -> standby.logged("could not fork") > before);
        standby.host().run("sh", "-c", limit + "10000:").orFail("prlimit");
        cluster.assertSameData();
    }

    @Test
    void when_a_setting_prevents_recovery_then_the_server_waits_for_the_right_one(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        primary.rows("SELECT pg_create_logical_replication_slot('subscriber', 'pgoutput')");
        primary.set("wal_level", "replica");
        primary.set("unix_socket_directories", primary.data());
        kill(primary);
        // pg_ctl reports a failure, but the server runs and waits
        assertNotEquals(0, primary.tryStart().status());
        // PostgreSQL 18 puts quotes around the name and the value.
        Await.value(
                primary + " names the reason",
                () -> failure(cluster, primary),
                found -> found.replace("\"", "").contains("Change wal_level to be logical or higher"));
        Await.until(
                "a refused login on the same machine has the reason",
                () -> loginError(primary).matches("(?s).*DETAIL: +Recovery has failed.* or higher\\.\\s+HINT: .*"));
        primary.set("wal_level", "logical");
        primary.set("unix_socket_directories", "");
        primary.reload();
        cluster.assertSameData();
        primary.rows("SELECT pg_drop_replication_slot('subscriber')");
    }

    private static String loginError(TestNode node) {
        return node.host()
                .run(
                        node.host().binaries() + "/psql",
                        "-h",
                        node.data(),
                        "-p",
                        Integer.toString(node.host().serverPort()),
                        "-U",
                        "postgres",
                        "-c",
                        "SELECT")
                .text();
    }

    /** Kills a server that this class starts again itself. */
    private static void kill(TestNode node) throws Exception {
        Await.until(node + " has ended", () -> {
            node.signalAll("KILL");
            return !node.hasProcesses();
        });
    }

    /**
     * A standby asks the primary for WAL that it cannot read. But the checkpoint of a killed primary is only in its own
     * files.
     */
    @Test
    void when_wal_of_a_killed_primary_is_corrupted_then_it_keeps_its_files(FailoverCluster cluster) throws Exception {
        TestNode killed = cluster.primary();
        killed.rows("CHECKPOINT");
        List<String> checkpoint = killed.rows("""
            SELECT file_name, file_offset FROM pg_control_checkpoint(), pg_walfile_name_offset(checkpoint_lsn)\
            """).get(0);
        String file = killed.data() + "/pg_wal/" + checkpoint.get(0);
        kill(killed);
        String overwrite = "cp \"$1\" \"$1.good\" && head -c 24 /dev/zero | dd of=\"$1\" bs=1 seek=\"$2\" conv=notrunc";
        killed.host().run("sh", "-c", overwrite, "sh", file, checkpoint.get(1)).orFail("dd");
        // pg_ctl waits until the server can be read
        CompletableFuture.runAsync(killed::tryStart);
        awaitFailure(cluster, killed, "could not locate a valid checkpoint record");
        assertEquals(List.of(), Folders.of(killed), "copies and replaced files");
        killed.host().run("mv", file + ".good", file).orFail("mv");
        cluster.assertSameData();
    }

    /** Its votes are lost, so it could vote twice. */
    @Test
    void when_the_pgraft_directory_is_missing_too_then_the_server_does_not_vote(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        TestNode broken = cluster.standbys().get(0);
        TestNode left = cluster.standbys().get(1);
        String away = broken.engineData() + ".away";
        kill(broken);
        move(broken, "pg_wal", "moved_wal");
        broken.host().run("mv", broken.engineData(), away).orFail("mv");
        long failures = broken.logged("recovery has failed");
        CompletableFuture.runAsync(broken::tryStart);
        Await.until("the server runs", () -> broken.logged("recovery has failed") > failures);
        cluster.kill(primary);
        Await.value(
                "there is no leader",
                () -> left.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", left.name()),
                state -> state.matches(".*no response from .*" + primary.name() + ".*"));
        // several election timeouts; there is nothing to wait for if nothing happens
        left.rows("SELECT pg_sleep(5)");
        assertEquals(0, left.number("SELECT pgraft_get_leader()"));

        kill(broken);
        move(broken, "moved_wal", "pg_wal");
        broken.host()
                .run("sh", "-ec", "rm -rf \"$1\"; mv \"$2\" \"$1\"", "sh", broken.engineData(), away)
                .orFail("mv");
        cluster.start(broken);
    }
}
