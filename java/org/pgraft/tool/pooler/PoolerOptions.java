package org.pgraft.tool.pooler;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.pooler.ServerTls;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.sql.Endpoint;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command line of {@link SetupCommand}. Its values go into configuration files, so {@link #check} is strict. */
final class PoolerOptions {
    private static final String HOST = "[A-Za-z0-9._:-]+";

    @Parameters(
            arity = "1..*",
            paramLabel = "HOST[:PORT]",
            description =
                    "The address of any server. The pooler learns the others. Specify more if it must reach them at"
                            + " other addresses than the members do. An IPv6 address with a port is in brackets.")
    private List<String> addresses;

    @Option(names = "--port", paramLabel = "PORT", description = "Port for the primary. Default: 6432.")
    int port = 6432;

    @Option(
            names = "--read-port",
            paramLabel = "PORT",
            description = "Port for reads from standbys. Default: the next one.")
    private Integer readPort;

    @Option(
            names = "--session-port",
            paramLabel = "PORT",
            description = "Port for sessions that keep their connection to the primary. Default: the one after that.")
    private Integer sessionPort;

    @Option(
            names = "--max-lag",
            paramLabel = "SECONDS",
            description = "Standbys that are further behind receive no reads. At least 3. Default: 5.")
    int maxLag = 5;

    @Option(
            names = "--site",
            paramLabel = "NAME",
            description = "Read from this site if possible (preview). Default: the site of the first address.")
    String site = "";

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description = "Address for clients, or * for all. Default: localhost.")
    String listen = "localhost";

    @Option(names = "--cert", paramLabel = "FILE", description = "Require TLS from clients, with this certificate.")
    Path cert;

    @Option(names = "--key", paramLabel = "FILE", description = "The key of that certificate.")
    Path key;

    @Option(
            names = "--server-ca",
            paramLabel = "FILE",
            description = "Verify the certificates and names of the servers with this authority. Default: that of"
                    + " the cluster, if the servers use its certificates.")
    Path serverCa;

    @Option(
            names = "--user",
            paramLabel = "NAME",
            description = "Log in as this superuser, instead of with a token. It asks for the password, or reads"
                    + " PGPASSWORD.")
    String user;

    @Option(
            names = "--database",
            paramLabel = "NAME",
            description = "The database in which the agent uses the extension. With PgBouncer before 1.20, clients"
                    + " can only use this database. Default: postgres.")
    String database = "postgres";

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "Name of this pooler, different on each machine. Its role is pgraft_pooler_NAME. Default:"
                    + " the host name.")
    String name;

    /** Completes and checks the values. */
    void check() throws IOException {
        addresses.forEach(Ports::server);
        if (ports().stream().map(Ports::checked).distinct().count() < ports().size()) {
            throw ToolException.usage("invalid ports: " + ports(), "Specify three different ports.");
        }
        // The agent compares positions that the servers report once per second.
        if (maxLag < 3 || maxLag > 9999) {
            throw ToolException.usage("invalid lag: \"" + maxLag + "\"", "Specify 3 to 9999 seconds.");
        }
        if (!listen.matches("\\*|" + HOST)) {
            throw ToolException.usage("invalid address: \"" + listen + "\"", "Specify one address, or *.");
        }
        if (!site.matches("[a-z0-9_-]{0,63}")) {
            throw ToolException.usage("invalid site: \"" + site + "\"", "Specify a site that pgraft status shows.");
        }
        if (name == null) {
            name = Ports.hostName();
        }
        checkName("name", name);
        checkName("database", database);
        if ((cert == null) != (key == null)) {
            throw ToolException.usage("--cert and --key must be used together", "Specify both files.");
        }
        cert = checked(cert);
        key = checked(key);
        serverCa = checked(serverCa);
    }

    /** The absolute path, if a configuration file can contain it; null for null. */
    static Path checked(Path file) {
        final Path absolute = file == null ? null : file.toAbsolutePath().normalize();
        if (absolute != null && !absolute.toString().matches("[^\\p{Cc}\\\\]*")) {
            throw ToolException.usage(
                    "invalid path: \"" + absolute + "\"", "Use no backslashes and no control characters.");
        }
        return absolute;
    }

    private static void checkName(String option, String value) {
        if (!value.matches("[A-Za-z0-9._-]{1,49}")) {
            throw ToolException.usage(
                    "invalid " + option + ": \"" + value + "\"",
                    "Use --" + option + " with at most 49 letters, digits, periods, hyphens and underscores.");
        }
    }

    List<HostPort> servers() {
        return addresses.stream().map(Ports::server).toList();
    }

    int readPort() {
        return readPort == null ? port + 1 : readPort;
    }

    int sessionPort() {
        return sessionPort == null ? readPort() + 1 : sessionPort;
    }

    List<Integer> ports() {
        return List.of(port, readPort(), sessionPort());
    }

    /** What {@code --server-ca} asks for. */
    ServerTls ownTls() {
        return serverCa == null ? ServerTls.UNVERIFIED : ServerTls.byNames(serverCa);
    }

    /** A login on the first of these servers that answers, in the database of the agent. */
    Endpoint at(List<HostPort> servers, Endpoint login) {
        return login.with("dbname", database)
                .with("host", servers.stream().map(HostPort::host).collect(Collectors.joining(",")))
                .with(
                        "port",
                        servers.stream()
                                .map(server -> Integer.toString(server.port()))
                                .collect(Collectors.joining(",")))
                .with("connect_timeout", 3);
    }

    /** The address of the pooler for clients on this machine. */
    String localAddress() {
        return listen.equals("*") ? "localhost" : listen;
    }

    String role() {
        return Roles.POOLER_PREFIX + name;
    }

    List<Path> tlsFiles() {
        return Stream.of(cert, key, serverCa).filter(Objects::nonNull).toList();
    }
}
