package org.pgraft.tool.pooler;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Terminal;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** The role with which the agent and PgBouncer log in on the servers. */
record PoolerRole(PoolerOptions options, Endpoint defaults) {
    private static final Pattern NOT_ADMITTED = Pattern.compile("pg_hba.conf.*for host \"([^\"]+)\"");
    /** Logs in on the primary as the superuser, and asks for the password if it is necessary. */
    Session logIn() {
        return logIn(endpoint(options.servers(), options.user).with("target_session_attrs", "primary"));
    }

    private Session logIn(Endpoint primary) {
        try {
            return Session.open(primary);
        } catch (ToolException e) {
            if (e.getMessage().contains("hot standby mode")) {
                return logInUpstream(primary).orElseThrow(() -> withRemedy(e));
            }
            if (!e.getMessage().contains("no password supplied")
                    || !Terminal.exists()
                    || primary.parameters().containsKey("password")) {
                throw withRemedy(e);
            }
            return logIn(
                    primary.with("password", Terminal.secret("Password of the role " + options.user, "PGPASSWORD")));
        }
    }

    /** Logs in on the server from which one of the given standbys streams. Empty if that does not stream. */
    private Optional<Session> logInUpstream(Endpoint given) {
        try (Session standby = Session.open(given.with("target_session_attrs", "standby"))) {
            return standby
                    .rows("SELECT sender_host, sender_port FROM pg_stat_wal_receiver WHERE sender_port > 0")
                    .stream()
                    .findFirst()
                    .map(sender -> Session.open(given.at(sender.text("sender_host"), (int) sender.number("sender_port"))
                            .with("target_session_attrs", "primary")));
        } catch (ToolException e) {
            throw withRemedy(e);
        }
    }

    private Endpoint endpoint(List<HostPort> servers, String user) {
        final Endpoint endpoint = defaults.with("user", user)
                .with("dbname", options.database)
                .with("host", servers.stream().map(HostPort::host).collect(Collectors.joining(",")))
                .with(
                        "port",
                        servers.stream()
                                .map(server -> Integer.toString(server.port()))
                                .collect(Collectors.joining(",")))
                .with("connect_timeout", 3);
        return options.serverCa == null
                ? endpoint
                : endpoint.with("sslmode", "verify-full").with("sslrootcert", options.serverCa);
    }

    private ToolException withRemedy(ToolException error) {
        final String message = error.getMessage();
        final Matcher address = NOT_ADMITTED.matcher(message);
        if (address.find()) {
            return ToolException.failed(
                    message,
                    "Admit this machine. On any server, run: pgraft config set --append pg_hba.conf='host all all "
                            + address.group(1) + (address.group(1).contains(":") ? "/128" : "/32") + " scram-sha-256'");
        }
        if (message.contains("password")) {
            return ToolException.failed(
                    message,
                    "Enter the password, or set PGPASSWORD. If the role has none yet, run \\password " + options.user
                            + " in psql on the primary. A sandbox has it in the file \"password\" of its directory.");
        }
        return concernsTls(message)
                ? ToolException.failed(message, "Check the certificates of the servers, and the file in --server-ca.")
                : error.withHint(
                        "Check the addresses, and that the cluster has a primary: run pgraft doctor on a server.");
    }

    private static boolean concernsTls(String message) {
        return message.contains("SSL") || message.contains("certificate");
    }

    void checkPrimary(Session primary) {
        if (!primary.isSuperuser()) {
            throw ToolException.failed(
                    "the role " + options.user + " is not a superuser", "Name a superuser with --user.");
        }
        if (!primary.is("SELECT current_setting('pgraft.failover', true) = 'on'")) {
            throw ToolException.failed(
                    "the server does not run pgraft with failover",
                    "Set up the servers first, with pgraft init and pgraft join.");
        }
    }

