package org.pgraft.bench;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Date;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.CloudDisk;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PatroniCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.node.runtime.EngineThreads;

/**
 * Measures a database of 1.5 GB on basic cloud disks. Before each event, the primary has the table in its buffers, and
 * the standbys restart without it in their caches. Then clients update random rows for 45 seconds.
 */
final class CloudDatabase {
    static final String PART = "cloud";
    static final int RUNS = 10;
    static final int PATRONI_RUNS = 3;

    private static final int LOAD_SECONDS = 45;
    private static final int AFTER_SECONDS = 60;
    private static final int READ_SECONDS = 10;
    private static final int READ_SECONDS_MAX = 120;
    private static final TableLoad.Timeouts PATIENT = new TableLoad.Timeouts(2, 120);
    private static final Map<String, String> SETTINGS = Map.of(
            "shared_buffers",
            "2GB",
            "max_wal_size",
            "16GB",
            "checkpoint_timeout",
            "15min",
            "pgraft.log_level",
            "info",
            "log_timezone",
            "GMT");

    /** A row of the report. For a limit of 0, the worst run counts; otherwise the median. */
    private record Figure(String name, double limit, String unit) {
        double of(List<Double> values) {
            return limit == 0 ? Collections.max(values) : Sample.median(values);
        }
    }

    private final FailoverBench bench;
    private final FailoverCluster cluster;
    private final Map<Figure, List<Double>> results;
    private final Map<TestNode, CloudDisk> disks = new HashMap<>();

    private CloudDatabase(FailoverBench bench, FailoverCluster cluster, Map<Figure, List<Double>> results) {
        this.bench = bench;
        this.cluster = cluster;
        this.results = results;
    }

    /** Measures, and adds the rows. */
    static void run(FailoverBench bench, int runs) throws Exception {
        Map<Figure, List<Double>> ours = new LinkedHashMap<>();
        Map<Figure, List<Double>> patroni = new HashMap<>();
        bench.measure(SETTINGS, cluster -> new CloudDatabase(bench, cluster, ours).measure(runs));
        if (PatroniCluster.obstacle().isEmpty()) {
            bench.measurePatroni(
                    1,
                    PatroniCluster.Timeouts.DEFAULT,
                    SETTINGS,
                    clusters ->
                            new CloudDatabase(bench, clusters.get(0), patroni).measure(Math.min(runs, PATRONI_RUNS)));
        }
        ours.forEach((figure, values) -> {
            Row row = Row.limited(figure.name(), figure.limit(), figure.of(values), figure.unit());
            bench.add(
                    patroni.containsKey(figure)
                            ? row.comparedWith(
                                    figure.of(values), figure.of(patroni.get(figure)), figure.unit(), "Patroni")
                            : row);
        });
    }

    private void measure(int runs) throws Exception {
        try {
            for (TestNode node : cluster.nodes()) {
                disks.put(node, new CloudDisk(node, 0));
            }
            for (Cause cause : List.of(Cause.SWITCHOVER, Cause.KILL)) {
                for (int run = 0; run < runs; run++) {
                    add(
                            cause.label + ", tiny database on a fast disk: time without commits",
                            Row.NO_LIMIT,
                            "s",
                            outage(cause, 0));
                    repair();
                }
            }
            FullLoad.createTables(cluster);
            cluster.primary().rows("CREATE EXTENSION pg_prewarm");
            for (int run = 0; run < runs; run++) {
                underLoad(() -> add(
                        "Switchover under load: longest time without commits, until a minute later",
                        1,
                        "s",
                        outage(Cause.SWITCHOVER, AFTER_SECONDS)));
                underLoad(() -> add("Primary killed under load: time without commits", 1, "s", outage(Cause.KILL, 0)));
                underLoad(this::checkpoint);
                readsAfter(Cause.SWITCHOVER);
                readsAfter(Cause.KILL);
            }
        } finally {
            for (CloudDisk disk : disks.values()) {
                disk.remove();
            }
        }
    }

    private void add(String name, double limit, String unit, double value) {
        System.out.printf("%tT %s, %s: %.2f %s%n", new Date(), cluster.software(), name, value, unit);
        results.computeIfAbsent(new Figure(name, limit, unit), figure -> new ArrayList<>())
                .add(value);
    }

