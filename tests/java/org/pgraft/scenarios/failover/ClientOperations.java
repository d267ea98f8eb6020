package org.pgraft.scenarios.failover;

import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.postgresql.PGConnection;

/**
 * What applications do on an ordinary day, through one port. Each operation returns what its client has seen.
 *
 * <p>An operation that differs through a pooler has a name that is in the first column of the table in
 * docs/how-to/pooler.md.
 */
final class ClientOperations {
    /** Logs in through the port. The database can be followed by parameters of the driver. */
    interface Port {
        Session connect(String user, String password, String database) throws SQLException;
    }

    interface Work {
        Object run(ClientOperations client) throws Exception;
    }

    record Operation(String name, Work work) {}

    static final List<Operation> ALL = List.of(
            script("a transaction", "BEGIN", "INSERT INTO item VALUES ('a')", "ROLLBACK", "TABLE item"),
            script("a savepoint", "BEGIN", "SAVEPOINT s", "SELECT 1 / 0", "ROLLBACK TO s", "SELECT 1", "COMMIT"),
            script("SET LOCAL", "BEGIN", "SET LOCAL work_mem = '7MB'", "SHOW work_mem", "COMMIT", "SHOW work_mem"),
            script("SET TIME ZONE", "SET TIME ZONE 'Asia/Tokyo'", "SHOW timezone"),
            script("isolation", "BEGIN ISOLATION LEVEL SERIALIZABLE", "SHOW transaction_isolation", "COMMIT"),
            script("a cursor", "BEGIN", "DECLARE c CURSOR FOR SELECT 1", "FETCH c", "COMMIT"),
            script("a lock of a transaction", "BEGIN", "SELECT pg_try_advisory_xact_lock(1)", "COMMIT"),
            script("a large object", "BEGIN", "SELECT lo_from_bytea(7, 'abc')", "SELECT lo_get(7)", "ROLLBACK"),
            script("NOTIFY", "NOTIFY jobs"),
            script("no transaction", "CREATE INDEX CONCURRENTLY i ON item (name)", "VACUUM item", "DROP INDEX i"),
            script("an error", "SELECT missing FROM item", "SELECT 1"),
            new Operation("a notice", ClientOperations::notice),
            new Operation("COPY", ClientOperations::copy),
            new Operation("a cancel", ClientOperations::cancel),
            new Operation("rows in parts", ClientOperations::fetchInParts),
            new Operation("application_name", it -> it.login("?ApplicationName=shop", "SHOW application_name")),
            new Operation("NOLOGIN", it -> it.loginAfter("ALTER ROLE app NOLOGIN", "ALTER ROLE app LOGIN")),
            script("`SET`", "SET work_mem = '7MB'", "SHOW work_mem"),
            new Operation("`SET`", ClientOperations::settingOfAnotherClient),
            script("`set_config(…, false)`", "SELECT set_config('search_path', '', false)", "SHOW search_path"),
            script("`SET ROLE …`", "SET ROLE app", "SHOW role"),
            script("`LISTEN`", "LISTEN jobs", "SELECT pg_listening_channels()"),
            script("Temporary tables", "CREATE TEMPORARY TABLE draft (name text)", "TABLE draft"),
            script("`WITH HOLD`", "DECLARE c CURSOR WITH HOLD FOR SELECT 1", "FETCH c"),
            script("`PREPARE`", "PREPARE p AS SELECT 1", "EXECUTE p"),
            script("`DEALLOCATE`", "SELECT 1", "DEALLOCATE \"S_1\""),
            script("`currval()`", "SELECT nextval('counter') > 0", "SELECT currval('counter') > 0"),
            script("`pg_advisory_lock()`", "SELECT pg_advisory_lock(1)", "SELECT pg_advisory_unlock(1)"),
            new Operation("prepared `SELECT * FROM …`", ClientOperations::selectAfterMigration),
            new Operation("`ALTER ROLE … SET`", it -> it.roleSetting("work_mem", "7MB")),
            new Operation("`IntervalStyle`", it -> it.roleSetting("IntervalStyle", "iso_8601")),
            new Operation("`REVOKE CONNECT`", ClientOperations::revokeConnect),
            new Operation("`DROP DATABASE`", ClientOperations::dropDatabase),
            option("`search_path`", "search_path", "other"),
            option("`statement_timeout`", "statement_timeout", "7s"),
            option("`lock_timeout`", "lock_timeout", "7s"),
            option("`extra_float_digits`", "extra_float_digits", "0"),
            new Operation("Superusers", it -> it.loginOfNewRole("SUPERUSER")),
            new Operation("replication", it -> it.loginOfNewRole("REPLICATION")),
            new Operation("wrong password", it -> it.port.connect("app", "wrong", "postgres")),
            new Operation("process id", ClientOperations::processId),
            new Operation("`pg_terminate_backend()`", ClientOperations::terminateIdleSession),
            new Operation("More than 20", ClientOperations::manyClients),
            new Operation("`CONNECTION LIMIT`", ClientOperations::connectionLimit));

