package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.time.Instant;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.docs.ArchiveCleanup;
import org.pgraft.harness.Await;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;

/** A restore succeeds only if its result has what the operator has asked for. */
final class RestoreResultTest extends BackupFixture {
    private Machines machines;

    @BeforeEach
    void startOneServer() throws Exception {
        machines = init();
        startArchive();
    }

    private void inArchive(String script) {
        shell("cd " + archive + "; " + script);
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

        assertContains(
                restore(time, "--accept-incomplete"), "\"abroad\" cannot be used", "except for what the warnings name");
        sql("DROP DATABASE half", "DROP DATABASE abroad", "DROP TABLE lost");
        assertOrders("boat tent");
    }

    @Test
    void when_no_table_can_be_checked_afterwards_then_the_command_fails_until_one_can() throws Exception {
        final TestNode server = cluster.primary();
        configure("max_prepared_transactions=1");
        cluster.stop(server, "fast");
        cluster.start(server);
        sql("CREATE DATABASE shop");
        backUp("monday");
        sql("BEGIN", "LOCK orders", "PREPARE TRANSACTION 'migration'");
        final String rules = server.data() + "/pg_hba.conf";
        shell("sed -i -e '1i local shop all reject' -e '1i host shop all all reject' " + rules);

        assertRefused("database \"postgres\": its tables are locked", "--latest");

        sql("ROLLBACK PREPARED 'migration'");
        final Tool tool = Tool.through(server);
        assertContains(tool.error(1, " | .detail + .hint", "restore"), "database \"shop\"", "In pg_hba.conf");

        shell("sed -i '/ shop /d' " + rules);
        server.reload();
        Await.until("the data is verified", () -> server.truth("SELECT waiting_for IS NULL FROM pgraft_cutover()"));
        assertOrders("tent");
    }

    @Test
    void when_a_restore_ends_at_a_gap_then_a_standby_still_uses_the_backup() throws Exception {
        final TestNode first = cluster.primary();
        final TestNode second = machines.add();
        join(second, first);
        backUp("monday");
        configure("pgraft.base_backup=" + backups);
        archiveOrder("boat");
        inArchive("chmod 0 " + archiveOrder("stove"));
        archiveOrder("map");

        restore("--latest", "--accept-incomplete");

        assertEquals("boat tent", second.text("SELECT string_agg(item, ' ' ORDER BY item) FROM orders"));
        assertEquals(1, filled());
    }

    @Test
    void when_the_archive_is_cleaned_after_a_restore_then_the_newest_backup_can_be_restored() throws Exception {
        backUp("monday");
        final String time = order("boat");
        for (int i = 0; i < 8; i++) {
            archiveOrder("mistake");
        }
        backUp("tuesday");
        restore(time);
        backUp("wednesday");
        archiveOrder("stove");

        shell("rm -r " + backups + "/monday; PATH=" + cluster.primary().host().binaries() + ":$PATH\n"
                + ArchiveCleanup.script(backups, archive));

        restore("--latest");
        assertOrders("boat stove tent");
    }
}
