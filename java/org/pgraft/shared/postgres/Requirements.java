package org.pgraft.shared.postgres;

/**
 * The queries that list what databases need from a machine. They only read the catalog, and have these columns:
 *
 * <ul>
 *   <li>{@code kind}, {@code name}, {@code essential} and {@code database}: see {@link Missing}.
 *   <li>{@code oid}: of a database that can be examined if the test passes; otherwise 0.
 *   <li>{@code test}: a query that fails, or returns the reason, if this server lacks the thing. For a library, the
 *       functions that it must contain.
 *   <li>{@code test_elsewhere}: the same for a server that does not have the databases; null for a library.
 * </ul>
 *
 * <p>A requirement is essential only if it takes a superuser or a replication role to create it. Otherwise any role
 * could prevent a switchover. Essential rows come first, so that others cannot displace them.
 */
public final class Requirements {
    /**
     * What a login needs, for all databases. A role with CREATEDB chooses the locale of its databases, and can give
     * them to the roles of which it is a member. If it also has CREATEROLE, it can end that membership afterwards.
     */
    public static final String OF_LOGINS = """
        WITH databases AS (
            SELECT oid, datname, datcollate, datctype, datlocprovider,
                   NOT EXISTS (SELECT FROM pg_roles r
                                WHERE rolcreatedb AND NOT rolsuper
                                  AND (pg_has_role(r.oid, datdba, 'MEMBER') OR rolcreaterole
                                       AND datdba NOT IN (SELECT oid FROM pg_roles WHERE rolsuper))) essential
              FROM pg_database WHERE datallowconn AND datconnlimit <> -2
        )
        SELECT 'LOCALE' AS kind, locale AS name, essential, datname AS database, oid, test, test AS test_elsewhere
          FROM databases, LATERAL (SELECT datcollate UNION SELECT datctype) locales(locale),
               format($$SELECT NULL FROM set_config('lc_time', %L, true)$$, locale) test
        UNION ALL
        SELECT 'ICU', '', essential, datname, oid,
               format($$SELECT 'ICU is not supported in this build' FROM pg_database
                         WHERE CASE oid WHEN %s THEN pg_database_collation_actual_version(oid) IS NULL END$$, oid),
               $$SELECT 'ICU is not supported in this build'
                  WHERE NOT EXISTS (SELECT FROM pg_collation WHERE collprovider = 'i')$$
          FROM databases WHERE datlocprovider = 'i'
         ORDER BY essential DESC, oid
        """;

