package org.pgraft.bench;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Date;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.CloudDisk;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PatroniCluster;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.node.runtime.EngineThreads;

/** Measures switchovers, crashes and checkpoints in a {@link CloudCluster}, with pgraft and with Patroni. */
final class CloudDatabase {
    /** The part with a switchover and a crash, each between reads. */
    static final String PART = "cloud";

    /** The part with a switchover, the minute after it, and a checkpoint. */
    static final String CHECKPOINTS_PART = "checkpoints";

    private static final int AFTER_SECONDS = 60;
    private static final int READ_SECONDS = 10;
    private static final int READ_SECONDS_MAX = 120;

    /** On a slow machine, an outage may be so many times as long as with the tiny database, instead of 1 s. */
    private static final double TINY_FACTOR = 1.3;

    /** A row of the report. For a limit of 0, the worst run counts; otherwise the median. */
    private record Figure(double limit, String unit, List<Double> runs) {
        double value() {
            return limit == 0 ? Collections.max(runs) : Sample.median(runs);
        }
    }

    private final FailoverBench bench;
    private final FailoverCluster cluster;
    private final Map<String, Figure> figures;
    private final Map<Cause, Double> limits = new EnumMap<>(Cause.class);

    private CloudDatabase(FailoverBench bench, FailoverCluster cluster, Map<String, Figure> figures) {
        this.bench = bench;
        this.cluster = cluster;
        this.figures = figures;
    }

    /** Measures, and adds the rows. */
    static void run(FailoverBench bench, String part, int runs) throws Exception {
        Map<String, Figure> ours = new LinkedHashMap<>();
        Map<String, Figure> patroni = new HashMap<>();
        // Patroni is first, so that an unsuitable installation is noticed early.
        if (PatroniCluster.obstacle().isEmpty()) {
            bench.measurePatroni(1, PatroniCluster.Timeouts.DEFAULT, CloudCluster.SETTINGS, clusters -> {
                CloudDatabase database = new CloudDatabase(bench, clusters.get(0), patroni);
                database.measure(part, runs, database::switchOver);
            });
        }
        bench.measure(CloudCluster.SETTINGS, cluster -> {
            CloudDatabase database = new CloudDatabase(bench, cluster, ours);
            database.measureTiny(runs);
            try (TestPooler pooler = TestPooler.started(cluster)) {
                database.measure(part, runs, () -> database.switchOverWith(pooler));
            }
        });
        ours.forEach((name, figure) -> {
            Row row = Row.limited(name, figure.limit(), figure.value(), figure.unit());
            bench.add(
                    patroni.containsKey(name)
                            ? row.comparedWith(figure.value(), patroni.get(name).value(), figure.unit(), "Patroni")
                            : row);
        });
    }

    private void measureTiny(int runs) throws Exception {
        for (Cause cause : List.of(Cause.SWITCHOVER, Cause.KILL)) {
            String name = cause.label + ", tiny database on a fast disk: time without commits";
            for (int run = 0; run < runs; run++) {
                cluster.awaitRecordedQuorum();
                TableLoad load = Writers.during(cluster, running -> cause.end.run(cluster, cluster.primary()));
                add(name, Row.NO_LIMIT, "s", bench.outage(cluster, load));
                CloudCluster.startAll(cluster);
            }
            limits.put(cause, Math.max(1, TINY_FACTOR * figures.get(name).value()));
        }
    }

    private void measure(String part, int runs, EngineThreads.Action switchover) throws Exception {
        CloudCluster.measure(cluster, cloud -> {
            for (int run = 0; run < runs; run++) {
                if (part.equals(PART)) {
                    underLoad(cloud, updates -> withReads(cloud, updates, Cause.SWITCHOVER));
                    underLoad(cloud, updates -> withReads(cloud, updates, Cause.KILL));
                } else {
                    underLoad(cloud, updates -> {
                        switchover.run();
                        // The new primary has had the load for a minute.
                        checkpoint();
                    });
                }
            }
        });
    }

    private void underLoad(CloudCluster cloud, FailoverBench.Measurement<RandomRows> event) throws Exception {
        add("load before the events", Row.NO_LIMIT, "updates/s", cloud.underLoad(event));
    }

    private void add(String name, double limit, String unit, double value) {
        System.out.printf("%tT %s, %s: %.2f %s%n", new Date(), cluster.software(), name, value, unit);
        figures.computeIfAbsent(name, key -> new Figure(limit, unit, new ArrayList<>()))
                .runs()
                .add(value);
    }

