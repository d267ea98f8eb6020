package org.pgraft.scenarios.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * Calls every function of the extension in pg_proc with nulls and extreme arguments. A call may succeed or fail, but no
 * process may crash.
 */
@Tag("ci")
final class InvalidArgumentsTest extends ClusterTest {
    private static final long SEED = 20_240_917;
    private static final int RANDOM_CALLS = 12;

    private static final Set<String> TAKES_LEASES = Set.of("pgraft_lease_grant", "pgraft_lock", "pgraft_campaign");

    private static final Map<String, List<String>> VALUES = Map.of(
            "int4", List.of("NULL", "0", "-1", "2147483647", "-2147483648"),
            "int8", List.of("NULL", "0", "-1", "1", "9223372036854775807", "-9223372036854775808"),
            "interval", List.of("NULL", "'0'", "'-1 second'", "'1 hour'", "'178000000 years'", "'-178000000 years'"),
            "bool", List.of("NULL", "true", "false"),
            "name", List.of("NULL", "''", "'public'", "'nobody at all'", "repeat('x', 100)"),
            "text",
                    List.of(
                            "NULL",
                            "''",
                            "'a'",
                            "repeat('x', 480)",
                            "repeat('x', 481)",
                            "repeat('y', 3000000)",
                            "E'\\x01\\n\\t\\r'",
                            "'%s%n%d'",
                            "'\u00e4\uD83D\uDC18'"),
            "bytea",
                    List.of(
                            "NULL",
                            "''::bytea",
                            "'\\x00'::bytea",
                            "'\\xff'::bytea",
                            "decode(repeat('ff', 2000000), 'hex')"),
            "_text",
                    List.of(
                            "NULL",
                            "'{}'",
                            "'{NULL}'",
                            "array['a', 'a']",
                            "array[['a', 'b'], ['c', 'd']]",
                            "array[repeat('x', 481)]",
                            "(SELECT array_agg(i::text) FROM generate_series(1, 20000) i)",
                            "'[5:6]={a,b}'"),
            "jsonb",
                    List.of(
                            "NULL",
                            "'null'",
                            "'[]'",
                            "'{}'",
                            "'1e400'",
                            "'\"x\"'",
                            "'[[]]'",
                            "'[{}]'",
                            "'[{\"put\": null}]'",
                            "'[{\"put\": {\"key\": 1, \"value\": []}}]'",
                            "'[{\"key\": \"a\", \"target\": \"version\", \"op\": \"=\", \"value\": 1e300}]'",
                            "(SELECT jsonb_agg(jsonb_build_object('put', jsonb_build_object('key', i::text, 'value',"
                                    + " 'v'))) FROM generate_series(1, 5000) i)",
                            "(repeat('[', 3000) || repeat(']', 3000))::jsonb"));

