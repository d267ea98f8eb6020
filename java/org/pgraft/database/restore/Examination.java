package org.pgraft.database.restore;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Examines the result of a restore before it replaces anything. The queries read only the catalog, so they run no code
 * of users. The checksums of the backup and of the WAL have covered the content of the files.
 */
record Examination(Job job, RestoreServer recovery) {
    private static final String DATABASES = """
            SELECT encode(namesend(datname), 'hex'), quote_ident(datname), datconnlimit = -2
            FROM pg_database WHERE datallowconn ORDER BY oid
            """;

    /** Returns problems with their remedies. */
    private static final String CONTENT = """
            SELECT 'tables or indexes have no file: ' || string_agg(oid::regclass::text, ', '),
                'Name another backup with --backup, or another target.'
            FROM (SELECT oid FROM pg_class, pg_relation_filepath(oid) path
                WHERE relpersistence = 'p' AND path IS NOT NULL AND (pg_stat_file(path, true)).size IS NULL
                LIMIT 5) lost
            HAVING count(*) > 0
            UNION ALL
            SELECT 'extensions are not installed: ' || string_agg(extname, ', '), 'Install them on all machines.'
            FROM pg_extension WHERE extname NOT IN (SELECT name FROM pg_available_extensions) HAVING count(*) > 0
            """;

    private boolean acceptsLess() {
        return job.cutover().options().containsKey("accept_incomplete");
    }

    /** The result is less than the operator has asked for. */
    private void incomplete(String problem, String remedy) {
        if (acceptsLess()) {
            job.warning(problem, "");
        } else {
            job.error(problem, remedy + " To accept this result instead, add --accept-incomplete.");
        }
    }

    /** Checks that a recovery without a target has replayed all WAL. */
    void checkEnd(RecoveryTarget.Route route, RecoveryLog.End end) throws IOException, InterruptedException {
        final WalEnd written = job.cutover().data().from();
        final boolean known = written.epoch() != 0
                && route.backup().facts().systemId() == job.state().systemId()
                && (job.cutover().option("timeline").isEmpty()
                        || route.history().contains(written));
        // A primary continues to add files to the archive.
        if (known && job.state().primary() != 0 && end.wal().compareTo(written) >= 0) {
            return;
        }
        final Optional<String> gap = new ArchiveEnd(recovery, route, end).gap(known ? written : WalEnd.EMPTY);
        if (gap.isPresent()) {
            incomplete(
                    "the recovery has ended too early: " + gap.get(),
                    "Check archive_command, restore_command and this file in the archive.");
        } else {
            job.warning(
                    "no later WAL was found in the archive, but this cluster does not know where the WAL has ended",
                    "Check the time of the last commit.");
        }
    }

    /** Logs in to each database. This promotes the server; see {@link RestoreServer#execute}. */
    void checkDatabases(long timeline) throws IOException, InterruptedException {
        for (List<String> database : recovery.rows(timeline, RestoreServer.TEMPLATE, DATABASES)) {
            final String name = "database " + database.get(1);
            if (database.get(2).equals("t")) {
                incomplete(name + " is partly dropped", "Choose a target before the start of DROP DATABASE.");
                continue;
            }
            try {
                recovery.rows(timeline, database.get(0), CONTENT)
                        .forEach(found -> incomplete("in " + name + ", " + found.get(0), found.get(1)));
            } catch (Refusal e) {
                if (acceptsLess()) {
                    job.add(
                            CutoverFinding.Level.WARNING,
                            CutoverFinding.Code.UNUSABLE_DATABASE,
                            database.get(0),
                            "database \"" + OwnServer.text(database.get(0)) + "\" cannot be used",
                            "The reason: " + e.getMessage() + ".");
                } else {
                    incomplete(
                            name + " cannot be used: " + e.getMessage(),
                            "If it needs a locale, install that on all machines. Otherwise, name another backup or"
                                    + " target.");
                }
            }
        }
    }
}
