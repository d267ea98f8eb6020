package org.pgraft.database.upgrade;

import java.io.IOException;
import java.util.List;
import org.pgraft.database.cutover.work.Job;
import org.pgraft.database.cutover.work.OwnServer;
import org.pgraft.database.cutover.work.Refusal;

/** Finds what an upgrade would lose in one database, although pg_upgrade succeeds, and code that it would run. */
record SchemaChecks(Job job, OwnServer database) {
    /**
     * When pg_upgrade restores the schema, PostgreSQL evaluates immutable functions in definitions, and the constraints
     * of domains in constants. It does so as a superuser.
     */
    private static final String UNTRUSTED = """
         SELECT p.oid::regprocedure FROM pg_proc p JOIN pg_roles r ON r.oid = proowner
         WHERE NOT rolsuper AND provolatile = 'i' AND prokind = 'f' AND prolang NOT IN (12, 13)
           AND p.oid IN (SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass
                         AND classid <> 'pg_rewrite'::regclass)
         UNION
         SELECT p.oid::regprocedure
         FROM pg_constraint JOIN pg_type t ON t.oid = contypid JOIN pg_roles r ON r.oid = typowner,
              regexp_matches(conbin::text, 'funcid ([0-9]+)', 'g') called JOIN pg_proc p ON p.oid = called[1]::oid
         WHERE NOT rolsuper AND (provolatile = 'v' OR provolatile = 's' AND (p.oid >= 16384 OR proname ~ 'xml'))
         """;

    private static final String UNLOGGED =
            "SELECT oid::regclass FROM pg_class WHERE relpersistence = 'u' AND relkind IN ('r', 'S')";

    /** pg_upgrade takes these for a part of the catalog. Objects get low ids in single-user mode. */
    private static final String SKIPPED = """
         SELECT c.oid::regclass FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
         WHERE relkind IN ('r', 'm') AND relpersistence = 'p'
           AND (nspname = 'binary_upgrade' OR (c.oid < 16384) <> (nspname ~ '^(pg_|information_schema$)'))
           AND NOT (nspname = 'information_schema' AND relname ~ '^sql_(features|implementation_info|parts|sizing)$')
         """;

    void run() throws IOException, InterruptedException {
        for (String names : database.rows(list(UNLOGGED))) {
            job.warning(
                    "unlogged tables of " + database.name() + " will be empty: " + names,
                    "Unlogged sequences restart. To keep both, run ALTER TABLE ... SET LOGGED first.");
        }
        for (String name :
                database.rows("SELECT extname FROM pg_extension WHERE oid < 16384 AND extname <> 'plpgsql'")) {
            job.error(
                    "pg_upgrade would lose extension \"" + name + "\" of " + database.name()
                            + ", because it was created in single-user mode",
                    "Drop it, and create it again.");
        }
        try {
            requireSafe();
        } catch (Refusal e) {
            job.failed(e);
        }
    }

    /** Also runs right before pg_upgrade, because users can have changed the schema since the checks. */
    void requireSafe() throws IOException, InterruptedException {
        final List<String> found = database.rows("SELECT (" + list(SKIPPED) + ")", "SELECT (" + list(UNTRUSTED) + ")");
        if (!found.get(0).isEmpty()) {
            throw new Refusal(
                    "pg_upgrade would lose the rows of tables in " + database.name() + ": " + found.get(0),
                    "Create them again: in an ordinary schema, and not in single-user mode.");
        }
        if (!found.get(1).isEmpty() && job.cutover().option("trust_functions").isEmpty()) {
            throw new Refusal(
                    "pg_upgrade could run functions of other roles as a superuser, in " + database.name() + ": "
                            + found.get(1),
                    "If you trust all roles that own objects, add --trust-functions.");
        }
    }

    /** Returns one line with the names that a query finds, or no row. */
    static String list(String query) {
        return "SELECT regexp_replace(left(string_agg(name::text, ', ' ORDER BY name), 600),"
                + " '[[:cntrl:]]', '?', 'g') FROM (" + query + ") found(name) HAVING count(*) > 0";
    }
}
