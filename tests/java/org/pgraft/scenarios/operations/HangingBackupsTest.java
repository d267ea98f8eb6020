package org.pgraft.scenarios.operations;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The storage of the backups or of the WAL archive stops responding. */
final class HangingBackupsTest extends BackupFixture {
    @BeforeEach
    void backUpOneServer() throws Exception {
        init();
        startArchive();
        backUp("monday");
    }

    @Test
    void when_the_archive_times_out_then_a_new_cluster_does_not_take_that_for_its_end() throws Exception {
        final String last = archiveOrder("boat");
        // From the request for the last file on, each request ends with the status of the program timeout.
        loseAllMachines("restore_command=a=" + archive + "; [ %f != " + last
                + " ] || touch $a/down; [ ! -e $a/down ] || exit 124; cp $a/%f %p");

        assertRefused("no longer delivers", "--latest");
        assertRefused("any other WAL file", "--latest");

        configure(restoreCommand());
        restore("--latest");
        assertOrders("boat tent");
    }

    @Test
    void when_a_directory_hangs_then_that_is_reported_and_another_one_can_be_used() throws Exception {
        // No interrupt ends the attempt to open a pipe, as with a file on a lost NFS server.
        final String hanging = backups + "-hanging";
        shell("cp -al " + backups + " " + hanging + "; cd " + hanging
                + "/monday; rm backup_label; mkfifo backup_label");
        configure("pgraft.base_backup=" + hanging);

        assertRefused("does not respond", "--latest", "--backup=" + hanging);
        awaitFinding(".*does not respond.*");

        configure("pgraft.base_backup=" + backups);
        awaitFinding("");
        restore("--latest");
        assertOrders("tent");
    }
}
