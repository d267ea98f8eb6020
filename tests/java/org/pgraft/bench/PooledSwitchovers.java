package org.pgraft.bench;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;

/**
 * Measures how long clients of PgBouncer wait in a switchover. Clients with direct connections write at the same time,
 * for comparison.
 */
final class PooledSwitchovers {
    private static final Cause CAUSE = Cause.POOLED_SWITCHOVER;

    /** Target: by how many seconds the median of the longest waits exceeds that of the times without commits. */
    private static final double EXTRA_SECONDS = 0.3;

    private final FailoverBench bench;
    private final int runs;

    /**
     * For each switchover, the longest transaction through the pooler, and the time without commits of direct clients.
     */
    private final List<Double> waits = new ArrayList<>();

    private final List<Double> gaps = new ArrayList<>();

    private int errors;

    PooledSwitchovers(FailoverBench bench) {
        this.bench = bench;
        this.runs = bench.options().outages().orElse(Failovers.RUNS);
    }

    /** Measures, and adds the rows. */
    void run() throws Exception {
        bench.measure(Failovers.LOG, cluster -> {
            try (TestPooler pooler = TestPooler.prepared(cluster)) {
                Output version = pooler.machine().host().run("sh", "-c", "PATH=$PATH:/usr/sbin pgbouncer --version");
                if (version.status() != 0) {
                    System.out.println(CAUSE.label + " is not measured: PgBouncer is not installed");
                    return;
                }
                pooler.start();
                for (int run = 1; run <= runs; run++) {
                    switchOver(cluster, pooler, run);
                }
                addRows();
            }
        });
    }

    private void switchOver(FailoverCluster cluster, TestPooler pooler, int run) throws Exception {
        cluster.awaitStreaming();
        pooler.awaitConnected();
        TestNode old = cluster.primary();
        cluster.makeLeader(old);
        try (Session session = cluster.connect()) {
            // the clients insert the same numbers again
            session.run("DROP TABLE IF EXISTS public.load, app.load");
        }
        final Instant begin = Instant.now();
        AtomicReference<TableLoad> direct = new AtomicReference<>();
        TableLoad pooled = TableLoad.through(
                pooler,
                Failovers.CLIENTS,
                Failovers.PAUSE_MILLIS,
                throughPooler ->
                        direct.set(TableLoad.during(cluster, Failovers.CLIENTS, Failovers.PAUSE_MILLIS, directly -> {
                            throughPooler.awaitMore(Failovers.ROWS);
                            directly.awaitMore(Failovers.ROWS);
                            throughPooler.resetGap();
                            directly.resetGap();
                            CAUSE.end.run(cluster, old);
                            throughPooler.awaitMore(Failovers.ROWS);
                            directly.awaitMore(Failovers.ROWS);
                        })));
        pooled.assertKept();
        direct.get().assertKept();
        waits.add(pooled.longestWaitSeconds());
        gaps.add(direct.get().longestGap().seconds());
        errors += pooled.errors().size();
        System.out.printf(
                "pgraft, %s %d: longest wait %.2f s, %.2f s without commits of direct clients%n",
                CAUSE.label, run, waits.get(run - 1), gaps.get(run - 1));
        if (!pooled.errors().isEmpty()) {
            System.out.printf(
                    "errors: %s; server logs: %s%n%s%n",
                    pooled.errors(), bench.saveLog(cluster, CAUSE + "-" + run, begin, Instant.now()), pooler.log());
        }
    }

    private void addRows() {
        String title = CAUSE.label + " (" + runs + " outages): ";
        String source = "time without commits of direct clients";
        double wait = Sample.median(waits);
        double gap = Sample.median(gaps);
        bench.add(new Row(
                        title + "longest wait of a client, median",
                        "at most " + Row.figure(EXTRA_SECONDS) + " s more than direct clients",
                        "",
                        "",
                        "",
                        wait <= gap + EXTRA_SECONDS)
                .comparedWith(wait, gap, "s", source));
        bench.add(Row.compared(
                title + "longest wait of a client, worst", Collections.max(waits), Collections.max(gaps), "s", source));
        bench.add(new Row(title + "errors of clients", "0", Integer.toString(errors), "", "", errors == 0));
    }
}
