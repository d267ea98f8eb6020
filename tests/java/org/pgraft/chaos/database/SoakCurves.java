package org.pgraft.chaos.database;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.pgraft.bench.Plot;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.Folders;

/** What {@link SoakTest} measures, and how much each value may grow. */
final class SoakCurves {
    /**
     * A diagram.
     *
     * @param tolerance see {@link Growth#continues}
     * @param limit the highest permitted value
     */
    private record Measure(String name, double tolerance, double limit) {
        static Measure level(String name, double tolerance) {
            return new Measure(name, tolerance, Double.POSITIVE_INFINITY);
        }

        static Measure upTo(String name, double limit) {
            return new Measure(name, Double.POSITIVE_INFINITY, limit);
        }
    }

    private static final Measure OUTAGE = Measure.level("longest time without commits (s)", 0.5);

    /** The points (minute, value) of each line of each diagram. */
    private final Map<Measure, Map<String, List<double[]>>> curves = new LinkedHashMap<>();

    private final long begin = System.nanoTime();

    void addOutage(String operation, double seconds) {
        add(OUTAGE, operation, seconds);
    }

    /** Measures a member that is running. */
    void measure(TestNode node, String line) throws Exception {
        long pid = node.worker();
        ProcessUsage worker = new ProcessUsage(node.host(), pid);
        ProcessUsage postmaster = ProcessUsage.ofPostmaster(node);
        String wal = node.data() + "/pg_wal";
        double memory = worker.memory().anonymous() / 1024.0;
        double code = worker.compiledCodeKilobytes() / 1024.0;
        add(Measure.upTo("memory of the worker (MB)", 70), line, memory);
        // The JVM compiles rare methods for hours, more and more slowly. In a sum, that would look like a leak.
        add(Measure.level("compiled code of the worker (MB)", 1), line, code);
        add(Measure.level("other memory of the worker (MB)", 0.5), line, memory - code);
        add(
                Measure.level("Java heap in use (MB)", 3),
                line,
                node.number("SELECT jvm_heap_used FROM pgraft_node_status()") / 1e6);
        // PostgreSQL 15 with TLS loses about a kilobyte at each reload, also without pgraft.
        add(
                Measure.level("memory of the postmaster (MB)", 1),
                line,
                postmaster.memory().anonymous() / 1024.0);
        add(Measure.level("threads of the worker", 2), line, files(node, "/proc/" + pid + "/task", "-maxdepth", "1"));
        add(Measure.level("open files of the worker", 3), line, worker.descriptors());
        add(Measure.level("open files of the postmaster", 1), line, postmaster.descriptors());
        add(Measure.level("pgraft directory (MB)", 1), line, megabytes(node, node.engineData()));
        add(Measure.level("files in the pgraft directory", 3), line, files(node, node.engineData()));
        add(Measure.level("store (MB)", 0.25), line, node.number("SELECT store_size FROM pgraft_node_status()") / 1e6);
        add(Measure.level("WAL (MB)", 32), line, megabytes(node, wal));
        add(Measure.level("data without WAL (MB)", 4), line, megabytes(node, "--exclude=pg_wal", node.data()));
        add(Measure.level("kept folders", 0), line, Folders.of(node).size());
        add(
                Measure.level("files of pgraft and credentials", 1),
                line,
                files(
                        node,
                        node.host().directory(),
                        "-path",
                        node.data() + "[./]*",
                        "(",
                        "-path",
                        "*.credentials/*",
                        "-o",
                        "-path",
                        node.data() + "/*pgraft*",
                        ")"));
        add(
                Measure.level("roles and slots", 1),
                line,
                node.number("SELECT (SELECT count(*) FROM pg_roles) + (SELECT count(*) FROM pg_replication_slots)"));
        // PostgreSQL keeps one for each timeline after the first.
        long epoch = node.number("SELECT max(epoch) FROM pgraft.failover_history");
        add(
                Measure.upTo("history files per timeline", 1),
                line,
                files(node, wal, "-name", "*.history") / (double) epoch);
        add(
                Measure.upTo("rows of the failover history", 100),
                line,
                node.number("SELECT count(*) FROM pgraft.failover_history"));
        add(
                Measure.upTo("versions in the configuration history", 100),
                line,
                node.number("SELECT count(DISTINCT version) FROM pgraft.config_history"));
        add(Measure.upTo("events", 512), line, node.number("SELECT count(*) FROM pgraft.events"));
    }

    /** Files can disappear meanwhile, so only a missing result is an error. */
    private static double megabytes(TestNode node, String... arguments) {
        return number(node, "du -sk \"$@\" 2>/dev/null | cut -f1", arguments) / 1024.0;
    }

    private static long files(TestNode node, String... arguments) {
        return number(
                node, "d=$1; shift; test -d \"$d\" && find \"$d\" -mindepth 1 \"$@\" 2>/dev/null | wc -l", arguments);
    }

    private static long number(TestNode node, String script, String... arguments) {
        List<String> command = new ArrayList<>(List.of("sh", "-c", script, "sh"));
        command.addAll(List.of(arguments));
        return Long.parseLong(node.host()
                .run(command.toArray(String[]::new))
                .orFail(script)
                .text()
                .strip());
    }

    private void add(Measure measure, String line, double value) {
        curves.computeIfAbsent(measure, key -> new LinkedHashMap<>())
                .computeIfAbsent(line, key -> new ArrayList<>())
                .add(new double[] {(System.nanoTime() - begin) / 60e9, value});
    }

    /** The lines that keep growing or exceed their limit, and those that are too short to tell. */
    List<String> problems() {
        List<String> problems = new ArrayList<>();
        curves.forEach((measure, lines) -> lines.forEach((line, points) -> {
            List<Double> values = points.stream().map(point -> point[1]).toList();
            String name = measure.name() + ", " + line;
            if (values.stream().anyMatch(value -> value > measure.limit())) {
                problems.add(name + ": more than " + measure.limit() + ", up to " + Collections.max(values));
            }
            if (values.size() < Growth.VALUES_MIN) {
                problems.add(name + ": too few values; raise MINUTES, or lower INTERVAL");
            } else if (Growth.continues(values, measure.tolerance())) {
                problems.add(name + ": keeps growing, " + Growth.lowest(values));
            }
        }));
        return problems;
    }

    /** Writes the values and their picture. Returns whether there is a picture. */
    boolean save(Path directory) throws IOException, InterruptedException {
        StringBuilder table = new StringBuilder("measure\tline\tminute\tvalue\n");
        List<Plot> plots = new ArrayList<>();
        curves.forEach((measure, lines) -> {
            plots.add(new Plot(measure.name(), "minutes", measure.name(), false, lines));
            lines.forEach((line, points) -> points.forEach(point -> table.append(
                    String.format(Locale.ROOT, "%s\t%s\t%.2f\t%.3f\n", measure.name(), line, point[0], point[1]))));
        });
        Files.writeString(directory.resolve("soak.tsv"), table);
        return Plot.drawTogether(plots, directory.resolve("soak.svg"));
    }
}