    private void addOutage(Cause cause, String what, double seconds) {
        add(cause.label + " under load: " + what, limits.getOrDefault(cause, Row.NO_LIMIT), "s", seconds);
    }

    private void switchOver() throws Exception {
        TableLoad load = Writers.during(cluster, running -> {
            TestNode old = cluster.primary();
            long begin = System.nanoTime();
            cluster.switchOver(old);
            double seconds = (System.nanoTime() - begin) / 1e9;
            add("switchover under load: order until the new primary", Row.NO_LIMIT, "s", seconds);
            TimeUnit.SECONDS.sleep(AFTER_SECONDS);
        });
        addOutage(Cause.SWITCHOVER, "longest time without commits, until a minute later", bench.outage(cluster, load));
    }

    private void switchOverWith(TestPooler pooler) throws Exception {
        TableLoad load = Writers.through(pooler, running -> switchOver());
        addOutage(Cause.SWITCHOVER, "longest wait in the pooler, until a minute later", load.longestWaitSeconds());
        load.errors().forEach(System.out::println);
        add(
                "switchover under load: errors through the pooler, worst run",
                0,
                "",
                load.errors().size());
    }

    private void checkpoint() throws Exception {
        TestNode primary = cluster.primary();
        TableLoad load = Writers.during(cluster, running -> {
            try (Session session = cluster.connect(300)) {
                session.run("CHECKPOINT");
            } catch (SQLException e) {
                System.out.println("CHECKPOINT has failed: " + e.getMessage());
            }
        });
        add("CHECKPOINT under load: new primaries, worst run", 0, "", primary.equals(cluster.primary()) ? 0 : 1);
        add("CHECKPOINT under load: ended sessions, worst run", 0, "", load.endedSessions());
        add("CHECKPOINT under load: time without commits", Row.NO_LIMIT, "s", bench.outage(cluster, load));
    }

    /** Reads take all CPU time that they get. So they replace the updates shortly before the event, and after it. */
    private void withReads(CloudCluster cloud, RandomRows updates, Cause cause) throws Exception {
        TestNode primary = cluster.primary();
        ProcessUsage old = ProcessUsage.ofPostmaster(primary);
        updates.setPaused(true);
        double before = readRate();
        updates.setPaused(false);
        updates.rate(2);
        Map<TestNode, Double> cached = new HashMap<>();
        cluster.standbys().forEach(standby -> cached.put(standby, CloudDisk.cachedPercent(standby)));
        TableLoad load = Writers.during(cluster, running -> cause.end.run(cluster, primary));
        updates.setPaused(true);

        TestNode successor = cluster.primary();
        readAfter(cause.label, before, cloud.disk(successor), old);
        add(cause.label + ": data in the cache of the successor before", Row.NO_LIMIT, "%", cached.get(successor));
        addOutage(cause, "time without commits", bench.outage(cluster, load));
    }

    private double readRate() throws InterruptedException {
        RandomRows reads = RandomRows.read(cluster);
        try {
            reads.rate(2);
            return reads.rate(3);
        } finally {
            reads.stop();
        }
    }

    /** Reads can be slow because the cache is cold, or because the old primary uses the cores of the same machine. */
    private void readAfter(String event, double before, CloudDisk disk, ProcessUsage old) throws Exception {
        long diskReads = disk.reads();
        double cpuSeconds = old.familyCpuSeconds();
        List<Double> percent = new ArrayList<>();
        RandomRows reads = RandomRows.read(cluster);
        try {
            while (percent.size() < READ_SECONDS) {
                percent.add(100 * reads.rate(1) / before);
            }
            double mean = percent.stream().mapToDouble(each -> each).sum() / READ_SECONDS;
            String first = event + ", first 10 s: ";
            add(first + "random reads, of the earlier rate", Row.NO_LIMIT, "%", mean);
            add(first + "reads of the new primary's disk", Row.NO_LIMIT, "", disk.reads() - diskReads);
            if (cpuSeconds > 0) {
                add(first + "CPU time of the old primary", Row.NO_LIMIT, "s", old.familyCpuSeconds() - cpuSeconds);
            }
            while (Collections.max(percent) < 80 && percent.size() < READ_SECONDS_MAX) {
                percent.add(100 * reads.rate(1) / before);
            }
        } finally {
            reads.stop();
        }
        System.out.println(Row.figure(before) + " reads/s, then in percent: "
                + percent.stream().map(Math::round).toList());
        add(
                event + ": until random reads have 80 % of the earlier rate",
                3,
                "s",
                1 + percent.stream().takeWhile(each -> each < 80).count());
    }
}
