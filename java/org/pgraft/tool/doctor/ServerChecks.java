package org.pgraft.tool.doctor;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.shared.health.Finding;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Findings;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** The checks that need only one server. They throw {@link ToolException} if it does not answer. */
record ServerChecks(Queries queries, Server server) {
    private List<Row> ask(String query, Object... parameters) {
        return queries.rows(server.endpoint(), Queries.SHORT, query, parameters);
    }

    /** What the server finds itself, or why it cannot check itself. */
    List<Finding> own() {
        if (!server.isPreloaded()) {
            return List.of(notPreloaded());
        }
        try {
            return queries.rows(server.endpoint(), Queries.LONG, "SELECT * FROM pgraft_doctor()").stream()
                    .map(Findings::of)
                    .toList();
        } catch (ToolException e) {
            // In a new cluster, these problems are the reason for the missing extension.
            if (lacksExtension(e) && !server.ownProblems().isEmpty()) {
                return server.ownProblems();
            }
            if (!lacksExtension(e)) {
                return Stream.concat(server.ownProblems().stream(), Stream.of(Findings.failure(server.name(), e)))
                        .toList();
            }
            return List.of(Finding.on(
                    "extension",
                    server.name(),
                    "the extension is not installed in the database "
                            + server.endpoint().parameters().getOrDefault("dbname", "of --dsn"),
                    "Run CREATE EXTENSION pgraft" + (server.hasFailover() ? " on the primary." : ".")));
        }
    }

    private static boolean lacksExtension(ToolException error) {
        return Session.UNDEFINED_FUNCTION.equals(error.sqlState());
    }

    private Finding notPreloaded() {
        final Optional<Row> line = server.isSuperuser() ? ask("""
    SELECT setting, sourcefile FROM pg_file_settings WHERE name = 'shared_preload_libraries' ORDER BY seqno DESC
    """).stream().findFirst() : Optional.empty();
        final String name = server.name();
        if (line.filter(row -> row.text("setting").matches("(.*,)? *pgraft *(,.*)?"))
                .isEmpty()) {
            return Finding.on(
                    "worker",
                    name,
                    "pgraft is not in shared_preload_libraries",
                    "Add it in " + line.map(row -> row.text("sourcefile")).orElse("postgresql.conf") + " and restart "
                            + name + ".");
        }
        final String debianName = server.setting("cluster_name");
        return new Finding(
                "worker",
                name,
                name + " was not restarted since pgraft was configured",
                debianName.matches("\\d+/.+")
                        ? "Run as root on its machine: systemctl restart postgresql@" + debianName.replace('/', '-')
                        : "Restart PostgreSQL.");
    }

    /** Runs the check of {@code sql/health.sql} with this code, for a server without the extension. */
    List<Finding> fromScript(String code) {
        try (InputStream file = ServerChecks.class.getResourceAsStream("health.sql")) {
            final String query = new String(file.readAllBytes(), StandardCharsets.UTF_8)
                    .split(Pattern.quote("$" + code + "$"), -1)[1];
            return ask(
                            "SELECT *, $2::text AS code FROM (" + query + ") found(member, problem, hint)",
                            server.name(),
                            code)
                    .stream()
                    .map(Findings::of)
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The names of the poolers whose agents are connected; empty without the extension. */
    Optional<List<String>> poolers() {
        try {
            return Optional.of(ask("SELECT name FROM pgraft_poolers()").stream()
                    .map(row -> row.text("name").replaceAll("\\p{Cc}", "?"))
                    .toList());
        } catch (ToolException e) {
            if (lacksExtension(e)) {
                return Optional.empty();
            }
            throw e;
        }
    }

    /**
     * Lets servers look for missing locales and libraries now. The results become part of {@link #own}.
     *
     * @param standbys whether this server also asks the others
     * @return false if a server shows an older result
     */
    boolean refreshDatabases(boolean standbys) {
        try {
            return queries
                    .rows(server.endpoint(), Queries.LONG, "SELECT pgraft_check_databases($1) AS done", standbys)
                    .stream()
                    .allMatch(row -> row.is("done"));
        } catch (ToolException e) {
            if (!lacksExtension(e)) {
                throw e;
            }
            // own() reports that the server cannot check itself.
            return true;
        }
    }

    /** Like {@link #refreshDatabases} for this server. Any role can delay it, so an unknown result is only a note. */
    List<Finding> refreshOwnDatabases() {
        return refreshDatabases(false)
                ? List.of()
                : List.of(Finding.on(
                        Finding.CHECK_FAILED,
                        server.name(),
                        "it is unknown whether it has all locales and libraries, because its check has not finished."
                                + " The check continues, and pgraft status shows what it finds.",
                        null));
    }
}
