package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.Statement;
import java.util.List;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;
import org.postgresql.util.PSQLWarning;

/** Steps that the tests of the cluster's configuration and of rolling restarts share. */
abstract class ConfigFixture extends ClusterTest {
    static final String SET = "SELECT pgraft_config_set(?::text, ?::text)";
    static final String SET_MANY = "SELECT pgraft_config_set(?::jsonb)";

    FailoverCluster cluster;

    /** Runs a statement, and returns its notices and warnings with their hints. */
    static String messages(TestNode node, String sql) throws SQLException {
        try (Session session = node.connect();
                Statement statement = session.connection().createStatement()) {
            statement.execute(sql);
            StringBuilder text = new StringBuilder();
            for (SQLWarning each = statement.getWarnings(); each != null; each = each.getNextWarning()) {
                text.append(((PSQLWarning) each).getServerErrorMessage()).append('\n');
            }
            return text.toString();
        }
    }

    static void assertFails(TestNode node, String state, String part, String sql, Object... arguments) {
        SQLException error = assertThrows(SQLException.class, () -> node.rows(sql, arguments), part);
        assertContains(error.getMessage(), part);
        assertEquals(state, error.getSQLState(), error.getMessage());
    }

    static void shell(TestNode node, String command) {
        node.host().run("sh", "-ec", "cd " + node.data() + "; " + command).orFail(command);
    }

    /** Makes {@code tests/faults/start} available as the library start_fault. */
    static void installLibrary(TestNode node) throws Exception {
        node.compileLibrary("tests/faults/start/start_fault.c", "start_fault.so");
        node.set("dynamic_library_path", "$libdir:" + node.host().directory());
        node.reload();
    }

    /** Does not wait. */
    void assertAllUse(String name, String value) throws SQLException {
        for (TestNode node : cluster.nodes()) {
            assertEquals(value, node.text("SELECT current_setting(?)", name), name + " on " + node);
        }
    }

    /** Repeats a query until the primary answers. */
    List<String> ask(String query) throws InterruptedException {
        return Await.value(
                query,
                () -> {
                    try (Session session = cluster.connect(5)) {
                        return session.rows(query).stream()
                                .map(row -> row.get(0))
                                .toList();
                    }
                },
                rows -> true);
    }

    /** The entries of the column "restart". Without a leader, a server knows neither the order nor the other states. */
    List<String> restarts() throws InterruptedException {
        String query = """
                SELECT CASE WHEN state IS NULL THEN 'unknown' ELSE name || ' ' || restart END
                FROM pgraft.failover_status WHERE restart IS NOT NULL OR state IS NULL ORDER BY 1
                """;
        return Await.value("the leader answers", () -> ask(query), entries -> !entries.contains("unknown"));
    }

    /** Waits for the end of a rolling restart, and returns the entries that remain. */
    List<String> awaitRestart() throws InterruptedException {
        return Await.value(
                "the rolling restart ends",
                this::restarts,
                all -> all.stream().noneMatch(each -> each.matches(".* (waiting|restarting)")));
    }

    void orderRestart(boolean pendingOnly) throws InterruptedException {
        Await.until("the restart is ordered", () -> cluster.primary().truth("SELECT pgraft_restart(?)", pendingOnly));
    }

    void restartPending() throws InterruptedException {
        orderRestart(true);
        assertEquals(List.of(), awaitRestart());
    }

    static long started(TestNode node) throws InterruptedException {
        return Await.value(
                node + " answers",
                () -> node.number("SELECT (1000 * extract(epoch FROM pg_postmaster_start_time()))::bigint"),
                time -> true);
    }
}
