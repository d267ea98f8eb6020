package org.pgraft.scenarios;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.time.Instant;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/** A restore succeeds only if its result has what the operator has asked for. */
@Tag("processes")
final class RestoreResultTest extends BackupFixture {
    @BeforeEach
    void startOneServer() throws Exception {
        init();
        startArchive();
    }

    /** Returns the name of the WAL file with this order. */
    private String archiveOrder(String item) throws Exception {
        order(item);
        final String file = cluster.primary().text("SELECT pg_walfile_name(pg_switch_wal())");
        Await.until(
                "the file is archived",
                () -> cluster.primary().truth("SELECT last_archived_wal >= ? FROM pg_stat_archiver", file));
        return file;
    }

    private void inArchive(String script) {
        shell("cd " + archive + "; " + script);
    }

    private void loseAllMachines(String restoreCommand) throws Exception {
        cluster.kill(cluster.primary());
        init();
        configure(restoreCommand);
    }

    @Test
    void when_a_wal_file_is_unreadable_then_the_restore_fails_unless_the_operator_accepts_less() throws Exception {
        backUp("monday");
        final Instant before = Instant.now();
        order("boat");
        final Instant after = Instant.now();
        sql("BEGIN", "INSERT INTO orders VALUES ('aborted')", "ROLLBACK", "SELECT pg_switch_wal()");
        final String file = archiveOrder("stove");
        order("map");
        inArchive("chmod 0 " + file);

        assertRefused(file, "--latest", "--check");
        assertRefused("--accept-incomplete", "--latest");
        assertOrders("boat map stove tent");

        final String output = restore("--latest", "--accept-incomplete");
        assertOrders("boat tent");
        final Instant shown = Instant.parse(
                output.replaceFirst("(?s).*the last commit is transaction \\d+ at (\\S+) (\\S+)\\+00.*", "$1T$2Z"));
        assertTrue(shown.isAfter(before) && shown.isBefore(after), output);
    }

    @Test
    @Tag("long")
    void when_the_primary_does_not_archive_then_the_restore_fails_until_it_does() throws Exception {
        backUp("monday");
        configure("archive_command=");
        order("boat");

        assertRefused("the cluster has WAL up to", "--latest");

        configure(archiveCommand());
        restore("--latest");
        assertOrders("boat tent");
    }

    @Test
    @Tag("long")
    void when_a_new_cluster_meets_a_faulty_archive_then_the_restore_fails_until_it_is_repaired() throws Exception {
        backUp("monday");
        archiveOrder("boat");
        final TestNode server = cluster.primary();
        cluster.stop(server, "fast");
        cluster.start(server);
        final String history = archiveOrder("lamp").substring(0, 8) + ".history";
        final String middle = archiveOrder("map");
        final String last = archiveOrder("stove");
        loseAllMachines(restoreCommand());

        assertRefusedAfter("rm", middle, "the archive has the later file " + last);
        assertRefusedAfter("chmod 0", last, "Permission denied");
        assertRefusedAfter("truncate -s 1M", last, "repair this file");
        assertRefusedAfter("printf corrupt | dd bs=1 seek=60 conv=notrunc 1<>", last, last + " is corrupted");
        assertRefusedAfter("rm", history, "the archive has the later file " + history.substring(0, 8));

        assertContains(restore("--latest"), "does not know where the WAL has ended");
        assertOrders("boat lamp map stove tent");
    }

    private void assertRefusedAfter(String fault, String file, String reason) throws Exception {
        inArchive("cp " + file + " intact; " + fault + " " + file);
        assertRefused(reason, "--latest", "--check");
        inArchive("mv -f intact " + file);
    }

    @Test
    @Tag("long")
    void when_the_repository_of_pgbackrest_has_a_gap_then_a_new_cluster_notices_it() throws Exception {
        final String command = backUpWithPgBackRest();
        final String middle = archiveOrder("boat");
        final String last = archiveOrder("stove");
        loseAllMachines(command);
        final String file = shell("find " + backups + " -name '" + middle + "-*'");

        inArchive("mv " + file + " intact");
        assertRefused("the archive has the later file " + last, "--latest", "--backup=pgbackrest");

        inArchive("mv intact " + file);
        restore("--latest", "--backup=pgbackrest");
        assertOrders("boat stove tent");
    }

    @Test
    @Tag("long")
    void when_the_next_commit_after_the_time_drops_a_database_then_the_restore_brings_it_back() throws Exception {
        sql("CREATE DATABASE shop");
        backUp("monday");
        try (Session shop = cluster.primary().connectTo("shop")) {
            shop.run("CREATE TABLE stock AS SELECT 'rope' AS item");
        }
        final String time = order("boat");
        sql("DROP DATABASE shop");

        restore(time);

        assertOrders("boat tent");
        try (Session shop = cluster.primary().connectTo("shop")) {
            assertEquals("rope", shop.text("TABLE stock"));
        }
    }

    @Test
    @Tag("long")
    void when_clients_could_not_use_a_restored_database_then_the_present_data_stays() throws Exception {
        sql("CREATE DATABASE half", "CREATE DATABASE abroad", "CREATE TABLE lost (item text)", "CHECKPOINT");
        shell("rm " + cluster.primary().data() + "/" + cluster.primary().text("SELECT pg_relation_filepath('lost')"));
        backUp("monday");
        sql(
                "UPDATE pg_database SET datconnlimit = -2 WHERE datname = 'half'",
                "UPDATE pg_database SET datctype = 'xx_XX' WHERE datname = 'abroad'",
                "UPDATE pg_extension SET extname = 'absent' WHERE extname = 'plpgsql'");
        final String time = order("boat");
        sql("DROP DATABASE half", "DROP DATABASE abroad", "DROP TABLE lost");
        order("stove");

        assertContains(
                tryRestore(cluster.primary(), time, "--check").text(),
                "database half is partly dropped",
                "locale is incompatible",
                "have no file: public.lost",
                "are not installed: absent",
                "the restore has failed");
        assertRefused("--accept-incomplete", time);
        assertOrders("boat stove tent");
    }
}
