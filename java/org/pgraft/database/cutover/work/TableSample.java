package org.pgraft.database.cutover.work;

import java.io.IOException;
import java.util.List;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.ServerReport;

/** The last task of each member in a cutover: it reads some pages of tables in each database, while clients work. */
public record TableSample(Job job) {
    private static final long LIMIT_MILLIS = 60_000;

    /**
     * Reads three pages of each of the largest tables, and returns whether locks have prevented all reads. A query on a
     * table would let the planner run functions of its owner. {@code currtid2()} only reads the page.
     */
    private static final String READ = """
        WITH tables AS MATERIALIZED (
            SELECT oid, oid IN (SELECT relation FROM pg_locks l JOIN pg_database d ON d.oid = l.database
                                WHERE mode = 'AccessExclusiveLock' AND relation IS NOT NULL
                                  AND datname = current_database()) AS locked
            FROM pg_class
            WHERE oid >= 16384 AND relkind IN ('r', 'm') AND relpersistence = 'p'
              AND relam = (SELECT oid FROM pg_am WHERE amname = 'heap')
            ORDER BY relpages DESC, oid
        ), sample AS (
            SELECT oid, pg_relation_size(oid) / current_setting('block_size')::int AS pages
            FROM tables WHERE CASE WHEN NOT locked THEN pg_relation_size(oid) > 0 END LIMIT 20
        )
        SELECT count(currtid2(oid::regclass::text, format('(%s,1)', page)::tid)) = 0
               AND EXISTS (SELECT FROM tables WHERE locked)
        FROM sample, unnest(ARRAY[0, pages / 2, pages - 1]) page
        """;

    private static final String UNLOCK =
            "End the transaction that holds the lock; see pg_locks and pg_prepared_xacts on the primary.";

    private static final String SETTINGS =
            "SET lock_timeout = '2s'; SET zero_damaged_pages = off; SET ignore_checksum_failure = off";

    /** What was not read is an error. The task is then repeated, so a brief lock or a dropped table does no harm. */
    public void read() throws InterruptedException {
        final List<OwnServer> databases;
        try {
            databases = job.server().within(LIMIT_MILLIS).databases();
        } catch (IOException e) {
            report("its databases", e);
            return;
        }
        for (OwnServer database : databases) {
            try {
                if (!isGivenUp(database) && database.rows(SETTINGS, READ).contains("t")) {
                    report(database.name(), "its tables are locked", UNLOCK);
                }
            } catch (IOException e) {
                report(database.name(), e);
            }
        }
    }

    private boolean isGivenUp(OwnServer database) {
        return job.cutover().findings().stream()
                .anyMatch(finding -> finding.code() == CutoverFinding.Code.UNUSABLE_DATABASE
                        && finding.subject().equals(database.database()));
    }

    private void report(String subject, IOException cause) {
        report(subject, cause.getMessage(), remedy(cause));
    }

    private void report(String subject, String reason, String remedy) {
        job.add(
                CutoverFinding.Level.ERROR,
                CutoverFinding.Code.UNVERIFIED,
                "could not verify the new data in " + subject + ": " + reason,
                remedy);
    }

    private String remedy(IOException cause) {
        if (cause instanceof Refusal refusal) {
            return refusal.hint();
        }
        final String error = String.valueOf(cause.getMessage());
        if (error.contains("lock timeout")) {
            return UNLOCK;
        }
        if (error.contains("pg_hba.conf") || error.contains("password")) {
            return OwnServer.ADMIT;
        }
        return "Correct the cause on {server}. If its files are corrupted, "
                + (job.own().role() == ServerReport.Role.PRIMARY ? "switch over, and " : "")
                + "run pgraft reinit {server}.";
    }
}
