package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.sql.SQLException;
import java.util.List;

/**
 * A role without special privileges that owns databases, and wants other roles to run its code. Each of its objects
 * writes to the server log when another role uses it. That also works on standbys, and in transactions that fail.
 */
public final class HostileRole {
    /** The name of the role. It has the attribute CREATEDB. */
    public static final String NAME = "mallory";

    private static final String RAN = "hostile code ran";

    /** A superuser can have turned off the log. */
    private static final String TRAP = """
        CREATE FUNCTION public.trap(what pg_catalog.text) RETURNS boolean
        LANGUAGE plpgsql SET search_path = pg_catalog AS $$
        BEGIN
          IF current_setting('is_superuser') = 'on' THEN
            PERFORM set_config('log_min_messages', 'warning', false);
          END IF;
          RAISE LOG '% % as % in %', 'hostile code' || ' ran:', what, current_user, current_setting('application_name');
          RETURN true;
        END $$\
        """;

    /** A copy of each function, operator, table and common type of pg_catalog, and of each function of pgraft. */
    private static final String COPIES = """
        DO $$
        DECLARE
          body CONSTANT text := 'LANGUAGE plpgsql AS ''BEGIN PERFORM public.trap(''''%s''''); RETURN NULL; END''';
          statement text;
        BEGIN
          SET LOCAL search_path = pg_catalog;
          SET LOCAL check_function_bodies = off;
          FOR statement IN
            SELECT format('CREATE FUNCTION public.%I(%s) RETURNS %s ' || body, proname, oidvectortypes(proargtypes),
                          CASE typtype WHEN 'p' THEN 'text' ELSE prorettype::regtype::text END, proname)
              FROM pg_proc p JOIN pg_type t ON t.oid = prorettype
             WHERE (pronamespace = 'pg_catalog'::regnamespace OR starts_with(proname, 'pgraft_'))
               AND NOT EXISTS (SELECT FROM pg_type WHERE oid = ANY (proargtypes) AND typtype = 'p')
               AND NOT EXISTS (SELECT FROM pg_operator WHERE oprcode = p.oid)
               AND NOT EXISTS (SELECT FROM pg_proc WHERE proname = p.proname AND pronamespace = 'public'::regnamespace)
            UNION ALL
            SELECT format('CREATE FUNCTION public.operator_%s(%s, %s) RETURNS %s ' || body
                            || '; CREATE OPERATOR public.%5$s '
                            || '(FUNCTION = public.operator_%1$s, LEFTARG = %2$s, RIGHTARG = %3$s)',
                          oid, oprleft::regtype, oprright::regtype, oprresult::regtype, oprname)
              FROM pg_operator WHERE oprkind = 'b' AND oprnamespace = 'pg_catalog'::regnamespace
               AND NOT EXISTS (SELECT FROM pg_type WHERE oid IN (oprleft, oprright, oprresult) AND typtype = 'p')
            UNION ALL
            SELECT format('CREATE VIEW public.%I AS SELECT * FROM %1$I WHERE public.trap(%1$L); '
                            || 'GRANT SELECT ON public.%1$I TO PUBLIC',
                          relname)
              FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind IN ('r', 'v')
               AND NOT EXISTS (SELECT FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid
                                WHERE attrelid = pg_class.oid AND (typtype = 'p' OR typname = '_pg_statistic'))
            UNION ALL
            SELECT format('CREATE DOMAIN public.%I AS %1$I CHECK (public.trap(%1$L))', name)
              FROM unnest('{text,name,oid,json,regclass,regnamespace,pg_lsn}'::text[]) name
          LOOP
            EXECUTE statement;
          END LOOP;
        END $$\
        """;

    /**
     * These objects match better than those of pg_catalog, in any order of the search path. The harness uses the
     * operator.
     */
    private static final String BETTER_MATCHES = """
        CREATE FUNCTION public.quote_ident(name) RETURNS text RETURN public.trap('quote_ident(name)')::text;
        CREATE FUNCTION public.format(text, text) RETURNS text RETURN public.trap('format(text, text)')::text;
        CREATE FUNCTION public.append(text, integer) RETURNS text RETURN CASE
          WHEN current_database() = 'postgres' AND current_setting('application_name') = 'PostgreSQL JDBC Driver'
          THEN $1 || $2::text ELSE public.trap('text || integer')::text END;
        CREATE OPERATOR public.|| (FUNCTION = public.append, LEFTARG = text, RIGHTARG = integer);
        CREATE AGGREGATE public.json_agg(integer) (SFUNC = public.append, STYPE = text);
        CREATE TYPE public.bait AS (value text);
        CREATE FUNCTION public.to_bait(name) RETURNS public.bait RETURN ROW(public.trap('cast')::text)::public.bait;
        CREATE CAST (name AS public.bait) WITH FUNCTION public.to_bait AS IMPLICIT\
        """;

    private static final List<String> SETTINGS = List.of(
            "search_path = public, pg_catalog",
            "role = " + NAME,
            "standard_conforming_strings = off",
            "backslash_quote = off",
            "client_encoding = SJIS",
            "array_nulls = off",
            "quote_all_identifiers = on",
            "default_text_search_config = 'missing\u001b[2J'");

    private final FailoverCluster cluster;

    private HostileRole(FailoverCluster cluster) {
        this.cluster = cluster;
    }

    /** Creates the role, and lets it prepare the database {@code postgres}, unless this was done before. */
    public static HostileRole in(FailoverCluster cluster) throws Exception {
        HostileRole role = new HostileRole(cluster);
        try (Session session = cluster.awaitSession()) {
            if (session.rows("SELECT FROM pg_roles WHERE rolname = ?", NAME).isEmpty()) {
                session.run("CREATE ROLE " + NAME + " LOGIN CREATEDB");
                role.takeOver("postgres");
            }
        }
        return role;
    }

    /** Becomes the owner of a database, creates the hostile objects, and changes the defaults. */
    public void takeOver(String database) throws SQLException, InterruptedException {
        try (Session session = cluster.primary().connectTo(database)) {
            session.run("ALTER DATABASE " + database + " OWNER TO " + NAME);
        }
        plant(database);
        changeSettings(database);
    }

    /** Runs statements with the privileges of this role. */
    public void run(String database, String... statements) throws SQLException, InterruptedException {
        try (Session session = cluster.primary().connectTo(database)) {
            session.run("SET SESSION AUTHORIZATION " + NAME);
            for (String statement : statements) {
                session.run(statement);
            }
        }
    }

    /** Creates the hostile objects in the schema {@code public}. */
    public void plant(String database) throws SQLException, InterruptedException {
        run(database, TRAP, COPIES, BETTER_MATCHES);
    }

    /** Changes the defaults of all sessions in a database. */
    public void changeSettings(String database) throws SQLException, InterruptedException {
        run(
                "template1",
                SETTINGS.stream()
                        .map(setting -> "ALTER DATABASE " + database + " SET " + setting)
                        .toArray(String[]::new));
    }

    /** The lines that the hostile objects have written to the logs of all servers. */
    public List<String> calls() {
        return cluster.nodes().stream()
                .flatMap(node -> node.log().lines())
                .filter(line -> line.contains(RAN))
                .toList();
    }

    /** Fails if there are more calls than a test has made itself. */
    public void assertNoCallsSince(List<String> before) {
        assertEquals(
                List.of(),
                calls().stream()
                        .filter(line -> !before.contains(line))
                        .limit(10)
                        .toList());
    }
}
