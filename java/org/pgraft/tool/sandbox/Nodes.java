package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.pgraft.shared.postgres.ConfFile;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Sandbox.Node;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/** Creates, starts and stops the servers of a sandbox. */
final class Nodes {
    static final String HOST = "127.0.0.1";
    static final Duration START_LIMIT = Duration.ofMinutes(1);

    private static final int START_ATTEMPTS = 20;

    private Nodes() {}

    interface Task {
        void run(Node node) throws IOException, InterruptedException;
    }

    /** Waits for all tasks, and reports the first failure. */
    static void inParallel(List<Node> nodes, Task task) throws IOException, InterruptedException {
        final ExecutorService threads = Executors.newCachedThreadPool();
        try {
            for (Future<Node> result : threads.invokeAll(nodes.stream()
                    .<Callable<Node>>map(node -> () -> {
                        task.run(node);
                        return node;
                    })
                    .toList())) {
                result.get();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof ToolException error) {
                throw error;
            }
            throw e.getCause() instanceof IOException error ? error : new IOException(e.getCause());
        } finally {
            threads.shutdown();
        }
    }

    /** The nodes with these names, or all if there are none. */
    static List<Node> chosen(Sandbox sandbox, List<String> names) throws InterruptedException {
        final Set<Node> nodes = new LinkedHashSet<>();
        for (String name : names) {
            nodes.add(sandbox.node(name));
        }
        return names.isEmpty() ? sandbox.nodes() : List.copyOf(nodes);
    }

    /** Reports what was done, such as {@code stopped n1 n2}. */
    static void report(Output out, String done, List<Node> nodes) {
        if (!nodes.isEmpty()) {
            out.say(done + " " + String.join(" ", Sandbox.names(nodes)));
        }
        out.field(done, Sandbox.names(nodes));
    }

    /** Returns the first free port from the given one, and adds it to those that are taken. */
    static int takePort(int first, Set<Integer> taken) {
        for (int port = first; port <= 65535; port++) {
            if (taken.add(port) && !Ports.responds(HOST, port)) {
                return port;
            }
        }
        throw ToolException.failed("there is no free port from " + first, "Use a lower --port or --peer-port.");
    }

    /** Otherwise the lines for all roles would take precedence over the access rules of the cluster. */
    private static void admitSuperuserFirst(Path file) throws IOException {
        final List<String> lines = new ArrayList<>(Files.readAllLines(file));
        lines.add(0, "local all postgres trust");
        Files.write(file, lines);
    }

    /** Creates a node that forms a cluster with all others when it is started. */
    static void create(Sandbox sandbox, Node node, LocalCredentials credentials)
            throws IOException, InterruptedException {
        final Path data = node.server().data();
        Programs.run(
                        sandbox.installation().program("initdb"),
                        "--pgdata=" + data,
                        "--username=postgres",
                        "--encoding=UTF8",
                        "--no-locale",
                        "--no-sync",
                        "--auth-local=trust",
                        "--auth-host=scram-sha-256",
                        "--pwfile=" + sandbox.directory().resolve("password"))
                .orFail("initdb failed for " + node.name(), "Correct this problem, and repeat the command.");
        admitSuperuserFirst(data.resolve("pg_hba.conf"));
        credentials.setUp(data, node.name(), HOST);
        final List<String> settings = new ArrayList<>(List.of(
                "listen_addresses=" + HOST,
                "port=" + node.port(),
                "unix_socket_directories=" + sandbox.sockets(),
                "cluster_name=" + node.name(),
                "log_line_prefix=%m [%p] ",
                "shared_preload_libraries=pgraft",
                "pgraft.name=" + node.name(),
                "pgraft.initial_cluster="
                        + sandbox.nodes().stream()
                                .map(member -> member.name() + "=" + HOST + ":" + member.peerPort())
                                .collect(Collectors.joining(","))));

        settings.addAll(sandbox.settings());
        Files.write(
                data.resolve("postgresql.conf"),
                settings.stream()
                        .map(setting -> setting.split("=", 2))
                        .map(setting -> ConfFile.line(setting[0], setting[1]))
                        .toList(),
                StandardOpenOption.APPEND);
    }

    /** Starts a server unless it runs. */
    static void start(Sandbox sandbox, Node node) throws IOException, InterruptedException {
        for (int attempt = 1; !node.isRunning(); attempt++) {
            final Programs.Result result = Programs.run(
                    sandbox.installation().program("pg_ctl"),
                    "start",
                    "--silent",
                    "-p" + sandbox.serverProgram(node),
                    "--pgdata=" + node.server().data(),
                    "--log=" + node.log());
            if (result.succeeded()) {
                break;
            }
            // After kill -9, other processes of the old server can run for a moment longer.
            final String log = Programs.run("tail", "-n", 4, node.log()).output();
            if (attempt == START_ATTEMPTS || node.isRunning() || !log.matches("(?s).*(shared memory|lock file).*")) {
                throw ToolException.failed(node.name() + " did not start", seeLog(node))
                        .withDetail(result.errors() + "\n" + log);
            }
            Thread.sleep(500);
        }
        // Without failover, each server is a separate primary.
        if (!sandbox.hasFailover()) {
            createExtension(node);
        }
    }

    static void createExtension(Node node) throws InterruptedException {
        Wait.until(START_LIMIT, () -> {
            try (Session session = Session.open(node.endpoint())) {
                session.createExtension();
                return true;
            }
        });
    }

    static void awaitWorker(Node node) throws InterruptedException {
        final Row worker = Wait.value(
                        START_LIMIT,
                        () -> node.ask("SELECT worker_state, message FROM pgraft_node_status() WHERE worker_state IN"
                                + " ('RUNNING', 'WAITING', 'ERROR')"))
                .orElseThrow(
                        () -> ToolException.failed(node.name() + " was not ready within 60 seconds", seeLog(node)));
        if (worker.text("worker_state").equals("ERROR")) {
            throw ToolException.failed(node.name() + ": " + worker.text("message"), "Run pgraft doctor.");
        }
    }

    private static String seeLog(Node node) {
        return "See pgraft sandbox logs " + node.name() + ".";
    }
}
