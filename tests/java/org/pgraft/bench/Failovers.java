package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToDoubleFunction;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PatroniCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.Standby;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Measures how long no commit succeeds after one cause, compared with Patroni, and when an isolated primary stops its
 * work.
 */
final class Failovers {
    /** The part of the measurements. */
    static final String PART = "failovers";

    static final int RUNS = 10;
    private static final String PATRONI = "Patroni";
    private static final int ISOLATIONS = 10;

    /** Each needs a new cluster, and its rest. */
    private static final int FIRST_KILLS = 3;

    private static final int REST_MINUTES = 3;

    /** Several clients that reconnect at different times find the new primary within about 20 ms on average. */
    static final int CLIENTS = 4;

    static final long PAUSE_MILLIS = 10;

    /** So many commits show that the clients work. */
    static final int ROWS = 5 * CLIENTS;

    /** Only their timeouts make clients leave a frozen server. */
    private static final TableLoad.Timeouts FREEZE_TIMEOUTS = new TableLoad.Timeouts(1, 1);

    /** Five crashes in a minute. */
    private static final long BACKEND_CRASH_NANOS = TimeUnit.SECONDS.toNanos(12);

    /**
     * Most of an outage, Patroni waits for timeouts, so several clusters can run at the same time. A switchover has no
     * timeouts, and gets the whole machine.
     */
    private static final int PATRONI_CLUSTERS = 5;

    /** The duration of the primary lease with the default settings. */
    private static final double LEASE_SECONDS = 0.3;

    /** For the saved logs. */
    static final Map<String, String> LOG = Map.of("pgraft.log_level", "info", "log_timezone", "GMT");

    private final FailoverBench bench;
    private final Cause cause;
    private final int runs;

    private long nextCrashNanos = System.nanoTime();

    Failovers(FailoverBench bench, Cause cause) {
        this.bench = bench;
        this.cause = cause;
        this.runs = bench.options().outages().orElse(cause == Cause.FIRST_KILL ? FIRST_KILLS : RUNS);
    }

    /**
     * One outage.
     *
     * @param cluster the servers
     * @param gap the time without commits
     * @param repair seconds from the repair of the old primary until it streams from the new one, if there is one
     */
    private record Outage(FailoverCluster cluster, TableLoad.Gap gap, double repair) {}

    /** Measures, and adds the rows. */
    void run() throws Exception {
        if (cause == Cause.LOWEST_TTL) {
            List<Double> gaps = measurePatroni();
            if (!gaps.isEmpty()) {
                String what = title(runs) + "time without commits";
                bench.add(Row.reference(what + ", median", Sample.median(gaps), "s", PATRONI));
                bench.add(Row.reference(what + ", worst", Collections.max(gaps), "s", PATRONI));
            }
            return;
        }
        List<Outage> outages = new ArrayList<>();
        if (cause == Cause.FIRST_KILL) {
            while (outages.size() < runs) {
                bench.measure(LOG, cluster -> {
                    TimeUnit.MINUTES.sleep(REST_MINUTES);
                    outages.addAll(measure(List.of(cluster), 1));
                });
            }
            addRows(outages, List.of());
            return;
        }
        bench.measure(LOG, cluster -> {
            if (cause == Cause.ISOLATION) {
                Optional<String> isolation = cluster.cluster().isolationObstacle();
                if (isolation.isPresent()) {
                    System.out.println("no isolated primary: " + isolation.get());
                    return;
                }
                isolations(cluster);
            } else if (cause == Cause.LOADED_KILL) {
                FullLoad.createTables(cluster);
            }
            outages.addAll(measure(List.of(cluster), runs));
        });
        if (outages.isEmpty()) {
            return;
        }
        addRows(outages, cause.isCompared() ? measurePatroni() : List.of());
    }

    /** Returns Patroni's times without commits; none if it cannot run. */
    private List<Double> measurePatroni() throws Exception {
        List<Double> gaps = new ArrayList<>();
        Optional<String> obstacle = PatroniCluster.obstacle();
        if (obstacle.isPresent()) {
            System.out.println("Patroni is not measured: " + obstacle.get());
            return gaps;
        }
        bench.measurePatroni(
                cause == Cause.SWITCHOVER ? 1 : PATRONI_CLUSTERS,
                cause == Cause.LOWEST_TTL ? PatroniCluster.Timeouts.LOWEST : PatroniCluster.Timeouts.DEFAULT,
                LOG,
                clusters -> gaps.addAll(gaps(measure(clusters, runs))));
        return gaps;
    }

    /** Measures equal clusters at the same time, until they have had enough outages together. */
    private List<Outage> measure(List<? extends FailoverCluster> clusters, int count) throws Exception {
        AtomicInteger started = new AtomicInteger();
        List<List<Outage>> results = TestCluster.inParallel(clusters, cluster -> {
            List<Outage> result = new ArrayList<>();
            for (int run = started.incrementAndGet(); run <= count; run = started.incrementAndGet()) {
                Outage outage = outage(cluster);
                result.add(outage);
                System.out.printf(
                        "%s, %s %d: %.2f s without commits, repaired after %.2f s%n",
                        cluster.software(), cause.label, run, outage.gap().seconds(), outage.repair());
            }
            return result;
        });
        List<Outage> all = results.stream().flatMap(List::stream).toList();
        saveLogs(all);
        return all;
    }

    private static List<Double> gaps(List<Outage> outages) {
        return outages.stream().map(outage -> outage.gap().seconds()).toList();
    }