    @Test
    void when_functions_get_null_or_extreme_arguments_then_no_process_crashes() throws Exception {
        TestCluster cluster = cluster(1, Map.of("pgraft.command_timeout", "30s"));
        TestNode node = cluster.node(1);
        List<List<String>> functions = node.rows("""
            SELECT p.oid::regproc, array_to_string(ARRAY(
                SELECT CASE WHEN p.provariadic <> 0 AND a.place = p.pronargs THEN 'VARIADIC ' ELSE '' END || t.typname
                  FROM unnest(p.proargtypes) WITH ORDINALITY a(type, place)
                  JOIN pg_type t ON t.oid = a.type ORDER BY a.place), ',')
              FROM pg_proc p
              JOIN pg_depend d ON d.classid = 'pg_proc'::regclass AND d.objid = p.oid AND d.deptype = 'e'
              JOIN pg_extension e ON e.oid = d.refobjid AND e.extname = 'pgraft'
             ORDER BY 1, 2
            """);
        assertTrue(functions.size() > 40, () -> "pg_proc has " + functions);
        long worker = node.worker();
        String started = node.text("SELECT pg_postmaster_start_time()");

        Session session = node.connect();
        long backend = session.number("SELECT pg_backend_pid()");
        session.run("SET statement_timeout = '30s'");
        session.run("SET max_stack_depth = '2MB'");
        int calls = 0;
        for (List<String> function : functions) {
            for (String call : calls(function.get(0), function.get(1))) {
                calls++;
                session.run("SET pgraft.command_timeout = '2s'");
                call(session, call);
                session.run("RESET pgraft.command_timeout");
                if (TAKES_LEASES.contains(function.get(0))) {
                    // Otherwise the next call would wait for the lock of this one.
                    session.run("SELECT pgraft_lease_revoke(lease) FROM pgraft_leases()");
                }
            }
            assertEquals(backend, session.number("SELECT pg_backend_pid()"), "the session after " + function);
        }
        session.close();

        System.out.println(calls + " calls of " + functions.size() + " functions");
        assertEquals(started, node.text("SELECT pg_postmaster_start_time()"));
        assertEquals(worker, node.worker(), "the worker did not restart");
        assertTrue(!node.log().contains("terminated by signal"), "a process was terminated by a signal");
        node.put("after", "all that");
        assertEquals("all that", node.get("after"));
    }

    /** The call may fail, but the session must survive and the error must not be an internal one. */
    private static void call(Session session, String sql) {
        try {
            session.rows(sql);
        } catch (SQLException e) {
            String state = String.valueOf(e.getSQLState());
            assertTrue(
                    !state.startsWith("08") || state.equals("08007"),
                    () -> sql + " ended the session: " + e.getMessage());
            assertTrue(!state.equals("XX000"), () -> sql + " failed with an internal error: " + e.getMessage());
            assertTrue(!state.equals("57014"), () -> sql + " did not return: " + e.getMessage());
        }
    }

    /** Calls of one function: extreme values for each argument in turn, for all arguments, and random combinations. */
    private static Set<String> calls(String name, String types) {
        Set<String> calls = new LinkedHashSet<>();
        if (types.isEmpty()) {
            calls.add("SELECT * FROM " + name + "()");
            return calls;
        }
        List<List<String>> choices = new ArrayList<>();
        for (String declared : types.split(",")) {
            String mode = declared.substring(0, declared.indexOf(' ') + 1);
            String type = declared.substring(mode.length());
            List<String> values = VALUES.get(type);
            assertTrue(values != null, () -> "no values for the type " + type + " of " + name);
            choices.add(values.stream()
                    // A watch would really wait that long.
                    .filter(value -> !(name.endsWith("pgraft_kv_watch") && value.equals("'1 hour'")))
                    .map(value -> mode + "(" + value + ")::" + typeName(type))
                    .toList());
        }
        int most = choices.stream().mapToInt(List::size).max().orElseThrow();
        for (int i = 0; i < most; i++) {
            int choice = i;
            calls.add(sql(
                    name,
                    choices.stream()
                            .map(values -> values.get(choice % values.size()))
                            .toList()));
        }
        for (int place = 0; place < choices.size(); place++) {
            for (String value : choices.get(place)) {
                List<String> arguments = new ArrayList<>();
                for (List<String> values : choices) {
                    arguments.add(values.get(Math.min(2, values.size() - 1)));
                }
                arguments.set(place, value);
                calls.add(sql(name, arguments));
            }
        }
        Random random = new Random(SEED);
        for (int i = 0; i < RANDOM_CALLS; i++) {
            calls.add(sql(
                    name,
                    choices.stream()
                            .map(values -> values.get(random.nextInt(values.size())))
                            .toList()));
        }
        return calls;
    }

    private static String sql(String name, List<String> arguments) {
        return "SELECT * FROM " + name + "(" + String.join(", ", arguments) + ")";
    }

    private static String typeName(String type) {
        return type.equals("_text") ? "text[]" : type;
    }
}
