package org.pgraft.bench;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NextRelease;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.harness.Tool;

/** Measures how long clients of the pooler wait during a major upgrade. */
final class UpgradePauses {
    static final String PART = "upgrades";

    /** About 100 MB. */
    private static final int SCALE = 7;

    private static final int MEGABYTES = Integer.getInteger("pgraft.bench.megabytes", 5000);
    private static final int TABLES = Integer.getInteger("pgraft.bench.tables", 5000);

    /** pgbench ends regularly at SIGALRM. Columns 5 and 6 of its log have the time of a commit. */
    private static final String LOAD = """
            ("$0" -n -N -c 4 -R 100 -T 900 -l & echo $! >pid; wait $!; echo $? >status) >out 2>&1 &
            """;

    private static final String LONGEST_GAP = """
            kill -ALRM $(cat pid)
            until [ -s status ]; do sleep 0.1; done
            grep -qx 0 status && grep -q 'failed transactions: 0 ' out || { cat out; exit 1; }
            awk '{ now = $5 + $6 / 1e6; if (NR > 1 && now - last > gap) gap = now - last; last = now }
                END { print gap }' pgbench_log.*
            """;

    private final FailoverBench bench;
    private final int runs;
    private NextRelease next;

    UpgradePauses(FailoverBench bench) {
        this.bench = bench;
        this.runs = bench.options().repetitions(5);
    }

    /** In seconds. */
    private record Pause(double measured, double expected) {
        static Pause median(List<Pause> pauses) {
            return new Pause(
                    Sample.median(pauses.stream().map(Pause::measured).toList()),
                    Sample.median(pauses.stream().map(Pause::expected).toList()));
        }
    }

    /** Describes the runs for the report. */
    String runs() {
        return "Upgrades to PostgreSQL " + next.number() + "; "
                + (runs == 1 ? "single runs." : "medians of " + runs + " runs, but one run with many tables.");
    }

    void run() throws Exception {
        List<Pause> smallRuns = new ArrayList<>();
        List<Pause> largeRuns = new ArrayList<>();
        // The sizes alternate, so that a change in the speed of the machine affects both.
        for (int run = 1; run <= runs; run++) {
            smallRuns.add(measure(0, 0, run));
            largeRuns.add(measure(MEGABYTES, 0, run));
        }
        Pause small = Pause.median(smallRuns);
        add(small, Row.limited("pause with 100 MB", 6, small.measured, "s"));
        Pause large = Pause.median(largeRuns);
        add(
                large,
                Row.atMost(
                        String.format(Locale.ROOT, "pause with %,d MB", MEGABYTES),
                        1.2,
                        large.measured,
                        small.measured,
                        "s",
                        "100 MB"));
        Pause many = measure(0, TABLES, 1);
        add(many, Row.figure(String.format(Locale.ROOT, "pause with %,d tables", TABLES), many.measured, "s"));
    }

    private void add(Pause pause, Row row) {
        double ratio = pause.expected / pause.measured;
        bench.add(row);
        bench.add(new Row(
                        row.what() + ": estimate of the rehearsal",
                        "within a factor of 2",
                        "",
                        "",
                        "",
                        ratio >= 0.5 && ratio <= 2)
                .comparedWith(pause.expected, pause.measured, "s", "measured"));
    }

    private Pause measure(int megabytes, int tables, int run) throws Exception {
        String name = megabytes + "-" + tables + "-" + run;
        AtomicReference<Pause> pause = new AtomicReference<>();
        bench.measure(Map.of(), cluster -> {
            fill(cluster, megabytes, tables);
            try (TestPooler pooler = TestPooler.started(cluster)) {
                Instant begin = Instant.now();
                pause.set(upgrade(cluster, pooler));
                bench.saveLog(cluster, name, begin, Instant.now());
            }
        });
        System.out.println("upgrade " + name + ": " + pause.get());
        return pause.get();
    }

    /** Pages that are mostly empty need little WAL. A busy disk must not cause a failover meanwhile. */
    private static void fill(FailoverCluster cluster, int megabytes, int tables) throws Exception {
        TestNode primary = cluster.primary();
        primary.rows("SELECT pgraft_failover_pause()");
        new PgBench(primary).createTables(SCALE);
        try (Session session = cluster.connect(300)) {
            session.run("GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC");
            session.run("ALTER TABLE pgbench_accounts SET (fillfactor = 10, autovacuum_enabled = off)");
            while (session.number("SELECT pg_database_size('postgres') / 1000000") < megabytes) {
                session.run("""
                        INSERT INTO pgbench_accounts
                        SELECT (SELECT max(aid) FROM pgbench_accounts) + n, 1, 0, '' FROM generate_series(1, 50000) n
                        """);
                cluster.awaitReplay();
            }
            session.run("ALTER TABLE pgbench_accounts RESET (fillfactor)");
            for (int table = 0; table < tables; table++) {
                session.run("CREATE TABLE t" + table + " (id serial PRIMARY KEY, body text)");
            }
            session.run("CHECKPOINT");
        }
        primary.host().run("sync").orFail("sync");
        primary.rows("SELECT pgraft_failover_resume()");
        cluster.awaitRecordedQuorum();
    }

    private Pause upgrade(FailoverCluster cluster, TestPooler pooler) throws Exception {
        TestNode primary = cluster.primary();
        next = NextRelease.of(primary.host());
        Await.until("the node of the primary leads, as usual", primary::leads);
        shell(pooler, LOAD);
        awaitCommit(cluster);
        String result = Tool.through(primary).text(next.upgrade("--yes", "--json"));
        awaitCommit(cluster);
        return new Pause(
                Double.parseDouble(shell(pooler, LONGEST_GAP)),
                Double.parseDouble(Tool.jq(".expected_pause_seconds", result)));
    }

    private static void awaitCommit(FailoverCluster cluster) throws Exception {
        String count = "SELECT count(*) FROM pgbench_history";
        long before = cluster.primary().number(count);
        Await.until("pgbench commits", () -> cluster.primary().number(count) > before);
    }

    private static String shell(TestPooler pooler, String script) {
        NodeHost host = pooler.machine().host();
        List<String> command = new ArrayList<>(List.of("env", "--chdir=" + host.directory(), "LC_ALL=C"));
        command.addAll(pooler.environment());
        command.addAll(List.of("sh", "-c", script, host.binaries() + "/pgbench"));
        return host.run(command.toArray(String[]::new)).orFail("pgbench").text();
    }
}
