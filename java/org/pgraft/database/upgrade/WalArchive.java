package org.pgraft.database.upgrade;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.pgraft.database.cutover.work.CurrentWal;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.PgBackRestCommand;
import org.pgraft.shared.os.Program;

/**
 * The WAL of the new release needs another place in the archive, because the names of some files repeat. The commands
 * run in the data directory, so they can choose the place by its file {@code PG_VERSION}. pgBackRest chooses it itself.
 */
record WalArchive(Job job) {
    private String command() {
        return job.value("archive_command");
    }

    private boolean isUsed() {
        return !job.value("archive_mode").equals("off")
                && !(job.value("archive_library").isEmpty() && command().strip().matches("|:|(\\S*/)?true"));
    }

    void check() throws IOException, InterruptedException {
        if (!isUsed()) {
            return;
        }
        if (!job.value("archive_library").isEmpty()) {
            job.error(
                    "archive_library would mix the WAL of both releases",
                    "Use archive_command until the upgrade has finished.");
        } else if (PgBackRestCommand.ofArchiveCommand(command()).isEmpty()
                && !command().contains("PG_VERSION")) {
            job.error(
                    "archive_command would mix the WAL of both releases",
                    "Name a new place with --archive-command and --restore-command.");
        }
        if (job.server()
                .rows("SELECT NOT pg_is_in_recovery() AND last_failed_time > coalesce(last_archived_time,"
                        + " '-infinity') FROM pg_stat_archiver")
                .contains("t")) {
            job.error("its WAL cannot be archived", "The server log has the error of archive_command.");
        }
    }

    /** Until then, pgBackRest refuses the new WAL, and the primary keeps it. */
    void continueWithRelease() throws IOException, InterruptedException {
        if (!isUsed()) {
            return;
        }
        final Optional<String> pgBackRest = PgBackRestCommand.ofArchiveCommand(command());
        if (pgBackRest.isPresent()) {
            final String upgrade = pgBackRest.get() + " stanza-upgrade";
            try {
                Program.shell(upgrade).within(Duration.ofMinutes(2)).runOrFail();
            } catch (IOException e) {
                job.error("pgBackRest archives no WAL: " + e.getMessage(), "Run " + upgrade + " on the primary.");
            }
        }
        awaitFirstFile();
        job.info("the earlier base backups belong to the previous release", "Take a new one now.");
    }

    /** The new place may not exist, or may have the WAL of an upgrade that was rolled back. */
    private void awaitFirstFile() throws IOException, InterruptedException {
        // Without new WAL, there would be no next file to wake the archiver after a failure.
        job.server().rows("SELECT pg_create_restore_point('pgraft upgrade')");
        try {
            CurrentWal.archive(job.server()::rows);
        } catch (IOException e) {
            job.error(
                    "has not archived its new WAL: " + e.getMessage(),
                    "The server log has the error of archive_command. Correct it before the disk is full.");
        }
    }
}
