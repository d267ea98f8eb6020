package org.pgraft.database.restore;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.postgres.Release;

/**
 * Keeps restored data away from the systems that its original uses. The restore can make a copy, while the cluster from
 * which the backup was taken still runs.
 */
record OtherSystems(Job job) {
    /** Identifies a subscription, and the slot from which it takes changes. */
    private static final String SUBSCRIPTION =
            "encode(sha256(convert_to(concat_ws(' ', s.oid, subslotname, subconninfo), 'SQL_ASCII')), 'hex')";

    /** The exit status of {@code grep}. */
    private static final int NO_MATCH = 1;

    /** Before the recovery of a backup of another cluster. */
    void checkForeignBackup() throws IOException, InterruptedException {
        for (String setting : List.of("archive_command", "archive_library")) {
            if (!job.value("archive_mode").equals("off") && !job.value(setting).isEmpty()) {
                throw new Refusal(
                        "the backup belongs to another cluster, and " + setting + " could mix the WAL of both",
                        "Run pgraft config set " + setting + "=''. After the restore, a copy needs its own archive."
                                + " Use that of the other cluster only if that cluster no longer exists.");
            }
        }
        if (!job.cutover().options().containsKey("allow_workers")) {
            requireNoWorkers();
        }
    }

    /** The jobs of an extension such as pg_cron are in the restored tables, and can name any other system. */
    private void requireNoWorkers() throws IOException, InterruptedException {
        final List<String> workers = new ArrayList<>();
        final List<String> others = new ArrayList<>();
        for (String entry : job.value("shared_preload_libraries").split(",", -1)) {
            final String library = entry.strip().replace("\"", "");
            (library.matches("(.*/)?pgraft(\\.so)?") || !canStartWorkers(library) ? others : workers).add(library);
        }
        if (!workers.isEmpty()) {
            throw new Refusal(
                    "the backup belongs to another cluster, and these libraries can run its jobs in background"
                            + " workers: "
                            + String.join(", ", workers),
                    "For a copy, run pgraft config set shared_preload_libraries='" + String.join(",", others)
                            + "' and pgraft restart. If the other cluster no longer exists, or the jobs are turned"
                            + " off or harmless, add --allow-workers.");
        }
    }

    /** A library contains the names of the functions that it calls. One that cannot be read counts, too. */
    private boolean canStartWorkers(String library) throws IOException, InterruptedException {
        final Path file = job.running().libraries().resolve(Release.libraryFile(library));
        final List<String> search = List.of("grep", "-qsE", "Register(Dynamic)?BackgroundWorker", file.toString());
        return Program.of(search).run() != NO_MATCH;
    }

    /** A publisher sends each change once. So a subscription continues only if this cluster is its present user. */
    void disableSubscriptions(RestoreServer recovery, long timeline) throws IOException, InterruptedException {
        final String update = """
                UPDATE pg_subscription s SET subenabled = %s = ANY ('{%s}')
                FROM pg_database d WHERE d.oid = subdbid AND subenabled
                RETURNING quote_ident(subname), quote_ident(datname), subenabled
                """.formatted(SUBSCRIPTION, String.join(",", enabledSubscriptions()));
        for (List<String> row : recovery.rows(timeline, RestoreServer.TEMPLATE, update)) {
            final String subject = "subscription " + row.get(0) + " in database " + row.get(1);
            if (row.get(2).equals("t")) {
                job.warning(
                        subject + " continues, but does not receive the lost changes again",
                        "Compare its tables with those of the publisher.");
            } else {
                job.warning(
                        subject + " is disabled, because another cluster may use its slot",
                        "If none does, run ALTER SUBSCRIPTION " + row.get(0) + " ENABLE. In a copy, do not drop it,"
                                + " because that also drops the slot.");
            }
        }
    }

    private List<String> enabledSubscriptions() throws InterruptedException {
        // Such a server also lacks the role of the members, so a login would time out.
        if (!job.state().isCopy(job.own())) {
            return List.of();
        }
        try {
            return job
                    .server()
                    .within(Restore.QUERY_MILLIS)
                    .rows("SELECT " + SUBSCRIPTION + " FROM pg_subscription s WHERE subenabled")
                    .stream()
                    .filter(line -> line.matches("\\p{XDigit}+"))
                    .toList();
        } catch (IOException e) {
            job.warning("could not read the present subscriptions: " + e.getMessage(), "");
            return List.of();
        }
    }
}
