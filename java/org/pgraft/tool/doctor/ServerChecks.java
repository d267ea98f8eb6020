package org.pgraft.tool.doctor;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.tool.cli.ToolException;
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
                    .map(Finding::of)
                    .toList();
        } catch (ToolException e) {
            // In a new cluster, these problems are the reason for the missing extension.
            if (lacksExtension(e) && !server.ownProblems().isEmpty()) {
                return server.ownProblems();
            }
            if (!lacksExtension(e)) {
                return Stream.concat(server.ownProblems().stream(), Stream.of(Finding.failure(server.name(), e)))
                        .toList();
            }
            return List.of(Finding.on(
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
                    name,
                    "pgraft is not in shared_preload_libraries",
                    "Add it in " + line.map(row -> row.text("sourcefile")).orElse("postgresql.conf") + " and restart "
                            + name + ".");
        }
        final String debianName = server.setting("cluster_name");
        return new Finding(
                name,
                name + " was not restarted since pgraft was configured",
                debianName.matches("\\d+/.+")
                        ? "Run as root on its machine: systemctl restart postgresql@" + debianName.replace('/', '-')
                        : "Restart PostgreSQL.");
    }

    /** Runs the check of {@code sql/doctor.sql} in the quotes with this name, for a server without the extension. */
    List<Finding> fromScript(String quotes) {
        try (InputStream file = ServerChecks.class.getResourceAsStream("doctor.sql")) {
            final String query = new String(file.readAllBytes(), StandardCharsets.UTF_8)
                    .split(Pattern.quote("$" + quotes + "$"), -1)[1];
            return ask("SELECT * FROM (" + query + ") found(member, problem, hint)", server.name()).stream()
                    .map(Finding::of)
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

    /** After a failover, statements fail if the new primary lacks a library. All servers have the same catalogs. */
    List<Finding> libraries() {
        final List<Finding> found = new ArrayList<>();
        final Set<String> libraries = new TreeSet<>();
        final List<String> refused = new ArrayList<>();
        final long deadline = System.nanoTime() + Queries.LONG.toNanos();
        for (Row database : ask("SELECT datname, quote_ident(datname) FROM pg_database WHERE datallowconn")) {
            if (System.nanoTime() - deadline > 0) {
                refused.add(database.text("quote_ident"));
                continue;
            }
            try {
                queries.rows(
                                server.endpoint().with("dbname", database.text("datname")),
                                Queries.SHORT,
                                "SELECT DISTINCT probin FROM pg_proc WHERE probin IS NOT NULL")
                        .forEach(row -> libraries.add(row.text("probin")));
            } catch (ToolException e) {
                // The owner of the database can choose the text of the error.
                refused.add(database.text("quote_ident"));
            }
        }
        if (!refused.isEmpty()) {
            found.add(Finding.on(
                    server.name(),
                    "the libraries of these databases were not checked: " + String.join(" ", refused),
                    "Connect to one of them to see the error."));
        }
        for (Row row : queries.rows(
                server.endpoint(),
                Queries.LONG,
                "SELECT * FROM pgraft_check_libraries(string_to_array($1, chr(10)))",
                String.join("\n", libraries))) {
            final String member = row.text("member").replaceFirst("^\\d+$", "n$0");
            found.add(Finding.on(
                    member,
                    "the databases use the library " + row.text("library") + ", which cannot be loaded",
                    "Install its package on " + member
                            + ". Otherwise, statements fail when it is the primary. The error is: "
                            + row.text("error").strip().replaceAll("\\s+", " ")));
        }
        return found;
    }
}
