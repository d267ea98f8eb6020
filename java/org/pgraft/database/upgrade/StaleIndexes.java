package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.shared.postgres.Release;
import org.pgraft.shared.postgres.UpgradeFiles;

/**
 * The indexes that can miss rows after the upgrade, because the new release has other rules for text. If in doubt, an
 * index counts.
 *
 * <p>The new data contains their ids, file numbers and tablespaces, for {@code pgraft doctor}. pg_upgrade keeps these,
 * and each kind of rebuild changes the file number. So the list needs no maintenance.
 */
record StaleIndexes(Job job, Release next) {
    /** From this release on, text search, pg_trgm and ltree use the locale provider of the database instead of libc. */
    private static final int SEARCH_USES_PROVIDER = 18;

    /**
     * The collations with other rules, and whether text search has other rules. Each release has a later version of
     * Unicode, which changes the case and the class of some characters in the builtin provider, but not their order.
     */
    private static final String CHANGES = """
        WITH collations AS (
            SELECT oid, collprovider AS provider,
                   CASE collprovider WHEN 'b' THEN to_jsonb(c) ->> 'colllocale' END AS locale
            FROM pg_collation c
            UNION ALL
            SELECT 100, datlocprovider, to_jsonb(d) ->> 'datlocale'
            FROM pg_database d WHERE datname = current_database()
        ), changed AS (
            SELECT oid, provider = 'i' AS sorting FROM collations
            WHERE (provider = 'i' AND %b) OR (provider = 'b' AND locale <> 'C' AND %b)
        ), search AS (
            SELECT FROM collations
            WHERE oid = 100 AND provider IN ('i', 'b') AND %b AND (%b OR 100 IN (SELECT oid FROM changed))
        )
        """;

    /** The functions of users can do anything with text. The type jsonb uses the default collation, which is 100. */
    private static final String INDEXES = """
        FROM pg_index JOIN pg_class c ON c.oid = indexrelid, concat(indexprs, indpred) code,
             LATERAL (SELECT bool_or(p.oid >= 16384 AND prolang NOT IN (12, 13)) AS unknown,
                             bool_or(prorettype IN ('tsvector'::regtype, 'tsquery'::regtype) OR proname ~ '^ts_match'
                                     OR probin ~ 'trgm|unaccent') AS searches
                      FROM regexp_matches(code, 'funcid ([0-9]+)', 'g') called
                      JOIN pg_proc p ON p.oid = called[1]::oid) functions,
             LATERAL (SELECT string_agg(opcname, ' ') AS names, bool_or(opcname = 'jsonb_ops' AND relam = 403) AS jsonb
                      FROM pg_opclass WHERE oid = ANY (indclass)) classes
        WHERE c.oid >= 16384 AND relkind = 'i' AND relpersistence = 'p'
          AND (EXISTS (TABLE search) OR EXISTS (TABLE changed))
          AND (EXISTS (TABLE search) AND (unknown OR searches OR names ~ 'trgm|gist_+ltree')
               OR indcollation::oid[] && ARRAY(SELECT oid FROM changed WHERE sorting)
               OR ARRAY(SELECT used[1]::oid FROM regexp_matches(code, 'inputcollid ([0-9]+)', 'g') used)
                  && ARRAY(SELECT oid FROM changed)
               OR 100 IN (SELECT oid FROM changed) AND (unknown OR names ~ 'citext')
               OR 100 IN (SELECT oid FROM changed WHERE sorting) AND (jsonb OR names ~ 'record_ops'))
        """;

    private static final String VECTORS = """
        SELECT format('%s.%I', attrelid::regclass, attname) FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
        WHERE EXISTS (TABLE search) AND atttypid = 'tsvector'::regtype
          AND relkind IN ('r', 'm') AND relpersistence = 'p'
        """;

    /** On any member. It need not hold on the source. */
    private boolean hasOtherIcu() {
        return job.cutover().findings().stream().anyMatch(finding -> finding.code() == CutoverFinding.Code.OTHER_ICU);
    }

    private boolean hasOtherUnicode() {
        return next.number() != job.running().number();
    }

    private String changes() {
        return CHANGES.formatted(
                hasOtherIcu(),
                hasOtherUnicode(),
                next.number() >= SEARCH_USES_PROVIDER,
                job.running().number() < SEARCH_USES_PROVIDER);
    }

    private List<OwnServer> databases() throws IOException, InterruptedException {
        return hasOtherIcu() || hasOtherUnicode() ? job.server().databases() : List.of();
    }

    /** In the rehearsal. */
    void report() throws IOException, InterruptedException {
        for (OwnServer database : databases()) {
            for (String names : database.rows(SchemaChecks.list(changes() + "SELECT c.oid::regclass " + INDEXES))) {
                job.warning(
                        "indexes of " + database.name() + " need a rebuild after the upgrade: " + names,
                        "The new release has other rules for text, so they can miss rows. Run REINDEX afterwards;"
                                + " pgraft doctor shows the statements.");
            }
            for (String names : database.rows(SchemaChecks.list(changes() + VECTORS))) {
                job.warning(
                        "text search can miss words that are stored in columns of " + database.name() + ": " + names,
                        "After the upgrade, compute their values again with UPDATE.");
            }
        }
    }

    /** Adds the list to the new data. The indexes of earlier upgrades may not have been rebuilt yet. */
    void record(Path converted) throws IOException, InterruptedException {
        final Path earlier = job.settings().pgdata().resolve(UpgradeFiles.STALE_INDEXES);
        final Path file = converted.resolve(UpgradeFiles.STALE_INDEXES);
        if (!Files.notExists(earlier)) {
            Files.copy(earlier, file);
        }
        for (OwnServer database : databases()) {
            final List<String> indexes =
                    database.rows(changes() + "SELECT concat_ws(' ', c.oid, relfilenode, reltablespace) " + INDEXES);
            if (!indexes.isEmpty()) {
                Files.write(file, indexes, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            }
        }
    }
}
