package org.pgraft.tool.pooler;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Terminal;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.network.Token;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;

/**
 * Logs in on the primary, for the setup of a pooler.
 *
 * @param token empty for the role in {@code --user}
 */
record SuperuserLogin(PoolerOptions options, Endpoint defaults, Optional<Token> token) {
    /** Asks for the password if it is necessary. */
    Session open(Output out) throws InterruptedException {
        if (token.isPresent() && options.servers().size() == 1) {
            // This explains a refusal, and waits for a member that restarts.
            token.get().logIn(options.servers().get(0), out).close();
        }
        final Endpoint login = token.map(Token::login)
                .orElseGet(() -> PoolerRole.with(options.ownTls(), defaults.with("user", options.user)));
        final Session primary = open(options.at(options.servers(), login).with("target_session_attrs", "primary"));
        try {
            check(primary);
            return primary;
        } catch (ToolException e) {
            primary.close();
            throw e;
        }
    }

    private Session open(Endpoint primary) {
        try {
            return Session.open(primary);
        } catch (ToolException e) {
            if (e.getMessage().contains("hot standby mode")) {
                return openUpstream(primary).orElseThrow(() -> withRemedy(e));
            }
            if (!e.getMessage().contains("no password supplied")
                    || !Terminal.exists()
                    || primary.parameters().containsKey("password")) {
                throw withRemedy(e);
            }
            return open(
                    primary.with("password", Terminal.secret("Password of the role " + options.user, "PGPASSWORD")));
        }
    }

    /** Logs in on the server from which one of the given standbys streams. Empty if that does not stream. */
    private Optional<Session> openUpstream(Endpoint given) {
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

    private ToolException withRemedy(ToolException error) {
        if (token.isPresent()) {
            return error.withHint("Check the addresses, the database, and the token. " + Token.NEW_ONE);
        }
        return error.getMessage().contains("password")
                ? ToolException.failed(
                        error.getMessage(),
                        "Enter the password, or set PGPASSWORD. A sandbox has it in the file \"password\" of its"
                                + " directory. After pgraft init, omit --user, and enter a token.")
                : PoolerRole.withRemedy(error);
    }

    private void check(Session primary) {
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

    /** The lines of {@code pg_hba.conf} for each address at which a server sees this machine; none without a token. */
    List<String> accessRules(Session primary) {
        if (token.isEmpty()) {
            return List.of();
        }
        final List<HostPort> servers = new ArrayList<>(options.servers());
        // The database of the agent may not have the extension yet.
        try (Session session = Session.open(primary.endpoint().with("dbname", "postgres"))) {
            PoolerRole.members(session).forEach(member -> servers.add(PoolerRole.address(member)));
        }
        return servers.stream()
                .flatMap(SuperuserLogin::resolve)
                .distinct()
                .flatMap(server -> ownAddress(server).stream())
                .distinct()
                .map(address -> "hostssl all all " + address + " scram-sha-256")
                .toList();
    }

    /** PgBouncer and the agent can prefer different addresses of one name. */
    private static Stream<HostPort> resolve(HostPort server) {
        try {
            return Stream.of(InetAddress.getAllByName(server.host()))
                    .map(address -> new HostPort(address.getHostAddress(), server.port()));
        } catch (UnknownHostException e) {
            // The check of the pooler's own login reports this server.
            return Stream.empty();
        }
    }

    /** With its mask; empty if the server does not answer. */
    private Optional<String> ownAddress(HostPort server) {
        final Endpoint login = token.orElseThrow().login().with("connect_timeout", 3);
        try (Session session = Session.open(login.at(server.host(), server.port()))) {
            return Optional.of(session.unfenced().text("SELECT inet_client_addr()::text"));
        } catch (ToolException unreachable) {
            // The check of the pooler's own login reports this server.
            return Optional.empty();
        }
    }
}
