package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.NewCopies;

/** With {@code pgraft.base_backup}, a standby gets its files from a backup and the archive. */
final class StandbyFromBackupTest extends BackupFixture {
    @BeforeEach
    void startWithBackup() throws Exception {
        start();
        backUp("monday");
        configure("pgraft.base_backup=" + backups, "log_replication_commands=on");
        order("boat");
    }

    private long copiesOfPrimary() {
        return cluster.nodes().stream()
                .mapToLong(node -> node.logged("command: BASE_BACKUP"))
                .sum();
    }

    @Test
    @Tag("ci")
    void when_a_standby_has_lost_its_files_then_it_returns_without_a_copy_of_the_primary_and_can_take_over()
            throws Exception {
        final TestNode lost = cluster.primary();
        cluster.kill(lost);
        order("stove");
        cluster.recreate(lost);
        cluster.start(lost);

        cluster.awaitRecordedQuorum();
        cluster.makePrimary(lost);
        assertOrders("boat stove tent");
        assertEquals(0, copiesOfPrimary());
    }

    /** Returns the number of the copy. */
    private long copyWithoutFollowingWal(TestNode primary, TestNode standby) throws Exception {
        configure("pgraft.base_backup=", "max_slot_wal_keep_size=64MB", "restore_command=echo no route; false");
        final long copy = NewCopies.count(standby) + 1;
        primary.rows("SELECT pgraft_reinit(?)", standby.name());
        NewCopies.hold(standby, copy);
        cluster.kill(standby);
        order("stove");
        NewCopies.removeWal(primary);
        cluster.start(standby);
        Await.value(
                "the standby names the error of the archive",
                () -> primary.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", standby.name()),
                detail -> detail.contains("no route") || NewCopies.count(standby) > copy);
        return copy;
    }

    @Test
    void when_only_the_archive_has_the_wal_after_a_new_copy_then_the_copy_is_kept_until_it_is_delivered()
            throws Exception {
        final TestNode standby = cluster.standbys().get(0);
        final long copy = copyWithoutFollowingWal(cluster.primary(), standby);

        configure(restoreCommand());

        assertOrders("boat stove tent");
        assertEquals(copy, NewCopies.count(standby));
    }

    @Test
    void when_the_wal_after_a_new_copy_is_lost_then_the_command_in_the_hint_makes_another_one() throws Exception {
        final TestNode primary = cluster.primary();
        final TestNode standby = cluster.standbys().get(0);
        final long copy = copyWithoutFollowingWal(primary, standby);

        final String hint = primary.text("SELECT hint FROM pgraft.failover_status WHERE name = ?", standby.name());
        assertTrue(hint.endsWith("If the file is lost, run pgraft reinit " + standby.name() + "."), hint);
        Tool.through(primary).text("reinit", standby.name());

        assertOrders("boat stove tent");
        assertEquals(copy + 1, NewCopies.count(standby));
    }

    @Test
    void when_restore_command_hangs_until_its_time_limit_then_the_standby_copies_the_primary() throws Exception {
        final TestNode standby = cluster.standbys().get(0);
        configure("restore_command=timeout -s KILL 1 sleep 600");

        Tool.through(cluster.primary()).text("reinit", standby.name());

        assertOrders("boat tent");
        assertEquals(1, standby.logged("the restored server has failed: could not restore file"));
        assertEquals(1, copiesOfPrimary());
    }

    @Test
    void when_the_archive_has_a_gap_or_the_backup_is_foreign_then_the_standby_copies_the_primary_once()
            throws Exception {
        final TestNode primary = cluster.primary();
        final TestNode standby = cluster.standbys().get(0);
        final String file = primary.text("SELECT pg_walfile_name(pg_switch_wal())");
        Await.until("only the archive has the file", () -> {
            sql("CHECKPOINT");
            return primary.rows("SELECT FROM pg_ls_waldir() WHERE name = ?", file)
                    .isEmpty();
        });
        shell("rm " + archive + "/" + file);

        Tool.through(primary).text("reinit", standby.name());
        assertOrders("boat tent");
        assertEquals(1, standby.logged("from where the primary cannot continue"));
        assertEquals(1, copiesOfPrimary());

        shell("printf another | dd conv=notrunc of=" + backups + "/monday/global/pg_control");
        Tool.through(primary).text("reinit", standby.name());
        assertOrders("boat tent");
        assertEquals(1, standby.logged("it belongs to another cluster"));
        assertEquals(2, copiesOfPrimary());
    }
}
