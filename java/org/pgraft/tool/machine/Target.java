package org.pgraft.tool.machine;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Option;

/** The options that select a cluster. Without them, it is that of the PostgreSQL server of this machine. */
public final class Target {
    @Option(
            names = "--dsn",
            paramLabel = "CONNINFO",
            description = "Connection string or URI of a member, as for psql. Default: the server of this machine.")
    private List<String> dsns = new ArrayList<>();

    @Option(
            names = "--pgdata",
            paramLabel = "DIR",
            description = "Data directory of a member on this machine. Default: PGDATA, if that is one.")
    private Path pgdata;

    @Option(
            names = "--dir",
            paramLabel = "SANDBOX",
            description = "Directory of a sandbox (preview). Default: PGRAFT_SANDBOX; or the default sandbox, if no"
                    + " server of this machine uses pgraft.")
    private Path directory;

    private List<Endpoint> endpoints;

    /** The same, except for a witness. */
    private List<Endpoint> selected = List.of();

    private Sandbox sandbox;

    /** Null unless the server is a witness. Sessions then go to other members, whose files can have other paths. */
    private Endpoint witnessLogin;

    /** The cluster of the server with this data directory. */
    public static Target at(Path pgdata) {
        final Target target = new Target();
        target.pgdata = pgdata;
        return target;
    }

    /** Whether the user has chosen the login. Otherwise the tool works as the user of a server of this machine. */
    public boolean isRemote() {
        return !dsns.isEmpty();
    }

    /** Whether the user has chosen neither a login nor a sandbox. */
    public boolean isServerOfMachine() {
        return !isRemote()
                && directory == null
                && (pgdata != null || Sandbox.ofEnvironment().isEmpty());
    }

    /** Whether {@link #connect} has found a witness, and has turned to the other members. */
    public boolean isWitness() {
        return witnessLogin != null;
    }

    /** Gives up root for a server of this machine, which need not run. */
    public void becomeUser() throws IOException {
        pgdata = LocalServer.becomeUser(pgdata);
    }

    /** The sandbox, if one is selected. */
    public Optional<Sandbox> sandbox() throws IOException, InterruptedException {
        endpoints();
        return Optional.ofNullable(sandbox);
    }

    /** The servers that are known without asking one. The tool gives up root. */
    public List<Endpoint> endpoints() throws IOException, InterruptedException {
        if (endpoints == null) {
            endpoints = select();
            selected = endpoints;
        }
        return endpoints;
    }

    /** The selected server, if it belongs to this machine and to the present user. It need not accept sessions. */
    public Optional<LocalServer> ownServer() throws IOException, InterruptedException {
        if (sandbox().isPresent() || isRemote()) {
            return Optional.empty();
        }
        final Map<String, String> login = selected.get(0).parameters();
        final Optional<Path> data = pgdata != null
                ? Optional.of(pgdata)
                : ServerSearch.dataOf(Path.of(login.get("host"), ".s.PGSQL." + login.get("port")));
        return data.isPresent() ? Optional.of(LocalServer.at(data.get()).becomeOwner()) : Optional.empty();
    }

    /** Whether {@link #endpoints} has chosen this server of the machine. */
    public boolean selects(LocalServer server) throws IOException, InterruptedException {
        final String port = server.endpoint().parameters().get("port");
        return selected.stream()
                .anyMatch(endpoint -> port.equals(endpoint.parameters().get("port")));
    }

    private List<Endpoint> select() throws IOException, InterruptedException {
        if (Collections.frequency(List.of(isRemote(), pgdata != null, directory != null), true) > 1) {
            throw ToolException.usage(
                    "--dsn, --pgdata and --dir cannot be used together",
                    "Use --dir for a sandbox, --pgdata for a server of this machine, and --dsn for any other.");
        }
        if (isRemote()) {
            return RootLogin.leaveRoot(dsns.stream().map(Endpoint::parse).toList(), Optional.empty());
        }
        if (isServerOfMachine()) {
            becomeUser();
        }
        if (pgdata != null) {
            return List.of(ServerSearch.running(LocalServer.at(pgdata)));
        }
        if (isServerOfMachine()) {
            final Optional<Endpoint> local = ServerSearch.ofMachine().find(Sandbox.defaultDirectory());
            if (local.isPresent()) {
                return List.of(local.get());
            }
        }
        sandbox = Sandbox.open(directory == null ? Sandbox.defaultDirectory() : directory);
        return sandbox.nodes().stream().map(Sandbox.Node::endpoint).toList();
    }

