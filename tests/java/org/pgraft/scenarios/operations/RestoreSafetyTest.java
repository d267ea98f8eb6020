package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.Disks;

/** Trials and copies do not harm production, and missing backups are reported before somebody needs them. */
final class RestoreSafetyTest extends BackupFixture {
    private static final String ENABLED = "SELECT subenabled FROM pg_subscription";
    private static final String PRICES = "SELECT count(*) FROM prices";

    private Machines machines;
    private TestNode production;

    @BeforeEach
    void startOneServer() throws Exception {
        machines = init();
        startArchive();
        production = cluster.primary();
    }

    @Test
    void when_another_cluster_restores_the_backup_then_its_subscriptions_are_disabled() throws Exception {
        // Both clusters can reach this socket.
        final TestNode publisher = machines.cluster()
                .addServer("publisher", Map.of("wal_level", "logical", "unix_socket_directories", archive));
        publisher.rows("CREATE TABLE prices AS SELECT 0 AS cents; CREATE PUBLICATION prices FOR TABLE prices");
        sql(
                "CREATE TABLE prices (cents int)",
                "CREATE SUBSCRIPTION prices CONNECTION 'host=%s port=%d user=postgres' PUBLICATION prices"
                        .formatted(archive, publisher.host().serverPort()));
        Await.until("the table is copied", () -> production.truth("SELECT srsubstate = 'r' FROM pg_subscription_rel"));
        backUp("monday");
        final String time = order("boat");
        order("stove");
        restore("--latest", "--check");

        // The slot is free now, as during a failover.
        sql("ALTER SUBSCRIPTION prices DISABLE");
        init();
        configure(restoreCommand());
        publisher.rows("INSERT INTO prices SELECT generate_series(1, 100)");
        final String output = restore(time);
        assertEquals(1, cluster.primary().number(PRICES));
        assertFalse(cluster.primary().truth(ENABLED));
        assertContains(output, "ALTER SUBSCRIPTION prices ENABLE");

        // The copy now has the system identifier of production.
        restore(time);
        assertFalse(cluster.primary().truth(ENABLED));
        production.rows("ALTER SUBSCRIPTION prices ENABLE");
        Await.until("production has all rows", () -> production.number(PRICES) == 101);

        // The copy replaces production.
        production.kill();
        sql("ALTER SUBSCRIPTION prices ENABLE");
        assertContains(restore(time), "does not receive the lost changes again");
        assertTrue(cluster.primary().truth(ENABLED));
    }

    @Test
    void when_a_copy_would_archive_its_wal_then_the_restore_is_refused() throws Exception {
        backUp("monday");
        init();
        configure(restoreCommand(), "archive_command=test -f %p");

        assertRefused("pgraft config set archive_command=''", "--latest");

        configure("archive_command=");
        restore("--latest");
        assertOrders("tent");
    }

    @Test
    void when_a_copy_would_run_background_workers_then_the_operator_must_allow_them() throws Exception {
        backUp("monday");
        init();
        final TestNode copy = cluster.primary();
        final String libraries = copy.text("SHOW shared_preload_libraries");
        configure(restoreCommand(), "shared_preload_libraries=" + libraries + ",auto_explain,pg_prewarm");
        cluster.stop(copy, "fast");
        cluster.start(copy);

        assertRefused("can run its jobs in background workers: pg_prewarm", "--latest");

        restore("--latest", "--check");
        restore("--latest", "--allow-workers");
        assertOrders("tent");
    }

    @Test
    void when_the_database_has_outgrown_the_free_space_then_a_trial_ends_before_the_disk_is_full() throws Exception {
        final String disk = Disks.of(production);
        shell("mkdir " + disk);
        final Output mount = production.host().mountMemory(disk, 400);
        assumeTrue(mount.status() == 0, "cannot mount a file system: " + mount.text());
        backUp("monday");
        createTablespace("small");
        sql("CREATE TABLE grown WITH (fillfactor = 10) TABLESPACE small AS"
                + " SELECT repeat('x', 500) FROM generate_series(1, 16000)");
        shell("fallocate -l 200M " + disk + "/other");

        assertRefused("would use up the free disk space", "--latest", "--check");
        Await.until(
                "its files are deleted", () -> !shell("ls " + disk + "/small").contains("pgraft"));

        shell("rm " + disk + "/other");
        assertContains(restore("--latest", "--check"), "can be restored");
    }

    @Test
    void when_there_is_no_usable_backup_then_join_and_doctor_say_so_until_one_is_taken() throws Exception {
        configure("pgraft.base_backup=" + backups);

        assertContains(
                join(machines.add(), production),
                "this machine finds no base backup",
                "there is no complete base backup");
        awaitFinding(".*there is no complete base backup.*");

        configure("archive_command=true");
        backUp("monday");
        awaitFinding(".*restore_command does not deliver.*");

        configure(archiveCommand());
        backUp("tuesday");
        awaitFinding("");

        configure("archive_cleanup_command=pg_archivecleanup " + backups + " %r");
        awaitFinding(".*archive_cleanup_command can delete.*");

        configure("archive_cleanup_command=");
        awaitFinding("");
        assertContains(restore("--latest", "--check"), "can be restored");
    }

    @Test
    void when_pgbackrest_lacks_the_wal_of_its_backup_then_doctor_says_so() throws Exception {
        final String command = backUpWithPgBackRest();
        awaitFinding("");

        shell("rm " + backups + "/repository/archive/orders/*/*/*.lz4");
        // After a change of this setting, the next check begins at once.
        configure(command + " --no-archive-async");
        awaitFinding(".*pgBackRest lacks WAL file.*");

        backUpWithPgBackRest();
        configure(command + " --no-archive-async");
        awaitFinding("");
    }
}