    private void addRows(List<Outage> outages, List<Double> patroni) {
        String what = cause == Cause.STANDBYS_RESTART ? "their start until the next commit" : "time without commits";
        add(what, cause.median, cause.worst, gaps(outages), patroni);
        if (cause == Cause.KILL) {
            // the clusters of Patroni are repaired at the same time, which takes longer than on an idle machine
            add(
                    "start of the old primary until it streams",
                    Row.NO_LIMIT,
                    15,
                    outages.stream().map(Outage::repair).toList(),
                    List.of());
        }
    }

    /** Begins the name of a row. */
    private String title(int count) {
        return cause.label + " (" + count + " outages): ";
    }

    /** Adds the median and the highest value. */
    private void add(String what, double median, double worst, List<Double> values, List<Double> patroni) {
        add(title(runs) + what + ", median", median, Sample::median, values, patroni);
        add(title(runs) + what + ", worst", worst, Collections::max, values, patroni);
    }

    private void add(
            String what,
            double limit,
            ToDoubleFunction<List<Double>> figure,
            List<Double> values,
            List<Double> patroni) {
        double ours = figure.applyAsDouble(values);
        Row row = Row.limited(what, limit, ours, "s");
        bench.add(patroni.isEmpty() ? row : row.comparedWith(ours, figure.applyAsDouble(patroni), "s", PATRONI));
    }

    /** Waits until the next outage may begin. */
    private void awaitTurn(FailoverCluster cluster) throws Exception {
        if (cause == Cause.BACKEND_CRASH) {
            // crashes do not wait until the standbys have recovered
            TimeUnit.NANOSECONDS.sleep(nextCrashNanos - System.nanoTime());
            nextCrashNanos = System.nanoTime() + BACKEND_CRASH_NANOS;
            return;
        }
        cluster.awaitStreaming();
        if (cluster instanceof PatroniCluster patroni) {
            patroni.awaitRandomMoment();
        } else {
            // a few seconds after each election, the leadership moves there anyway
            cluster.makeLeader(cluster.primary());
        }
    }

    /** Causes an outage while clients write. */
    private Outage outage(FailoverCluster cluster) throws Exception {
        awaitTurn(cluster);
        TestNode old = cluster.primary();
        try (Session session = cluster.connect()) {
            // the clients insert the same numbers again
            session.run("DROP TABLE IF EXISTS load");
        }
        boolean beginsWithRepair = cause == Cause.STANDBYS_RESTART;
        TableLoad.Timeouts timeouts = cause == Cause.FREEZE ? FREEZE_TIMEOUTS : TableLoad.Timeouts.DEFAULT;
        TableLoad load = TableLoad.during(cluster, CLIENTS, PAUSE_MILLIS, timeouts, running -> {
            if (cause == Cause.LOADED_KILL) {
                FullLoad.start(old);
            }
            running.awaitMore(ROWS);
            running.resetGap();
            cause.end.run(cluster, old);
            if (beginsWithRepair) {
                running.beginGap();
                cause.repair.run(cluster, old);
            }
            running.awaitMore(ROWS);
        });
        final long begin = System.nanoTime();
        if (!beginsWithRepair) {
            cause.repair.run(cluster, old);
        }
        if (cause.replacesPrimary()) {
            Standby.awaitStreaming(old);
        }
        final double repair = (System.nanoTime() - begin) / 1e9;
        // a commit that Patroni loses must not end a run of hours
        if (!(cluster instanceof PatroniCluster)) {
            load.assertKept();
        }
        return new Outage(cluster, load.longestGap(), repair);
    }

    private void isolations(FailoverCluster cluster) throws Exception {
        int count = Math.min(ISOLATIONS, runs);
        List<IsolatedPrimary.LastAnswers> answers = new ArrayList<>();
        for (int run = 0; run < count; run++) {
            answers.add(IsolatedPrimary.measure(cluster));
            System.out.println("isolated primary: " + answers.get(run));
            cluster.awaitStreaming();
        }
        bench.add(Row.limited(
                title(count) + "last commit on the isolated primary, worst",
                LEASE_SECONDS,
                answers.stream()
                        .mapToDouble(IsolatedPrimary.LastAnswers::commit)
                        .max()
                        .orElseThrow(),
                "s"));
        bench.add(Row.limited(
                title(count) + "last read on the isolated primary, worst",
                LEASE_SECONDS,
                answers.stream()
                        .mapToDouble(IsolatedPrimary.LastAnswers::read)
                        .max()
                        .orElseThrow(),
                "s"));
    }

    /**
     * Saves the server logs of the median outage, of the longest, and of all that took at least twice as long as the
     * median.
     */
    private void saveLogs(List<Outage> results) throws IOException {
        List<Double> gaps = gaps(results);
        double limit = Math.min(2 * Sample.median(gaps), Collections.max(gaps));
        Outage median = results.stream()
                .sorted(Comparator.comparing(outage -> outage.gap().length()))
                .toList()
                .get((results.size() - 1) / 2);
        for (int i = 0; i < results.size(); i++) {
            FailoverCluster cluster = results.get(i).cluster();
            TableLoad.Gap gap = results.get(i).gap();
            boolean isMedian = results.get(i).equals(median);
            if (isMedian || gap.seconds() >= limit) {
                Path file = bench.saveLog(
                        cluster,
                        cause + "-" + (isMedian ? "median" : i + 1),
                        gap.begin(),
                        gap.begin().plus(gap.length()));
                System.out.printf(
                        "%s, %s: %.2f s without commits; server logs: %s%n",
                        cluster.software(), cause.label, gap.seconds(), file);
            }
        }
    }
}