    /**
     * What the current database needs. Objects of initdb have an OID below 16384. Those of a trusted extension belong
     * to a superuser, even if another role has created the extension.
     *
     * <p>Another version of a collation is never essential, because a switchover is the way to a new operating system.
     * The first two numbers of a version are the same for all locales.
     */
    private static final String OF_DATABASE = """
        WITH superusers AS (
            SELECT oid FROM pg_roles WHERE rolsuper
        ), of_users AS (
            SELECT classid, objid FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
             WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e' AND extowner NOT IN (TABLE superusers)
        ), this AS (
            SELECT * FROM pg_database WHERE datname = current_database()
        ), defaults AS (
            SELECT split_part(line, '=', 1) AS setting, split_part(line, '=', 2) AS value
              FROM pg_db_role_setting, unnest(setconfig) line WHERE setdatabase IN (0, (SELECT oid FROM this))
            UNION
            SELECT 'session_preload_libraries', current_setting('session_preload_libraries')
        ), collations AS (
            SELECT c.*, essential FROM pg_collation c JOIN (
                SELECT refobjid, bool_or(relowner IN (TABLE superusers)) IS TRUE AS essential
                  FROM pg_depend LEFT JOIN pg_class r ON classid = 'pg_class'::regclass AND r.oid = objid
                 WHERE refclassid = 'pg_collation'::regclass AND relpersistence IS DISTINCT FROM 't'
                 GROUP BY refobjid) used ON refobjid = c.oid
        ), libraries(name, essential, function) AS (
            SELECT probin, (tableoid, oid) NOT IN (TABLE of_users), prosrc FROM pg_proc
             WHERE oid >= 16384 AND probin IS NOT NULL AND NOT starts_with(prosrc, 'pgraft_')
            UNION ALL
            SELECT btrim(library, ' "'), true, NULL FROM defaults, string_to_table(value, ',') library
             WHERE setting = 'session_preload_libraries'
            UNION ALL
            SELECT plugin::text, (to_json(s) ->> 'failover' = 'true') IS TRUE, NULL FROM pg_replication_slots s
             WHERE database = current_database() AND confirmed_flush_lsn IS NOT NULL AND NOT temporary
        ), locales(name, essential) AS (
            SELECT unnest(ARRAY[collcollate, collctype]), essential FROM collations WHERE collprovider = 'c'
            UNION ALL
            SELECT value, false FROM defaults WHERE setting IN ('lc_messages', 'lc_monetary', 'lc_numeric', 'lc_time')
        ), files(name, essential) AS (
            SELECT option[2] || CASE option[1]
                       WHEN 'stopwords' THEN '.stop' WHEN 'afffile' THEN '.affix' WHEN 'synonyms' THEN '.syn'
                       WHEN 'rules' THEN '.rules' ELSE CASE tmplname WHEN 'ispell' THEN '.dict' ELSE '.ths' END END,
                   dictowner IN (TABLE superusers) AND (d.tableoid, d.oid) NOT IN (TABLE of_users)
              FROM pg_ts_dict d JOIN pg_ts_template t ON t.oid = dicttemplate, regexp_matches(dictinitoption,
                       '(stopwords|afffile|dictfile|synonyms|rules) = ''([a-z0-9_]+)''', 'g') option
             WHERE d.oid >= 16384 AND (t.oid < 16384 OR tmplname IN ('unaccent', 'xsyn_template'))
        ), versions(name, provider, version, actual) AS (
            SELECT 'default', datlocprovider, datcollversion, format('pg_database_collation_actual_version(%s)', oid)
              FROM this
            UNION ALL
            SELECT collname::text, collprovider, collversion, format('pg_collation_actual_version(%s)', oid)
              FROM collations
        ), found(kind, name, essential, test, test_elsewhere) AS (
            SELECT 'LIBRARY', name, bool_or(essential), coalesce(string_agg(function, ' '), ''), NULL
              FROM libraries WHERE name <> '' GROUP BY name
            UNION ALL
            SELECT 'PRELOAD', preload, bool_or(essential), test, test
              FROM libraries JOIN string_to_table('{preloads}', ',') preload
                ON name ~ ('(^|/)' || preload || '\\M[^/]*$'),
                   format($$SELECT 'the primary preloads it'
                             WHERE current_setting('shared_preload_libraries') !~ %L$$,
                          '\\m' || preload || '\\M[^/,]*(,|$)') test
             WHERE function IS NOT NULL GROUP BY preload, test
            UNION ALL
            SELECT 'LOCALE', name, bool_or(essential), test, test
              FROM locales, format($$SELECT NULL FROM set_config('lc_time', %L, true)$$, name) test
             GROUP BY name, test
            UNION ALL
            SELECT 'TEXT_SEARCH_FILE', name, bool_or(essential), test, test
              FROM files, format($$SELECT NULL FROM pg_config, pg_read_binary_file(setting || %L, 0, 1)
                                    WHERE name = 'SHAREDIR'$$, '/tsearch_data/' || name) test
             GROUP BY name, test
            UNION ALL
            SELECT 'COLLATION_VERSION', name, false,
                   format($$SELECT 'the machine has version ' || coalesce(v, 'none') FROM %s v
                             WHERE v IS DISTINCT FROM %L$$, actual, version),
                   format($$SELECT 'the machine has version ' || v
                              FROM (SELECT oid FROM pg_collation WHERE collprovider = %L AND collversion IS NOT NULL
                                     LIMIT 1) c, pg_collation_actual_version(oid) v
                             WHERE (string_to_array(v, '.'))[:2] <> (string_to_array(%L, '.'))[:2]$$, provider, version)
              FROM versions WHERE version IS NOT NULL
        )
        SELECT kind, name, essential, current_database() AS database, 0 AS oid, test, test_elsewhere
          FROM found ORDER BY essential DESC, kind DESC, name
        """;

    private Requirements() {}

    /**
     * The query for the current database. If it has functions of a library that the primary preloads, they are assumed
     * to need that.
     */
    public static String ofDatabase(Preloads ofPrimary) {
        return OF_DATABASE.replace("{preloads}", String.join(",", ofPrimary.names()));
    }
}