    /** @param own whether an earlier setup on this machine has created the role */
    void create(Session primary, String password, boolean own) {
        final String role = options.role();
        primary.limit(Duration.ofMinutes(1)).rows("BEGIN");
        primary.rows("CREATE EXTENSION IF NOT EXISTS pgraft SCHEMA public");
        // Another machine would lose its password, and members of the role could read the passwords of others.
        if (!own && primary.is("""
            SELECT true FROM pgraft_poolers() WHERE name = $1
            UNION SELECT true FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.roleid WHERE r.rolname = $2
            """, options.name, role)) {
            throw ToolException.failed(
                    "the role " + role + " is already in use", "Give this pooler another name with --name.");
        }
        if (!primary.is("SELECT true FROM pg_roles WHERE rolname = $1", role)) {
            primary.command("CREATE ROLE %I LOGIN", role);
        }
        primary.command("GRANT EXECUTE ON FUNCTION " + Roles.POOLER_FUNCTIONS + " TO %I", role);
        Roles.POOLER_SETTINGS.forEach(setting -> primary.command("ALTER ROLE %I SET " + setting, role));
        // See check_password() in login.c.
        primary.rows("SET LOCAL application_name = 'pgraft pooler setup'");
        primary.command("ALTER ROLE %I LOGIN PASSWORD %L VALID UNTIL 'infinity'", role, primary.scramSecret(password));
        primary.rows("COMMIT");
        // Any role can lock the privileges of a database, with a GRANT that has no effect.
        primary.attempt("GRANT CONNECT ON DATABASE %I TO %I", options.database, role)
                .ifPresent(reason -> checkConnect(primary, reason));
    }

    private void checkConnect(Session primary, String reason) {
        final String message = "an open transaction prevents GRANT CONNECT for " + options.role();
        if (!primary.is("SELECT has_database_privilege($1, $2, 'CONNECT')", options.role(), options.database)) {
            throw ToolException.failed(
                            message,
                            "Find it in pg_stat_activity or pg_prepared_xacts, end it, and repeat the command.")
                    .withDetail(reason);
        }
        Output.warn(message + "; repeat this command before you revoke this privilege from PUBLIC");
    }

    /**
     * A server that does not admit this machine would otherwise be noticed only after a failover.
     *
     * @return a note for each server that could not be checked
     */
    List<String> checkServers(String password) {
        final List<String> notes = new ArrayList<>();
        for (HostPort server : options.servers()) {
            try {
                Session.open(endpoint(List.of(server), options.role()).with("password", password))
                        .close();
            } catch (ToolException e) {
                if (e.getMessage().contains("pg_hba.conf") || concernsTls(e.getMessage())) {
                    throw withRemedy(e);
                }
                notes.add("Could not check " + server.host() + ": "
                        + e.getMessage().replaceFirst("(?s)\n.*", ""));
            }
        }
        return notes;
    }

    /** The members that have data, as far as they respond. */
    List<Row> members(Session primary) {
        return primary.rows("SELECT host, port, site FROM pgraft_failover_status() WHERE port > 0 AND priority >= 0");
    }

    /**
     * Checks the addresses that the agent will learn, unless the user has given one for each member. A failure is not
     * an error, because the members can have another network.
     *
     * @return a note for each problem
     */
    List<String> checkMembers(List<Row> members, String password) {
        final List<String> notes = new ArrayList<>();
        for (Row member : members) {
            final HostPort server = new HostPort(member.text("host"), (int) member.number("port"));
            if (options.servers().size() < members.size() && !options.servers().contains(server)) {
                try {
                    Session.open(endpoint(List.of(server), options.role()).with("password", password))
                            .close();
                } catch (ToolException e) {
                    notes.add("Could not check " + server.host() + ", which a failover can need: "
                            + e.getMessage().replaceFirst("(?s)\n.*", ""));
                }
            }
        }
        if (!options.site.isEmpty() && members.stream().noneMatch(member -> options.site.equals(member.text("site")))) {
            notes.add("No server responds at site " + options.site + ". Until one does, reads use other sites.");
        }
        return notes;
    }
}
