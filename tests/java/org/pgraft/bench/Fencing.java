package org.pgraft.bench;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.database.server.SlotName;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Measures the cost of fencing. Two clusters with the same settings run at the same time, one with pgraft and one
 * without. pgbench uses them alternately for a few seconds, so changes of the machine's speed affect both. In both
 * clusters, one of the two standbys must confirm each commit.
 */
final class Fencing {
    private static final int SCALE = 20;
    private static final List<Integer> CLIENTS = List.of(1, 16);
    private static final int PAIRS = 20;
    private static final String ALONE = "PostgreSQL alone";

    /** Settings that pgraft would change otherwise, and no maintenance during the runs. */
    private static final Map<String, String> SETTINGS = Map.of(
            "wal_log_hints",
            "on",
            "max_wal_senders",
            "20",
            "max_replication_slots",
            "20",
            "max_slot_wal_keep_size",
            "10GB",
            "autovacuum",
            "off",
            "checkpoint_timeout",
            "1h");

    private final FailoverBench bench;
    private final int pairs;

    Fencing(FailoverBench bench) {
        this.bench = bench;
        this.pairs = Math.max(PairedRatio.PAIRS_MIN, bench.options().repetitions(PAIRS));
    }

    /** Describes the runs for the report. */
    String runs() {
        return "Medians of " + pairs + " pairs of runs of "
                + Row.figure(bench.options().seconds()) + " s each. The ratios have 95 % confidence intervals.";
    }

    void run() throws Exception {
        bench.measure(
                SETTINGS,
                with -> bench.measure(SETTINGS, without -> {
                    TestNode primary = with.primary();
                    Await.until("the node of the primary leads, as usual", primary::leads);
                    // a slow machine must not cause a failover
                    primary.rows("SELECT pgraft_failover_pause()");
                    TestNode other = without.primary();
                    removePgraft(without, other);
                    compare(new Server(with, primary), new Server(without, other));
                }));
    }

    /** Restarts the servers without pgraft. The same server remains the primary. */
    private static void removePgraft(FailoverCluster cluster, TestNode primary) throws Exception {
        cluster.disableFailover();
        configureReplication(cluster, primary);
        primary.stop("fast");
        TestCluster.inParallel(cluster.cluster().others(primary), standby -> {
            standby.stop("fast");
            return null;
        });
        cluster.nodes().forEach(node -> node.set("shared_preload_libraries", ""));
        cluster.startAll();
        cluster.awaitStreaming();
        // without pgraft, these slots do not advance, and PostgreSQL could not reuse WAL files
        for (TestNode node : cluster.nodes()) {
            node.rows("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active");
        }
    }

    /** What pgraft sets while it runs. */
    private static void configureReplication(FailoverCluster cluster, TestNode primary) throws Exception {
        primary.set("synchronous_standby_names", primary.text("SHOW synchronous_standby_names"));
        NodeHost source = primary.host();
        for (TestNode standby : cluster.cluster().others(primary)) {
            String name = SlotName.of(standby.number(), standby.name());
            standby.set(
                    "primary_conninfo",
                    "host=" + source.address() + " port=" + source.serverPort() + " user=postgres application_name="
                            + name);
            standby.set("primary_slot_name", name);
        }
    }

    private void compare(Server with, Server without) throws Exception {
        with.fill();
        without.fill();
        ProcessUsage worker = ProcessUsage.ofWorker(with.primary);
        List<Double> shares = new ArrayList<>();
        for (int pair = 0; pair < pairs; pair++) {
            double before = worker.cpuSeconds();
            final long begin = System.nanoTime();
            with.prepare();
            without.prepare();
            for (int clients : CLIENTS) {
                (pair % 2 == 0 ? with : without).measure(clients);
                (pair % 2 == 0 ? without : with).measure(clients);
                System.out.printf(
                        "pair %d, %d clients: with pgraft %s, without %s%n",
                        pair + 1, clients, with.last(clients), without.last(clients));
            }
            shares.add(100 * (worker.cpuSeconds() - before) / ((System.nanoTime() - begin) / 1e9));
        }
        for (int clients : CLIENTS) {
            String what = "pgbench, read-write, " + clients + (clients == 1 ? " client" : " clients");
            bench.add(Row.paired(what, 0.99, with.rates.get(clients), without.rates.get(clients), "/s", ALONE));
            bench.add(Row.paired(
                    what + ": CPU time of the sessions per transaction",
                    1.02,
                    with.costs.get(clients),
                    without.costs.get(clients),
                    "µs",
                    ALONE));
        }
        bench.add(Row.figure("CPU of pgraft's worker on the primary", Sample.median(shares), "% of a core"));
    }

    /** The primary of a cluster, and its results by number of clients. */
    private final class Server {
        private static final int CHECKS = 40;
        private static final long CHECK_MILLIS = 25;

        private final FailoverCluster cluster;
        private final TestNode primary;
        private final ProcessUsage postmaster;

        /** Transactions per second. */
        private final Map<Integer, List<Double>> rates = new HashMap<>();

        /** CPU time of the sessions per transaction, in µs. */
        private final Map<Integer, List<Double>> costs = new HashMap<>();

        Server(FailoverCluster cluster, TestNode primary) {
            this.cluster = cluster;
            this.primary = primary;
            this.postmaster = ProcessUsage.ofPostmaster(primary);
        }

        /** Creates the tables, and fills the caches. */
        void fill() {
            PgBench load = new PgBench(primary);
            load.createTables(SCALE);
            load.runReadWrite(CLIENTS.get(CLIENTS.size() - 1), bench.options().seconds());
        }

        /** Without checkpoints on the standbys, they would create WAL files while commits wait. */
        void prepare() throws Exception {
            cluster.awaitStreaming();
            cluster.awaitReplay();
            TestCluster.inParallel(cluster.nodes(), node -> node.rows("CHECKPOINT"));
        }

        void measure(int clients) throws InterruptedException {
            List<Long> others = primary.processes();
            double before = postmaster.endedChildrenCpuSeconds();
            Sample sample =
                    new PgBench(primary).runReadWrite(clients, bench.options().seconds());
            // the sessions end a moment after pgbench; another new process may remain
            for (int check = 0; check < CHECKS && !others.containsAll(primary.processes()); check++) {
                Thread.sleep(CHECK_MILLIS);
            }
            double seconds = postmaster.endedChildrenCpuSeconds() - before;
            rates.computeIfAbsent(clients, count -> new ArrayList<>()).add(sample.rate());
            costs.computeIfAbsent(clients, count -> new ArrayList<>()).add(1e6 * seconds / sample.done());
        }

        /** Describes the last run. */
        String last(int clients) {
            List<Double> rate = rates.get(clients);
            return Row.figure(rate.get(rate.size() - 1)) + " /s, "
                    + Row.figure(costs.get(clients).get(rate.size() - 1)) + " µs";
        }
    }
}
