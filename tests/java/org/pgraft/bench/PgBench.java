package org.pgraft.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestNode;

/** Runs pgbench with prepared statements on the host of a node. Any failed call aborts the run. */
final class PgBench {
    private static final Pattern DONE = Pattern.compile("number of transactions actually processed: (\\d+)");
    private static final int THREADS = 2;

    /**
     * Enough time for one client to open its connection and to call a function for the first time, on a slow machine.
     */
    private static final double CONNECT_SECONDS = 0.03;

    private final TestNode node;
    private final String consistency;
    private final String logs;

    PgBench(TestNode node) {
        this(node, "linearizable");
    }

    /** With the given read consistency. */
    PgBench(TestNode node, String consistency) {
        this.node = node;
        this.consistency = consistency;
        this.logs = node.host().directory() + "/pgbench";
    }

    /** Repeats a statement for the given time. */
    Sample run(String statement, int clients, double seconds) {
        return lastSeconds(run(statement, clients, duration(clients, seconds)), seconds);
    }

    /** Creates the tables of pgbench's own transactions. */
    void createTables(int scale) {
        node.host()
                .run(
                        node.host().binaries() + "/pgbench",
                        "-h",
                        node.host().address(),
                        "-p",
                        Integer.toString(node.host().serverPort()),
                        "-U",
                        "postgres",
                        "-i",
                        "-q",
                        "-s",
                        Integer.toString(scale),
                        "postgres")
                .orFail("pgbench -i");
    }

    /** Runs a statement a given number of times, distributed over the clients, and returns this number. */
    long runTimes(String statement, int clients, long times) {
        return run(statement, clients, List.of("-t", Long.toString(times / clients)))
                .size();
    }

    private static List<String> duration(int clients, double seconds) {
        return List.of("-T", Long.toString(Math.max(1, Math.round(seconds + clients * CONNECT_SECONDS))));
    }

    private List<String> file(String statement) {
        node.write(logs + ".sql", statement + ";\n");
        return List.of("-f", logs + ".sql");
    }

    /** A transaction: its latency and when it ended, in microseconds. */
    record Done(int client, long latency, long at) {}

    /**
     * What has ended in the last seconds before the first client stops. Earlier, some clients have not started yet.
     * Later, sessions end, which takes a second with many clients.
     */
    static Sample lastSeconds(List<Done> all, double seconds) {
        Map<Integer, Long> stopped = all.stream().collect(Collectors.toMap(Done::client, Done::at, Math::max));
        long end = stopped.values().stream().mapToLong(Long::longValue).min().orElseThrow();
        long begin = end - Math.round(seconds * 1_000_000);
        return Sample.of(
                all.stream()
                        .filter(done -> done.at > begin && done.at <= end)
                        .mapToLong(Done::latency)
                        .toArray(),
                seconds);
    }

    private List<Done> run(String statement, int clients, List<String> extent) {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "PGOPTIONS=-c pgraft.read_consistency=" + consistency,
                node.host().binaries() + "/pgbench",
                "-h",
                node.host().address(),
                "-p",
                Integer.toString(node.host().serverPort()),
                "-U",
                "postgres",
                "-n",
                "-M",
                "prepared",
                "-c",
                Integer.toString(clients),
                "-j",
                Integer.toString(Math.min(THREADS, clients)),
                "-l",
                "--log-prefix=" + logs));
        command.addAll(file(statement));
        command.addAll(extent);
        command.add("postgres");
        Output output = node.host().run(command.toArray(String[]::new)).orFail("pgbench");
        List<Done> all = logged();
        if (all.size() != done(output.text())) {
            throw new IllegalStateException(
                    "pgbench logged " + all.size() + " transactions, output:\n" + output.text());
        }
        return all;
    }

    /** Reads and deletes the logs. Columns: client, transaction, latency in µs, script, second, microsecond. */
    private List<Done> logged() {
        return node.host()
                .run("sh", "-c", "cat \"$1\".[0-9]* && rm -f \"$1\".[0-9]*", "sh", logs)
                .orFail("reading the logs of pgbench")
                .text()
                .lines()
                .map(line -> line.split(" "))
                .map(columns -> new Done(
                        Integer.parseInt(columns[0]),
                        Long.parseLong(columns[2]),
                        Long.parseLong(columns[4]) * 1_000_000 + Long.parseLong(columns[5])))
                .toList();
    }

    private static long done(String text) {
        Matcher matcher = DONE.matcher(text);
        return matcher.find() ? Long.parseLong(matcher.group(1)) : -1;
    }
}