    private void repair() throws Exception {
        for (TestNode node : cluster.nodes()) {
            disks.get(node).limit(0);
            if (!node.hasProcesses()) {
                cluster.start(node);
            }
        }
        cluster.awaitStreaming();
    }

    private void prepare() throws Exception {
        repair();
        TestNode primary = cluster.primary();
        primary.rows("CHECKPOINT");
        primary.rows("SELECT pg_prewarm('pgbench_accounts'), pg_prewarm('pgbench_accounts_pkey')");
        cluster.awaitReplay();
        for (TestNode standby : cluster.standbys()) {
            standby.rows("CHECKPOINT");
            cluster.kill(standby);
            CloudDisk.evict(standby);
            repair();
        }
        for (CloudDisk disk : disks.values()) {
            disk.attach();
            disk.limit(CloudDisk.BASIC_OPERATIONS);
        }
    }

    private void underLoad(EngineThreads.Action event) throws Exception {
        prepare();
        RandomRows updates = RandomRows.update(cluster);
        try {
            add("Load before the events", Row.NO_LIMIT, "updates/s", updates.rate(LOAD_SECONDS));
            event.run();
        } finally {
            updates.stop();
        }
    }

    private TableLoad observe(EngineThreads.Action event, int secondsAfter) throws Exception {
        if (!(cluster instanceof PatroniCluster)) {
            cluster.makeLeader(cluster.primary());
        }
        cluster.primary().rows("DROP TABLE IF EXISTS load");
        TableLoad load = TableLoad.during(cluster, Failovers.CLIENTS, Failovers.PAUSE_MILLIS, PATIENT, running -> {
            running.awaitMore(Failovers.ROWS);
            running.resetGap();
            event.run();
            running.awaitMore(Failovers.ROWS);
            TimeUnit.SECONDS.sleep(secondsAfter);
        });
        load.assertKept();
        TableLoad.Gap gap = load.longestGap();
        bench.saveLog(cluster, gap.begin().toString(), gap.begin(), gap.begin().plus(gap.length()));
        return load;
    }

    private double outage(Cause cause, int secondsAfter) throws Exception {
        TestNode old = cluster.primary();
        return observe(() -> cause.end.run(cluster, old), secondsAfter)
                .longestGap()
                .seconds();
    }

    private void checkpoint() throws Exception {
        TestNode primary = cluster.primary();
        TableLoad load = observe(
                () -> {
                    try (Session session = cluster.connect(300)) {
                        session.run("CHECKPOINT");
                    } catch (SQLException e) {
                        System.out.println("CHECKPOINT has failed: " + e.getMessage());
                    }
                },
                0);
        add("CHECKPOINT under load: new primaries, worst run", 0, "", primary.equals(cluster.primary()) ? 0 : 1);
        add("CHECKPOINT under load: ended sessions, worst run", 0, "", load.endedSessions());
        add(
                "CHECKPOINT under load: time without commits",
                Row.NO_LIMIT,
                "s",
                load.longestGap().seconds());
    }

    private void readsAfter(Cause cause) throws Exception {
        underLoad(() -> {});
        TestNode old = cluster.primary();
        RandomRows reads = RandomRows.read(cluster);
        try {
            reads.rate(2);
            double before = reads.rate(3);
            cause.end.run(cluster, old);
            cluster.successorOf(old);
            List<Double> percent = new ArrayList<>();
            while (percent.size() < READ_SECONDS
                    || (Collections.max(percent) < 80 && percent.size() < READ_SECONDS_MAX)) {
                percent.add(100 * reads.rate(1) / before);
            }
            System.out.println(Row.figure(before) + " reads/s, then in percent: "
                    + percent.stream().map(Math::round).toList());
            add(
                    cause.label + ": random reads in the first 10 s, of the earlier rate",
                    Row.NO_LIMIT,
                    "%",
                    percent.stream()
                                    .limit(READ_SECONDS)
                                    .mapToDouble(each -> each)
                                    .sum()
                            / READ_SECONDS);
            add(
                    cause.label + ": until random reads have 80 % of the earlier rate",
                    3,
                    "s",
                    1 + percent.stream().takeWhile(each -> each < 80).count());
        } finally {
            reads.stop();
        }
    }
}