    /** A session on a server that has the extension; in a sandbox, preferably on the leader. */
    public Session connect() throws IOException, InterruptedException {
        if (dsns.size() > 1) {
            throw ToolException.usage(
                    "only doctor accepts more than one --dsn",
                    "To name several hosts, list them in one connection string: host=a,b,c.");
        }
        final Session session = Session.open(
                sandbox().isEmpty()
                        ? endpoints.get(0)
                        : sandbox.member()
                                .or(() -> sandbox.running().stream().findFirst())
                                .orElseThrow(() -> ToolException.notAccepted(
                                        "no server in " + sandbox.directory() + " is running",
                                        "Start the servers with pgraft sandbox start."))
                                .endpoint());
        try {
            if (!isRemote()
                    && sandbox == null
                    && session.unfenced().is("SELECT current_setting('pgraft.witness', true) = 'on'")) {
                try (session) {
                    return behindWitness(session);
                }
            }
            if (!session.unfenced().is("SELECT true FROM pg_extension WHERE extname = 'pgraft'")) {
                throw ToolException.failed(
                        "the extension pgraft is not installed in this database",
                        "Run CREATE EXTENSION pgraft on the primary, or select another database with --dsn. If"
                                + " there is no primary, run pgraft doctor.");
            }
            return session;
        } catch (ToolException e) {
            session.close();
            throw e;
        }
    }

    /** Does some work in a session of {@link #connect}, and closes that. */
    public <T> T ask(Function<Session, T> work) throws IOException, InterruptedException {
        try (Session session = connect()) {
            return work.apply(session);
        }
    }

    /** A witness has no extension. So commands use the other members, which probably have the same port. */
    private Session behindWitness(Session witness) throws IOException, InterruptedException {
        final LocalServer server = LocalServer.at(Path.of(witness.text("SHOW data_directory")));
        final String hosts = new NodeFiles(server.data(), server.pgraftDirectory())
                .otherVoters().stream().map(InetSocketAddress::getHostString).collect(Collectors.joining(","));
        if (hosts.isEmpty()) {
            throw ToolException.notAccepted("this witness knows no other member", "Run pgraft doctor.");
        }
        witnessLogin = memberLogin(witness);
        endpoints = List.of(witnessLogin.at(hosts, Integer.parseInt(witness.text("SHOW port"))));
        return Session.open(endpoints.get(0)).unfenced();
    }

    /**
     * Opens sessions while servers restart. A server can accept connections long before it reaches the leader, so the
     * servers take turns.
     */
    public Supplier<Session> sessions() throws IOException, InterruptedException {
        // Since version 16, libpq then shuffles the hosts. Older versions would refuse the connection parameter.
        Libc.setenv("PGLOADBALANCEHOSTS", "random", 1);
        final List<Endpoint> order = new ArrayList<>(endpoints());
        return () -> {
            for (int attempt = 1; ; attempt++) {
                Collections.rotate(order, 1);
                try {
                    return Session.open(order.get(0));
                } catch (ToolException e) {
                    if (attempt == order.size()) {
                        throw e;
                    }
                }
            }
        };
    }

    /** The login for the other members; complete it with {@link Endpoint#at}. */
    public Endpoint memberLogin(Session session) {
        if (isRemote()) {
            return session.endpoint();
        }
        if (witnessLogin != null) {
            return witnessLogin;
        }
        final Endpoint login =
                Endpoint.parse(session.text("SHOW pgraft.replication_options")).with("dbname", "postgres");
        // With a colon, sslkey names a library. It would run in this process, which has the terminal of root.
        if (Account.startedByRoot()
                && (login.parameters().getOrDefault("sslkey", "").contains(":")
                        || login.parameters().containsKey("service"))) {
            throw ToolException.failed(
                    "root does not use an SSL engine or a service from pgraft.replication_options",
                    "Run this command as the user " + Account.current().name() + ".");
        }
        final String directory = session.text("SHOW pgraft.credentials_dir");
        try {
            return directory.isEmpty()
                    ? login
                    : login.with(
                            "user",
                            new CredentialsDirectory(Path.of(directory))
                                    .read()
                                    .used()
                                    .role());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
