package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** Runs {@code tools/pgraft_cluster} with fixed options. JSON output is evaluated with jq. */
public record ClusterTool(List<String> options) {
    static final Path SCRIPT = Path.of("tools/pgraft_cluster").toAbsolutePath();

    public ClusterTool(String... options) {
        this(List.of(options));
    }

    /** For the cluster in a directory. */
    public static ClusterTool in(Path directory) {
        return new ClusterTool("--dir", directory.toString());
    }

    /** For the cluster of a running server. */
    public static ClusterTool through(TestNode node) {
        return through(List.of(node));
    }

    /** For the cluster of several servers, in one connection string. */
    static ClusterTool through(List<TestNode> nodes) {
        List<String> clients =
                nodes.stream().map(node -> node.host().clientAddress()).toList();
        String hosts = clients.stream()
                .map(client -> client.substring(0, client.lastIndexOf(':')))
                .collect(Collectors.joining(","));
        String ports = clients.stream()
                .map(client -> client.substring(client.lastIndexOf(':') + 1))
                .collect(Collectors.joining(","));
        return new ClusterTool("--dsn", "host=" + hosts + " port=" + ports + " user=postgres dbname=postgres");
    }

    /** With one {@code --dsn} option for each server. */
    public static ClusterTool throughEach(List<TestNode> nodes) {
        return new ClusterTool(
                nodes.stream().flatMap(node -> through(node).options.stream()).toList());
    }

    public Output run(String... arguments) {
        if (options.contains("--dir") && Arrays.asList(arguments).contains("destroy")) {
            KeptLogs.keep(Path.of(options.get(options.indexOf("--dir") + 1)));
        }
        List<String> command = new ArrayList<>(List.of(SCRIPT.toString()));
        command.addAll(options);
        command.addAll(Arrays.asList(arguments));
        return Command.run(command);
    }

    /** Returns the text output. */
    public String text(String... arguments) {
        return run(arguments)
                .orFail("pgraft_cluster " + String.join(" ", arguments))
                .text()
                .strip();
    }

    /** Runs only the part of {@code setup} that connects to the databases of a server, and returns its output. */
    public String warnOfUnloggedTables() {
        return Command.run(List.of(
                        "bash",
                        "-euo",
                        "pipefail",
                        "-c",
                        """
                        . "$2/lib.sh"
                        for part in output nodes machine; do . "$2/cluster_$part.sh"; done
                        DSN=$1 SELF=n1
                        find_psql
                        warn_of_unlogged_tables
                        """,
                        "pgraft_cluster",
                        options.get(options.indexOf("--dsn") + 1),
                        SCRIPT.getParent().toString()))
                .orFail("setup")
                .text();
    }

    /** Applies a jq filter to the JSON output. */
    public String json(String filter, String... arguments) {
        return jq(
                filter,
                run(withJson(arguments))
                        .orFail("pgraft_cluster " + String.join(" ", arguments))
                        .text());
    }

    /** Applies a jq filter to the error object, after checking the exit status. */
    public String error(int status, String filter, String... arguments) {
        Output output = run(withJson(arguments));
        assertEquals(status, output.status(), output::text);
        assertEquals(Integer.toString(status), jq(".error.status", output.text()));
        return jq(".error" + filter, output.text());
    }

    public static String jq(String filter, String json) {
        return Command.run(List.of("jq", "-nrc", "--argjson", "value", json, "$value | " + filter))
                .orFail("jq " + filter + " of " + json)
                .text()
                .strip();
    }

    private static String[] withJson(String... arguments) {
        List<String> all = new ArrayList<>(List.of("--json"));
        all.addAll(Arrays.asList(arguments));
        return all.toArray(String[]::new);
    }
}