    private final Port port;
    private final TestNode primary;
    private final List<Session> sessions = new ArrayList<>();

    ClientOperations(Port port, TestNode primary) {
        this.port = port;
        this.primary = primary;
    }

    /** What the client has seen; for an error, its SQLSTATE. */
    String outcome(Operation operation) throws Exception {
        try {
            return String.valueOf(operation.work().run(this));
        } catch (SQLException e) {
            return "error " + e.getSQLState();
        } finally {
            reset();
        }
    }

    private Session connect(String database) throws SQLException {
        sessions.add(port.connect("app", "secret", database));
        return sessions.getLast();
    }

    /** Before each statement, another client begins a transaction. So a pool has to use another connection. */
    private static Operation script(String name, String... statements) {
        return new Operation(name, it -> {
            Session session = it.connect("postgres");
            List<String> seen = new ArrayList<>();
            for (String sql : statements) {
                Session other = it.connect("postgres");
                other.run("BEGIN READ ONLY");
                try {
                    seen.add(session.rows(sql).toString());
                } catch (SQLException e) {
                    seen.add(e.getSQLState() + " " + e.getMessage());
                }
            }
            return seen;
        });
    }

    private static Operation option(String name, String setting, String value) {
        return new Operation(name, it -> it.login("?options=-c%20" + setting + "%3D" + value, "SHOW " + setting));
    }

    private String login(String parameters, String query) throws SQLException {
        return connect("postgres" + parameters).text(query);
    }

    private boolean mayLogIn(String database) {
        try {
            return connect(database).truth("SELECT true");
        } catch (SQLException refused) {
            return false;
        }
    }

    private boolean loginAfter(String change, String undo) throws SQLException {
        useOnce("postgres");
        primary.rows(change);
        try {
            return mayLogIn("postgres");
        } finally {
            primary.rows(undo);
        }
    }

    private void useOnce(String database) throws SQLException {
        try (Session session = connect(database)) {
            session.run("SELECT 1");
        }
    }

    private boolean revokeConnect() throws SQLException {
        return loginAfter(
                "REVOKE CONNECT ON DATABASE postgres FROM PUBLIC; GRANT CONNECT ON DATABASE postgres TO"
                        + " pgraft_pooler_test",
                "GRANT CONNECT ON DATABASE postgres TO PUBLIC");
    }

    private String roleSetting(String name, String value) throws SQLException {
        useOnce("postgres");
        primary.rows("ALTER ROLE app SET " + name + " = '" + value + "'");
        try {
            return login("", "SHOW " + name);
        } finally {
            primary.rows("ALTER ROLE app RESET " + name);
        }
    }

    private String loginOfNewRole(String attribute) throws SQLException {
        primary.rows("CREATE ROLE special LOGIN PASSWORD 'secret' " + attribute);
        try (Session session = port.connect("special", "secret", "postgres")) {
            return session.text("SELECT current_user");
        } finally {
            primary.rows("DROP ROLE special");
        }
    }

