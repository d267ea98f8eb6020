package org.pgraft.tool.machine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/**
 * A test cluster in one directory. It contains {@code cluster.conf}, the sockets in {@code run}, and for each node a
 * data directory ({@code n1}), a pgraft directory ({@code n1.pgraft}) and a server log ({@code n1.log}). Immutable.
 *
 * @param nodes in the order of their ids
 * @param settings {@code name=value}, for the {@code postgresql.conf} of each new node
 */
public record Sandbox(
        Path directory, Installation installation, Path sockets, List<Node> nodes, List<String> settings) {
    /** The file that makes a directory a sandbox. */
    public static final String FILE = "cluster.conf";

    /** A server of a sandbox, running or not. */
    public record Node(int id, int port, int peerPort, Path directory, Path sockets) {
        public String name() {
            return "n" + id;
        }

        public LocalServer server() {
            return new LocalServer(directory.resolve(name()), directory.resolve(name()));
        }

        private String release() throws IOException {
            return Files.readString(server().data().resolve("PG_VERSION")).strip();
        }

        public Path log() {
            return directory.resolve(name() + ".log");
        }

        public boolean isRunning() {
            return server().postmaster().isPresent();
        }

        public Endpoint endpoint() {
            return Endpoint.of(sockets.toString(), port, "postgres");
        }

        /** The result of a query; empty if the server does not run or cannot answer yet. */
        public Optional<Row> ask(String query) {
            try (Session session = Session.open(endpoint())) {
                return session.limit(Duration.ofSeconds(2)).quiet().rows(query).stream()
                        .findFirst();
            } catch (ToolException e) {
                if (e.isTemporary() || Session.UNDEFINED_FUNCTION.equals(e.sqlState())) {
                    return Optional.empty();
                }
                throw e;
            }
        }
    }

    /** The shutdown modes of PostgreSQL. */
    public enum StopMode {
        FAST,
        IMMEDIATE,
        SMART;

        /** For pg_ctl, and for the completion of the option. */
        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public Sandbox {
        nodes = List.copyOf(nodes);
        settings = List.copyOf(settings);
    }

    static Optional<Path> ofEnvironment() {
        return variable("PGRAFT_SANDBOX");
    }

    private static Optional<Path> variable(String name) {
        return Optional.ofNullable(System.getenv(name))
                .filter(value -> !value.isEmpty())
                .map(Path::of);
    }

    /** The directory without the option {@code --dir}. */
    public static Path defaultDirectory() {
        return ofEnvironment()
                .orElseGet(() -> Account.startedByRoot()
                        ? Path.of("/var/lib/pgraft")
                        : variable("XDG_STATE_HOME")
                                .orElse(variable("HOME")
                                        .orElse(Path.of(Account.current().home()))
                                        .resolve(".local/state"))
                                .resolve("pgraft"));
    }

    public static boolean isIn(Path directory) {
        return Files.exists(directory.resolve(FILE));
    }

    /** Continues as the owner of a sandbox, who chooses its programs, and reads its configuration. */
    public static Sandbox open(Path path) throws IOException {
        if (Files.isDirectory(path) && !Files.isExecutable(path)) {
            Account.ownerOf(path.toRealPath()).become();
        }
        if (!isIn(path)) {
            throw ToolException.usage(
                    "there is no sandbox in " + path,
                    "Create one with pgraft sandbox init, or select another with --dir.");
        }
        final Path directory = path.toRealPath();
        PathTrust.userOf(path.resolve(FILE)).become();
        return read(directory);
    }

    static Sandbox read(Path directory) throws IOException {
        final Path file = directory.resolve(FILE);
        final List<String> lines = Files.readAllLines(file);
        try {
            final Path sockets = Path.of(values(lines, "sockets=").get(0));
            final List<Node> nodes = values(lines, "node=n").stream()
                    .map(line -> Stream.of(line.split(" +"))
                            .mapToInt(Integer::parseInt)
                            .toArray())
                    .map(numbers -> new Node(numbers[0], numbers[1], numbers[2], directory, sockets))
                    .toList();
            return new Sandbox(
                    directory,
                    new Installation(Path.of(values(lines, "bindir=").get(0))),
                    sockets,
                    nodes,
                    values(lines, "setting="));
        } catch (NumberFormatException | IndexOutOfBoundsException e) {
            throw ToolException.failed(
                    file + " is invalid", "It needs bindir=DIR, sockets=DIR, and lines such as node=n1 5433 7001.");
        }
    }

    private static List<String> values(List<String> lines, String prefix) {
        return lines.stream()
                .filter(line -> line.startsWith(prefix))
                .map(line -> line.substring(prefix.length()))
                .toList();
    }

    /** Writes the configuration atomically. */
    public void save() throws IOException {
        final StringJoiner lines = new StringJoiner("\n", "", "\n")
                .add("# Written by pgraft sandbox. To change a port, also change it in the node's postgresql.conf.")
                .add("bindir=" + installation.programs())
                .add("sockets=" + sockets);
        nodes.forEach(node -> lines.add("node=" + node.name() + " " + node.port() + " " + node.peerPort()));
        settings.forEach(setting -> lines.add("setting=" + setting));
        DurableFile.replace(directory.resolve(FILE), lines.toString(), "rw-------");
    }

    /** Stops a server, if it runs. */
    public void stop(Node node, StopMode mode) throws IOException, InterruptedException {
        if (node.isRunning()) {
            final Programs.Result result = Programs.run(
                    installation.program("pg_ctl"),
                    "stop",
                    "--silent",
                    "--pgdata=" + node.server().data(),
                    "--mode=" + mode);
            if (node.isRunning()) {
                result.orFail(
                        node.name() + " did not stop",
                        "Try pgraft sandbox stop --mode immediate, or pgraft sandbox kill.");
            }
        }
    }

    /** Stops and forgets the node with this name or id, if there is one. Its files stay. */
    public void drop(String name) throws IOException, InterruptedException {
        final Optional<Node> node = find(name);
        if (node.isPresent()) {
            stop(node.get(), StopMode.FAST);
            final List<Node> others = new ArrayList<>(nodes);
            others.remove(node.get());
            new Sandbox(directory, installation, sockets, others, settings).save();
        }
    }

    private Optional<Node> find(String name) {
        return nodes.stream()
                .filter(node -> node.name().equals(name) || node.name().equals("n" + name))
                .findFirst();
    }

    /** The program that starts a node. During a major upgrade, the nodes can need different releases. */
    public Path serverProgram(Node node) throws IOException, InterruptedException {
        final Path script = directory.resolve(node.name() + ".pgraft/postgres");
        return Files.exists(script) && !node.release().equals(installation.version())
                ? script
                : installation.program("postgres");
    }

    /** Uses the programs of another release from now on, if all nodes have it. */
    public void adoptRelease() throws IOException, InterruptedException {
        final Set<String> releases = new HashSet<>();
        for (Node node : nodes) {
            releases.add(node.release());
        }
        if (releases.size() == 1 && !releases.contains(installation.version())) {
            new Sandbox(directory, nodes.get(0).server().installation(), sockets, nodes, settings).save();
        }
    }

    public String clusterId() {
        final List<String> ids = values(settings, "pgraft.cluster_id=");
        return ids.getLast();
    }

    public boolean hasFailover() {
        return settings.contains("pgraft.failover=on");
    }

    public List<Node> running() {
        return nodes.stream().filter(Node::isRunning).toList();
    }

    /** The node that holds the leader lease. */
    public Optional<Node> leader() {
        return first("SELECT pgraft_is_leader()", true);
    }

    /** The leader, or else any member that works. */
    public Optional<Node> member() {
        return leader().or(() -> first("SELECT pgraft_get_worker_state()", "RUNNING"));
    }

    /** The first running node that answers a query with this value. */
    private Optional<Node> first(String query, Object answer) {
        return running().stream()
                .filter(node ->
                        node.ask(query).stream().anyMatch(row -> row.values().containsValue(answer)))
                .findFirst();
    }

    /** The node with a name or an id. With failover, it waits for the one that {@code primary} stands for. */
    public Node node(String name) throws InterruptedException {
        if (name.equals("primary") && hasFailover()) {
            // A fenced primary shows "on", too.
            return Wait.value(Duration.ofMinutes(1), () -> first("SHOW in_hot_standby", "off"))
                    .orElseThrow(
                            () -> ToolException.failed("there was no primary within 60 seconds", "Run pgraft doctor."));
        }
        return find(name)
                .orElseThrow(() -> ToolException.usage(
                        "there is no node " + name + " in " + directory,
                        "The nodes are " + String.join(" ", names(nodes)) + "."));
    }

    public static List<String> names(List<Node> nodes) {
        return nodes.stream().map(Node::name).toList();
    }
}
