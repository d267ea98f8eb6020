package org.pgraft.database.upgrade;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Origin;

/**
 * What the new primary does after an upgrade. Users control how long their tables take, so each part has a time limit,
 * and a failure is only reported.
 */
public record Aftercare(Job job) {
    /** pg_upgrade keeps most statistics from this release on. */
    static final int KEEPS_STATISTICS = 18;

    private static final long FIRST_STAGE_MILLIS = 10_000;
    private static final long FULL_MILLIS = 3_600_000;

    /** Each commit waits for a standby, so a transaction has many tables. Their number is limited by the locks. */
    private static final String ANALYZE = """
         DO $$
         DECLARE
             name regclass;
             done int := 0;
             failures text[] := '{}';
         BEGIN
             FOR name IN SELECT c.oid FROM pg_class c
                         WHERE c.oid >= 16384 AND relkind IN ('r', 'm', 'p') AND relpersistence = 'p' AND (%s)
                         ORDER BY c.oid LOOP
                 BEGIN
                     EXECUTE 'ANALYZE (SKIP_LOCKED) ' || name;
                 EXCEPTION WHEN others THEN
                     failures := failures[:20] || format('%%s: %%s', name, left(SQLERRM, 100));
                 END;
                 done := done + 1;
                 IF done %% %d = 0 THEN COMMIT; END IF;
             END LOOP;
             PERFORM set_config('cutover.failures', failures::text, false);
         END $$
         """;

    /** A block cannot return rows. */
    private static final String FAILURES = "SELECT unnest(current_setting('cutover.failures')::text[])";

    private static final int TABLES_PER_COMMIT = 50;

    private static final String NOT_KEPT =
            "c.oid IN (SELECT stxrelid FROM pg_statistic_ext) OR (c.oid NOT IN (SELECT starelid FROM"
                    + " pg_statistic) AND reltuples <> 0)";

    /** Whether clients wait for {@link #analyze}. */
    public static boolean lacksStatistics(Origin origin) {
        return origin.kind() == Cutover.Kind.UPGRADE && origin.data().release() < KEEPS_STATISTICS;
    }

    /** The first stage of {@code vacuumdb --analyze-in-stages}. */
    public void analyze() throws IOException, InterruptedException {
        if (lacksStatistics(job.state().origin())) {
            analyze(
                    "SET default_statistics_target = 1; SET vacuum_cost_delay = 0",
                    ANALYZE.formatted("true", TABLES_PER_COMMIT),
                    FIRST_STAGE_MILLIS + job.cutover().pauseMillis() / 2);
        }
    }

    private void analyze(String settings, String statement, long limitMillis) throws IOException, InterruptedException {
        final long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(limitMillis);
        final List<OwnServer> databases = job.server().databases();
        for (OwnServer database : databases) {
            final long left = TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime());
            // A slow database leaves time for the others.
            final long share = Math.max(left - left / 4, 1);
            try {
                database.within(share)
                        .rows(settings, statement, FAILURES)
                        .forEach(failure -> incomplete(database, failure));
            } catch (IOException e) {
                incomplete(database, e.getMessage());
            }
        }
    }

    private void incomplete(OwnServer database, String reason) {
        job.warning("statistics of " + database.name() + " are incomplete: " + reason, "Run ANALYZE there.");
    }

    void finish() throws IOException, InterruptedException {
        new WalArchive(job).continueWithRelease();
        new ExtensionUpdates(job).run();
        analyze(
                "RESET default_statistics_target",
                ANALYZE.formatted(lacksStatistics(job.state().origin()) ? "true" : NOT_KEPT, 1),
                FULL_MILLIS);
    }
}