    private String settingOfAnotherClient() throws SQLException {
        connect("postgres").run("SET work_mem = '7MB'");
        return login("", "SHOW work_mem");
    }

    private String notice() throws SQLException {
        try (Statement statement = connect("postgres").connection().createStatement()) {
            statement.execute("DO $$ BEGIN RAISE NOTICE 'hello'; END $$");
            return statement.getWarnings().getMessage();
        }
    }

    private String copy() throws SQLException, IOException {
        Session session = connect("postgres");
        PGConnection connection = session.connection().unwrap(PGConnection.class);
        connection.getCopyAPI().copyIn("COPY item FROM STDIN", new StringReader("a\nb\n"));
        StringWriter rows = new StringWriter();
        connection.getCopyAPI().copyOut("COPY (DELETE FROM item RETURNING name) TO STDOUT", rows);
        return rows.toString();
    }

    private boolean cancel() throws SQLException {
        try (Statement statement = connect("postgres").connection().createStatement()) {
            statement.setQueryTimeout(1);
            return statement.execute("SELECT pg_sleep(60)");
        }
    }

    private int fetchInParts() throws SQLException {
        Session session = connect("postgres");
        session.connection().setAutoCommit(false);
        int sum = 0;
        try (Statement statement = session.connection().createStatement()) {
            statement.setFetchSize(3);
            try (ResultSet rows = statement.executeQuery("SELECT generate_series(1, 10)")) {
                while (rows.next()) {
                    sum += rows.getInt(1);
                }
            }
        }
        return sum;
    }

    /** The driver would hide the error by a second attempt, but not in a transaction. */
    private List<List<String>> selectAfterMigration() throws SQLException {
        try (Session before = connect("postgres")) {
            before.run("SELECT * FROM item");
        }
        primary.rows("ALTER TABLE app.item ADD price int");
        try (Session after = connect("postgres")) {
            after.connection().setAutoCommit(false);
            return after.rows("SELECT * FROM item");
        } finally {
            primary.rows("ALTER TABLE app.item DROP price");
        }
    }

    private List<List<String>> dropDatabase() throws SQLException {
        primary.rows("CREATE DATABASE scratch");
        try {
            useOnce("scratch");
            return primary.rows("DROP DATABASE scratch");
        } finally {
            primary.rows("DROP DATABASE IF EXISTS scratch WITH (FORCE)");
        }
    }

    private boolean processId() throws SQLException {
        Session session = connect("postgres");
        return session.number("SELECT pg_backend_pid()")
                == session.connection().unwrap(PGConnection.class).getBackendPID();
    }

    private boolean manyClients() throws SQLException {
        for (int i = 0; i < 20; i++) {
            connect("postgres").run("BEGIN READ ONLY");
        }
        return connect("postgres?socketTimeout=3").truth("SELECT true");
    }

    private boolean connectionLimit() throws SQLException {
        connect("postgres").run("BEGIN READ ONLY");
        primary.rows("ALTER ROLE app CONNECTION LIMIT 1");
        try {
            return connect("postgres?socketTimeout=3").truth("SELECT true");
        } finally {
            primary.rows("ALTER ROLE app CONNECTION LIMIT -1");
        }
    }

    /** The error of an ended session depends on timing, so this only says whether the client can continue. */
    private boolean terminateIdleSession() throws SQLException {
        Session session = connect("postgres");
        primary.rows("SELECT pg_terminate_backend(" + session.number("SELECT pg_backend_pid()") + ", 60000)");
        // After this login, a pool has seen the end of its connection.
        useOnce("postgres");
        try {
            return session.truth("SELECT true");
        } catch (SQLException ended) {
            return false;
        }
    }

    /** Leaves no connection in the pools for the next operation. */
    private void reset() throws SQLException, InterruptedException {
        for (Session session : sessions) {
            session.close();
        }
        // PgBouncer still opens a connection for a client that has left while it waited.
        Await.until("the application has no session", () -> {
            primary.rows("SELECT pgraft_pooler_reconnect()");
            return primary.number("SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'") == 0;
        });
    }
}
