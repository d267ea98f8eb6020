package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestNode;

/** Trials and copies do not harm production, and missing backups are reported before somebody needs them. */
@Tag("long")
@Tag("processes")
final class RestoreSafetyTest extends BackupFixture {
    private static final String ENABLED = "SELECT subenabled FROM pg_subscription";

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
        sql(
                "CREATE SUBSCRIPTION prices CONNECTION 'host=/nowhere' PUBLICATION prices WITH (connect = false)",
                "ALTER SUBSCRIPTION prices ENABLE");
        backUp("monday");
        final String time = order("boat");
        order("stove");
        restore("--latest", "--check");

        init();
        configure(restoreCommand());
        final String output = restore(time);
        assertFalse(cluster.primary().truth(ENABLED));
        assertContains(output, "ALTER SUBSCRIPTION prices ENABLE");

        // The copy now has the system identifier of production.
        restore(time);
        assertFalse(cluster.primary().truth(ENABLED));

        // It replaces production.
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
    }

    @Test
    void when_pgbackrest_lacks_the_wal_of_its_backup_then_doctor_says_so() throws Exception {
        final String command = backUpWithPgBackRest();
        awaitFinding("");

        shell("rm " + backups + "/repository/archive/orders/*/*/*.lz4");
        // After a change of this setting, the next check begins at once.
        configure(command + " --no-archive-async");
        awaitFinding(".*pgBackRest lacks WAL file.*");
    }

    private void awaitFinding(String pattern) throws InterruptedException {
        Await.value(
                "doctor reports " + pattern,
                () -> production.text(
                        "SELECT coalesce(max(problem), '') FROM pgraft_doctor() WHERE problem ~ 'base backup'"),
                problem -> problem.matches(pattern));
    }
}
