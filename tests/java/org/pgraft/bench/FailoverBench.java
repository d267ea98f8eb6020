package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FalseAlarm;
import org.pgraft.harness.JoinedCluster;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.MergedLog;
import org.pgraft.harness.PatroniCluster;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestCluster;

/** The environment of a failover measurement: options, clusters, and results. */
final class FailoverBench {
    private static final int MARGIN_SECONDS = 1;

    private final String part;
    private final Options options;
    private final double fsyncsPerSecond;
    private final List<String> rows = new ArrayList<>();
    private String machine = "";
    private String patroni = "";

    FailoverBench(String part, Options options) throws IOException {
        this.part = part;
        this.options = options;
        this.fsyncsPerSecond = Machine.fsyncsPerSecond();
    }

    /** Measures something on a cluster, or on several. */
    @FunctionalInterface
    interface Measurement<C> {
        void run(C clusters) throws Exception;
    }

    /** Starts a cluster with additional settings, and closes it after the measurement. */
    void measure(Map<String, String> settings, Measurement<FailoverCluster> measurement) throws Exception {
        measure(JoinedCluster.formed(all(settings)), measurement);
    }

    /** As above, with a cluster that supports each {@link FalseAlarm}. */
    void measureWithFaultyDisks(Map<String, String> settings, Measurement<FailoverCluster> measurement)
            throws Exception {
        measure(FalseAlarm.start(JoinedCluster.installed(3, all(settings))), measurement);
    }

    /** As above, with several clusters of Patroni instead of pgraft. */
    void measurePatroni(
            int count,
            PatroniCluster.Timeouts timeouts,
            Map<String, String> settings,
            Measurement<List<PatroniCluster>> measurement)
            throws Exception {
        List<PatroniCluster> clusters = TestCluster.inParallel(
                Collections.nCopies(count, all(settings)), each -> PatroniCluster.started(timeouts, each));
        try {
            machine = Machine.describe(clusters.get(0).cluster().node(1).host(), fsyncsPerSecond);
            patroni = " " + clusters.get(0).versions() + ".";
            measurement.run(clusters);
        } catch (Exception | Error e) {
            for (int i = 0; i < count; i++) {
                LogsOnFailure.save(clusters.get(i).cluster(), directory().resolve("Patroni-" + (i + 1)));
            }
            throw e;
        } finally {
            clusters.forEach(cluster -> cluster.cluster().close());
        }
    }

    private Map<String, String> all(Map<String, String> settings) {
        Map<String, String> all = new HashMap<>(Bench.settings(options));
        all.putAll(settings);
        return all;
    }

    private void measure(FailoverCluster cluster, Measurement<FailoverCluster> measurement) throws Exception {
        try (TestCluster servers = cluster.cluster()) {
            machine = Machine.describe(servers.node(1).host(), fsyncsPerSecond);
            try {
                measurement.run(cluster);
            } catch (Exception | Error e) {
                LogsOnFailure.save(servers, directory().resolve(cluster.software()));
                throw e;
            }
        }
    }

    Options options() {
        return options;
    }

    /** Directory for server logs. */
    Path directory() {
        return Report.directory().resolve(part);
    }

    /** Saves what all servers have logged between two times, with a margin. Returns the file. */
    Path saveLog(FailoverCluster cluster, String name, Instant begin, Instant end) throws IOException {
        return Files.write(
                Files.createDirectories(directory()).resolve(cluster.software() + "-" + name + ".log"),
                MergedLog.between(
                        cluster.cluster(), begin.minusSeconds(MARGIN_SECONDS), end.plusSeconds(MARGIN_SECONDS)));
    }

    /** Returns the longest time without commits in seconds, and saves what the servers have logged in it. */
    double outage(FailoverCluster cluster, TableLoad load) throws IOException {
        TableLoad.Gap gap = load.longestGap();
        saveLog(cluster, gap.begin().toString(), gap.begin(), gap.begin().plus(gap.length()));
        return gap.seconds();
    }

    void add(Row row) {
        rows.add(Report.line(row));
        System.out.println(Report.line(row));
    }

    List<String> rows() {
        return List.copyOf(rows);
    }

    /** Describes the machine and the programs. */
    String conditions() {
        return machine + patroni;
    }
}
