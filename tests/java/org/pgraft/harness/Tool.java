package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** Runs the program {@code pgraft} of this build, with fixed options after the arguments. */
public record Tool(List<String> options) {
    public static final String PROGRAM = System.getenv("PGRAFT_TARGET") + "/tool/pgraft";

    public Tool(String... options) {
        this(List.of(options));
    }

    /** For the cluster in a directory. */
    public static Tool in(Path directory) {
        return new Tool("--dir", directory.toString());
    }

    /** For the cluster of a running server. */
    public static Tool through(TestNode node) {
        return through(List.of(node));
    }

    /** For the cluster of several servers, in one connection string. */
    public static Tool through(List<TestNode> nodes) {
        List<String> clients =
                nodes.stream().map(node -> node.host().clientAddress()).toList();
        String hosts = clients.stream()
                .map(client -> client.substring(0, client.lastIndexOf(':')))
                .collect(Collectors.joining(","));
        String ports = clients.stream()
                .map(client -> client.substring(client.lastIndexOf(':') + 1))
                .collect(Collectors.joining(","));
        return new Tool("--dsn", "host=" + hosts + " port=" + ports + " user=postgres dbname=postgres");
    }

    /** With one {@code --dsn} option for each server. */
    public static Tool throughEach(List<TestNode> nodes) {
        return new Tool(
                nodes.stream().flatMap(node -> through(node).options.stream()).toList());
    }

    public Output run(String... arguments) {
        if (options.contains("--dir") && Arrays.asList(arguments).contains("destroy")) {
            KeptLogs.keep(Path.of(options.get(options.indexOf("--dir") + 1)));
        }
        // An upgrade runs pg_upgrade twice, and restarts all servers.
        return List.of(arguments).contains("upgrade")
                ? Command.run(command(arguments), 600)
                : Command.run(command(arguments));
    }

    /** The command line. */
    public List<String> command(String... arguments) {
        List<String> command = new ArrayList<>(List.of(PROGRAM));
        command.addAll(Arrays.asList(arguments));
        command.addAll(options);
        return command;
    }

    /** Returns the text output. */
    public String text(String... arguments) {
        return run(arguments)
                .orFail("pgraft " + String.join(" ", arguments))
                .text()
                .strip();
    }

    /** Applies a jq filter to the JSON output. */
    public String json(String filter, String... arguments) {
        return jq(
                filter,
                run(withJson(arguments))
                        .orFail("pgraft " + String.join(" ", arguments))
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
