package org.pgraft.fauxdb.storage;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** No trigger can appear between the check in a statement and its execution. A prepared statement has no check. */
class GuardTest extends WithServer {
    private final String analyst = "analyst_" + database.getName();

    @BeforeEach
    void grant() {
        items.insertOne(json("{_id: 1}"));
        POSTGRES.sql("""
            CREATE ROLE %1$s;
            GRANT ALL ON SCHEMA %2$s TO %1$s;
            GRANT ALL ON %3$s TO %1$s;
            SET ROLE %1$s;
            CREATE FUNCTION %3$s() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'the trigger has run'; END $$
            """.formatted(analyst, database.getName(), table));
    }

    private String guard(String statement) {
        return new Namespace(database.getName(), "items")
                .guard(Sql.of(statement.formatted(table)))
                .text();
    }

    private static String state(Statement statement, String sql) {
        try {
            statement.execute(sql);
            return "00000";
        } catch (SQLException e) {
            return e.getSQLState();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "false, INSERT INTO %s SELECT doc FROM (SELECT NULL::jsonb) d(doc) LIMIT 0",
        "false, UPDATE %s SET bson = bson",
        "false, DELETE FROM %s",
        "true, DELETE FROM %s"
    })
    void when_a_trigger_commits_while_a_write_waits_for_its_lock_then_the_write_fails(boolean prepared, String write)
            throws SQLException {
        try (Connection first = POSTGRES.connect();
                Connection second = POSTGRES.connect();
                Statement owner = first.createStatement();
                Statement attacker = second.createStatement()) {
            owner.execute("SET ROLE fauxdb" + (prepared ? "; PREPARE w AS " + guard(write) + "; EXECUTE w" : ""));
            attacker.execute("BEGIN; SET ROLE " + analyst + "; CREATE TRIGGER trap BEFORE INSERT OR UPDATE OR DELETE"
                    + " ON " + table + " EXECUTE FUNCTION " + table + "()");
            CompletableFuture<String> state =
                    CompletableFuture.supplyAsync(() -> state(owner, prepared ? "EXECUTE w" : guard(write)));
            Programs.await(
                    "the write waits",
                    () -> !POSTGRES.sql("SELECT pid FROM pg_locks WHERE NOT granted")
                            .isEmpty());
            attacker.execute("COMMIT");
            assertEquals("42501", state.join());
        }
    }

    @Test
    void when_a_table_is_dropped_during_its_check_then_the_error_allows_a_retry() throws SQLException {
        try (Connection first = POSTGRES.connect();
                Connection second = POSTGRES.connect();
                Statement writer = first.createStatement();
                Statement dropper = second.createStatement()) {
            dropper.execute("BEGIN; DROP TABLE " + table);
            CompletableFuture<String> state = CompletableFuture.supplyAsync(
                    () -> state(writer, "SET ROLE fauxdb; SELECT fauxdb.require_trusted_triggers('" + table + "')"));
            Programs.await(
                    "the check waits",
                    () -> !POSTGRES.sql("SELECT pid FROM pg_locks WHERE NOT granted")
                            .isEmpty());
            dropper.execute("COMMIT");
            assertEquals("40001", state.join());
        }
    }

    @Test
    void when_a_write_is_prepared_then_its_executions_call_no_check() {
        String calls = "SELECT sum(calls) FROM pg_stat_xact_user_functions WHERE funcname = 'require_writable'";
        POSTGRES.sql("""
            SET track_functions = pl;
            SET ROLE fauxdb;
            PREPARE w AS %s;
            EXECUTE w;
            EXECUTE w;
            CREATE TABLE %s_calls AS %s
            """.formatted(guard("UPDATE %s SET bson = bson"), table, calls));
        assertEquals(List.of("1"), POSTGRES.sql("TABLE " + table + "_calls"));
    }
}
