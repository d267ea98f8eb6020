package org.pgraft.cutover.work;

import java.io.IOException;
import java.util.List;
import org.pgraft.failover.Cutover;
import org.pgraft.failover.Finding;
import org.pgraft.failover.ServerReport;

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

    private static final String SETTINGS =
            "SET lock_timeout = '2s'; SET zero_damaged_pages = off; SET ignore_checksum_failure = off";

    /** After an error, the task is repeated. So a table or a database that is dropped meanwhile does no harm. */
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
                if (database.rows(SETTINGS, READ).contains("t")) {
                    job.warning("could not check " + database.name() + ", because its tables are locked", "");
                }
            } catch (IOException e) {
                report(database.name(), e);
            }
        }
    }

    private void report(String subject, IOException cause) {
        final String what = subject + ": " + cause.getMessage();
        // A restore does not need this login on all members, and can bring back other roles.
        if (job.cutover().kind() == Cutover.Kind.RESTORE
                && (cause instanceof Refusal || what.matches("(?s).*(pg_hba\\.conf|password).*"))) {
            job.warning("could not check " + what, "Connect to this server, and read a table.");
            return;
        }
        job.error(
                Finding.UNREADABLE + " in " + what,
                "Correct the cause on {server}. If its files are corrupted, "
                        + (job.own().role() == ServerReport.Role.PRIMARY ? "switch over, and " : "")
                        + "run pgraft reinit {server}.");
    }
}
