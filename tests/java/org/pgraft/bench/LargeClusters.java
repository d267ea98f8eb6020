package org.pgraft.bench;

import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.pgraft.faults.Distance;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;

/** Measures how outages grow with the distance, the sessions, the tables and the data, one after the other. */
final class LargeClusters {
    static final String PART = "large";

    private static final String OUTAGE = "outage, ";
    private static final String RETURN = "return, ";
    private static final int STATEMENT_SECONDS = 600;
    private static final int TABLES_PER_TRANSACTION = 500;

    private final FailoverBench bench;
    private final List<Plot> plots = new ArrayList<>();

    /** The seconds of each run at the present size, by the name of the figure. */
    private final Map<String, List<Double>> times = new TreeMap<>();

    LargeClusters(FailoverBench bench) {
        this.bench = bench;
    }

    /** Brings a cluster to a size, and measures its outages. */
    private interface Step {
        void measure(FailoverCluster cluster, int size) throws Exception;
    }

    /** Measures, adds the rows, and returns the plots. */
    List<Plot> run() throws Exception {
        Map<String, String> settings = new HashMap<>(Failovers.LOG);
        settings.put("max_connections", "1100");
        bench.measure(settings, cluster -> {
            Optional<String> obstacle = Distance.obstacle(cluster.primary().host());
            if (obstacle.isEmpty()) {
                vary(cluster, "distance", "ms of round trip", this::withDistance, 0, 2, 20);
            } else {
                System.out.println("distances are not measured: " + obstacle.get());
            }
            vary(cluster, "sessions", "idle sessions", this::outages, 0, 1000);
            vary(cluster, "tables", "tables", this::withTables, 0, 50_000);
        });
        bench.measure(settings, cluster -> vary(cluster, "data", "GB of data", this::withData, 0, 10));
        return plots;
    }

    private void vary(FailoverCluster cluster, String name, String unit, Step step, int... sizes) throws Exception {
        Map<String, List<double[]>> outages = new TreeMap<>();
        Map<String, List<double[]>> returns = new TreeMap<>();
        for (int size : sizes) {
            times.clear();
            step.measure(cluster, size);
            times.forEach((figure, seconds) -> {
                List<double[]> line = (figure.startsWith(OUTAGE) ? outages : returns)
                        .computeIfAbsent(figure, key -> new ArrayList<>());
                double median = Sample.median(seconds);
                if (!line.isEmpty()) {
                    bench.add(Row.compared(
                            String.format(Locale.ROOT, "%,d %s: %s", size, unit, figure),
                            median,
                            line.get(0)[1],
                            "s",
                            "without"));
                }
                line.add(new double[] {size, median});
            });
        }
        plots.add(new Plot("outage-by-" + name, unit, "seconds without commits", false, outages));
        plots.add(new Plot("return-by-" + name, unit, "seconds until the old primary counts again", false, returns));
    }

    private void withDistance(FailoverCluster cluster, int millis) throws Exception {
        Distance distance = new Distance(cluster.cluster(), millis);
        try (distance) {
            outages(cluster, 0);
        }
    }

    private void withTables(FailoverCluster cluster, int tables) throws Exception {
        try (Session session = cluster.connect(STATEMENT_SECONDS)) {
            for (int first = 0; first < tables; first += TABLES_PER_TRANSACTION) {
                session.run("""
                        DO $$ BEGIN
                            FOR i IN %d..%d LOOP EXECUTE 'CREATE TABLE t' || i || ' (id int)'; END LOOP;
                        END $$
                        """.formatted(first + 1, first + TABLES_PER_TRANSACTION));
            }
        }
        settle(cluster);
        outages(cluster, 0);
    }

    /** Pages that are mostly empty need little WAL. */
    private void withData(FailoverCluster cluster, int gigabytes) throws Exception {
        try (Session session = cluster.connect(STATEMENT_SECONDS)) {
            session.run("CREATE TABLE IF NOT EXISTS page (filler char(400))"
                    + " WITH (fillfactor = 10, autovacuum_enabled = off)");
            while (session.number("SELECT pg_relation_size('page') / 1000000000") < gigabytes) {
                session.run("INSERT INTO page SELECT '' FROM generate_series(1, 50000)");
                cluster.awaitReplay();
            }
        }
        settle(cluster);
        outages(cluster, 0);
    }

    /** Otherwise the first outage would replay the creation of the data. */
    private static void settle(FailoverCluster cluster) throws Exception {
        checkpoint(cluster.primary());
        cluster.awaitReplay();
        for (TestNode standby : cluster.standbys()) {
            checkpoint(standby);
        }
        cluster.primary().host().run("sync").orFail("sync");
    }

    private static void checkpoint(TestNode node) throws SQLException {
        try (Session session = node.connect("postgres", STATEMENT_SECONDS, STATEMENT_SECONDS)) {
            session.run("CHECKPOINT");
        }
    }

    private void outages(FailoverCluster cluster, int sessions) throws Exception {
        for (int run = 0; run < bench.options().repetitions(); run++) {
            for (Cause cause : List.of(Cause.KILL, Cause.SWITCHOVER)) {
                cluster.awaitRecordedQuorum();
                TestNode old = cluster.primary();
                List<Session> idle = new ArrayList<>();
                try {
                    while (idle.size() < sessions) {
                        idle.add(old.connect());
                    }
                    outage(cluster, old, cause);
                } finally {
                    for (Session session : idle) {
                        session.close();
                    }
                }
            }
        }
    }

    private void outage(FailoverCluster cluster, TestNode old, Cause cause) throws Exception {
        TableLoad load = Writers.during(cluster, running -> cause.end.run(cluster, old));
        long begun = System.nanoTime();
        cause.repair.run(cluster, old);
        cluster.awaitStreaming();
        add(RETURN + cause.label, (System.nanoTime() - begun) / 1e9);
        TableLoad.Gap gap = load.longestGap();
        add(OUTAGE + cause.label, gap.seconds());
        bench.saveLog(cluster, gap.begin().toString(), gap.begin(), Instant.now());
    }

    private void add(String figure, double seconds) {
        System.out.printf("%tT %s: %.2f s%n", new Date(), figure, seconds);
        times.computeIfAbsent(figure, key -> new ArrayList<>()).add(seconds);
    }
}
