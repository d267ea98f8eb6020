package org.pgraft.tool.setup;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.pgraft.shared.postgres.Missing;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.shared.postgres.Requirements;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.config.ClusterConfig;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** Tests whether a server that is going to join has the {@link Requirements} of the databases. Changes nothing. */
final class MachineRequirements {
    /** Per query. The member checks the rest when it has joined. */
    private static final String LIMIT = " LIMIT 1000";

    /** Other errors come from the library itself, for example because it must be loaded at the start. */
    private static final Pattern NOT_LOADED =
            Pattern.compile("could not access file|could not load library|incompatible library");

    private final Endpoint own;
    private final Endpoint primary;
    private final String libraryPath;
    private final Preloads preloads;
    private final Set<String> tested = new HashSet<>();
    private final List<Missing> missing = new ArrayList<>();

    private MachineRequirements(Session own, Session primary) {
        this.own = own.endpoint();
        // With this name, a member fires no login triggers.
        this.primary = primary.endpoint().with("application_name", "pgraft check");
        // The configuration of the cluster can replace this setting.
        libraryPath = own.text("SHOW dynamic_library_path") + ":$libdir:" + primary.text("SHOW dynamic_library_path");
        // If the cluster has a value, the server gets it when it joins.
        preloads = ClusterConfig.read(primary).values().containsKey("shared_preload_libraries")
                ? Preloads.NONE
                : Preloads.parse(primary.text("SHOW shared_preload_libraries"));
    }

    /** Refuses a server that lacks something essential that the primary has, and warns of the rest. */
    static void check(Session own, Primary primary) throws InterruptedException {
        final List<Missing> missing = primary.ask(session -> new MachineRequirements(own, session).find(session));
        final List<Missing> essential =
                missing.stream().filter(Missing::essential).toList();
        missing.stream()
                .filter(each -> !each.essential())
                .forEach(each -> Output.warn(each.cause() + ". " + each.hint("this machine")));
        if (!essential.isEmpty()) {
            throw ToolException.failed(
                            "this server could not serve all databases after a failover",
                            essential.stream()
                                    .map(each -> each.hint("this machine"))
                                    .distinct()
                                    .collect(Collectors.joining(" ", "", " Then repeat the command.")))
                    .withDetail(essential.stream()
                            .map(each -> "The " + each.cause() + ".")
                            .collect(Collectors.joining(" ")));
        }
    }

    /**
     * The same for a server that was a member, or has begun to join. It may be unable to start before it has joined.
     */
    static void checkAgain(Endpoint own, Primary primary) throws InterruptedException {
        final Session session;
        try {
            session = Session.open(own);
        } catch (ToolException e) {
            Output.warn("this server checks its locales and libraries only when it has joined: " + e.getMessage());
            return;
        }
        try (session) {
            check(session.unfenced(), primary);
        }
    }

    private List<Missing> find(Session session) {
        final List<Row> logins = session.rows(Requirements.OF_LOGINS + LIMIT);
        logins.forEach(this::test);
        logins.stream()
                .map(row -> row.text("database"))
                .distinct()
                .forEach(database -> requirementsOf(database).forEach(this::test));
        return missing;
    }

    /** The owner of a database can make this fail, and must not keep a server out of the cluster. */
    private List<Row> requirementsOf(String database) {
        try (Session session = Session.open(primary.with("dbname", database))) {
            session.rows("SET statement_timeout = '4s'");
            return session.rows(Requirements.ofDatabase(preloads) + LIMIT);
        } catch (ToolException e) {
            Output.warn(Missing.unchecked(database, e.getMessage()));
            return List.of();
        }
    }

    private void test(Row requirement) {
        final Missing.Kind kind = Missing.Kind.valueOf(requirement.text("kind"));
        final String name = requirement.text("name");
        final String test = requirement.text("test_elsewhere");
        final boolean essential = requirement.is("essential");
        if (tested.add(essential + " " + name + " " + test)) {
            errorOn(own, kind, name, test)
                    .filter(error -> errorOn(primary, kind, name, test).isEmpty())
                    .ifPresent(error ->
                            missing.add(new Missing(kind, name, essential, requirement.text("database"), error)));
        }
    }

    /** Each test has its own session, because a library can end it. */
    private Optional<String> errorOn(Endpoint server, Missing.Kind kind, String name, String test) {
        try (Session session = Session.open(server)) {
            session.unfenced().quiet().rows("BEGIN READ ONLY");
            session.rows(
                    "SELECT set_config('lc_messages', 'C', true), set_config('dynamic_library_path', $1, true)",
                    libraryPath);
            try {
                if (kind != Missing.Kind.LIBRARY) {
                    return Optional.ofNullable(session.text(test));
                }
                // From PostgreSQL 18 on, functions find their libraries in the whole path, but LOAD does not.
                session.command("LOAD %L", name.replaceFirst("^\\$libdir/(?=[^/]+$)", ""));
                return Optional.empty();
            } catch (ToolException e) {
                return Optional.of(e.getMessage())
                        .filter(error -> kind != Missing.Kind.LIBRARY
                                || NOT_LOADED.matcher(error).find());
            }
        }
    }
}
