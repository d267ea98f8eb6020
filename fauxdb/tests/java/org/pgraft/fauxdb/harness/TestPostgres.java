package org.pgraft.fauxdb.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/** A temporary PostgreSQL server without pgraft, with the database and the role "fauxdb". */
public final class TestPostgres implements AutoCloseable {
    public static final String BIN =
            Programs.run(List.of(System.getenv().getOrDefault("PG_CONFIG", "pg_config"), "--bindir"));
    private static final boolean ROOT = System.getProperty("user.name").equals("root");

    private final Path directory;
    private final int port = Programs.freePort();
    private final String options;

    /** @param options for the program postgres, such as "-c fsync=off" */
    public TestPostgres(String options) {
        this.options = options;
        try {
            directory = Files.createTempDirectory("fauxdb-test");
            if (ROOT) {
                Programs.run(List.of("chown", "postgres", directory.toString()));
            }
            // The collation of the database must not matter, so the tests use one that differs from C.
            program(
                    "initdb",
                    "-D",
                    directory + "/data",
                    "-U",
                    "postgres",
                    "-A",
                    "trust",
                    "-E",
                    "UTF8",
                    "--no-sync",
                    "--locale=C",
                    "--locale-provider=icu",
                    "--icu-locale=en");
            Files.writeString(dataDirectory().resolve("pg_hba.conf"), """
        local all all trust
        host all,replication postgres,fauxdb all trust
        host all rejected all reject
        host all all all scram-sha-256
        """);
            start();
            program(
                    "psql",
                    "-X",
                    "-h",
                    "127.0.0.1",
                    "-p",
                    "" + port,
                    "-U",
                    "postgres",
                    "-c",
                    "CREATE ROLE fauxdb LOGIN NOINHERIT",
                    "-c",
                    "CREATE DATABASE fauxdb",
                    "-c",
                    "GRANT CREATE ON DATABASE fauxdb TO fauxdb");
            for (String file : List.of("fauxdb", "users", "trust", "changes", "search", "capped", "tasks", "migrate")) {
                sql(Files.readString(Path.of("sql", file + ".sql")));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void program(String name, String... arguments) {
        List<String> command = new ArrayList<>(ROOT ? List.of("runuser", "-u", "postgres", "--") : List.of());
        command.addAll(List.of("env", "-C", "/", BIN + "/" + name));
        command.addAll(List.of(arguments));
        Programs.run(command);
    }

    public void start() {
        program(
                "pg_ctl",
                "start",
                "-D",
                directory + "/data",
                "-l",
                directory + "/log",
                "-o",
                "-p " + port + " -k " + directory + " " + options);
    }

    /** Starts a standby with this application name. Running the result stops it. */
    public Runnable startStandby(String name) {
        String data = directory + "/" + name;
        program(
                "pg_basebackup",
                "-D",
                data,
                "-d",
                "host=127.0.0.1 user=postgres port=" + port,
                "--write-recovery-conf",
                "--checkpoint=fast",
                "--no-sync");
        program(
                "pg_ctl",
                "start",
                "-D",
                data,
                "-l",
                data + ".log",
                "-o",
                "-p " + Programs.freePort() + " -k " + directory + " -c cluster_name=" + name);
        return () -> program("pg_ctl", "stop", "-D", data, "-m", "immediate");
    }

    /** The server log so far. */
    public String log() {
        try {
            return Files.readString(directory.resolve("log"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public int port() {
        return port;
    }

    /** Stops the server as in a crash. */
    public void stop() {
        program("pg_ctl", "stop", "-D", directory + "/data", "-m", "immediate");
    }

    /** Drops a schema, and restores it from a dump. */
    public void dumpAndRestore(String schema) {
        program(
                "pg_dump",
                "-h",
                "127.0.0.1",
                "-p",
                "" + port,
                "-U",
                "postgres",
                "-n",
                schema,
                "-f",
                directory + "/dump",
                "fauxdb");
        program(
                "psql",
                "-X",
                "-h",
                "127.0.0.1",
                "-p",
                "" + port,
                "-U",
                "postgres",
                "-v",
                "ON_ERROR_STOP=1",
                "-c",
                "DROP SCHEMA " + schema + " CASCADE",
                "-f",
                directory + "/dump",
                "fauxdb");
    }

    /** Replaces the database with a dump of that of another server. */
    public void restoreFrom(TestPostgres source) {
        program(
                "pg_dump",
                "-h",
                "127.0.0.1",
                "-p",
                "" + source.port,
                "-U",
                "postgres",
                "-Fc",
                "-f",
                directory + "/dump",
                "fauxdb");
        program(
                "pg_restore",
                "-h",
                "127.0.0.1",
                "-p",
                "" + port,
                "-U",
                "postgres",
                "--clean",
                "--create",
                "--exit-on-error",
                "-d",
                "postgres",
                directory + "/dump");
    }

    public String url() {
        return "jdbc:postgresql://127.0.0.1:" + port + "/fauxdb";
    }

    public Path dataDirectory() {
        return directory.resolve("data");
    }

    /** A connection of the superuser. */
    public Connection connect() throws SQLException {
        return DriverManager.getConnection(url(), "postgres", "");
    }

    /** Runs SQL as the superuser in a transaction that stays open, and so keeps its locks. */
    public Connection begin(String sql) throws SQLException {
        Connection connection = connect();
        connection.setAutoCommit(false);
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
        return connection;
    }

    /** Runs SQL as the superuser, and returns the first column of its result. */
    public List<String> sql(String sql) {
        try (Connection connection = connect();
                Statement statement = connection.createStatement()) {
            List<String> values = new ArrayList<>();
            for (ResultSet rows = statement.execute(sql) ? statement.getResultSet() : null;
                    rows != null && rows.next(); ) {
                values.add(rows.getString(1));
            }
            return values;
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void close() {
        stop();
        Programs.run(List.of("rm", "-rf", directory.toString()));
    }
}
