package org.pgraft.cutover.restore;

import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.cutover.work.Job;
import org.pgraft.cutover.work.Refusal;

/**
 * Keeps restored data away from the systems that its original uses. The restore can make a copy, while the cluster from
 * which the backup was taken still runs.
 */
record OtherSystems(Job job) {
    /** Identifies a subscription, and the slot from which it takes changes. */
    private static final String SUBSCRIPTION =
            "encode(sha256(convert_to(concat_ws(' ', s.oid, subslotname, subconninfo), 'SQL_ASCII')), 'hex')";

    /** Before the recovery of a backup of another cluster. */
    void checkForeignBackup() throws Refusal {
        for (String setting : List.of("archive_command", "archive_library")) {
            if (!job.value("archive_mode").equals("off") && !job.value(setting).isEmpty()) {
                throw new Refusal(
                        "the backup belongs to another cluster, and " + setting + " could mix the WAL of both",
                        "Run pgraft config set " + setting + "=''. After the restore, a copy needs its own archive."
                                + " Use that of the other cluster only if that cluster no longer exists.");
            }
        }
        final List<String> libraries = Stream.of(
                        job.value("shared_preload_libraries").split(","))
                .map(String::strip)
                .filter(library -> !library.contains("pgraft"))
                .toList();
        if (!libraries.isEmpty()) {
            job.warning(
                    "these libraries will run with the restored data: " + String.join(", ", libraries),
                    "For a copy, first turn off those that run jobs or contact other systems, such as pg_cron.");
        }
    }

    /** A publisher sends each change once. So a subscription continues only if this cluster is its present user. */
    void disableSubscriptions(Recovery recovery, long timeline) throws IOException, InterruptedException {
        final String update = """
                UPDATE pg_subscription s SET subenabled = %s = ANY ('{%s}')
                FROM pg_database d WHERE d.oid = subdbid AND subenabled
                RETURNING quote_ident(subname), quote_ident(datname), subenabled
                """.formatted(SUBSCRIPTION, String.join(",", enabledSubscriptions()));
        for (List<String> row : recovery.rows(timeline, Recovery.TEMPLATE, update)) {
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
