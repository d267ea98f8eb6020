package org.pgraft.bench;

import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.pgraft.database.localserver.SlotName;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Measures the cost of fencing as CPU time. Two clusters with the same settings run at the same time, one with pgraft
 * and one without. Each client changes the cluster after each transaction. So both have the same rate, and even short
 * changes of the machine's speed affect both. In both clusters, one of the two standbys must confirm each commit.
 */
final class Fencing {
    private static final int SCALE = 4;
    private static final int ACCOUNTS_PER_BRANCH = 100_000;
    private static final int TELLERS_PER_BRANCH = 10;
    private static final int RUNS = 20;
    private static final int CORES = Runtime.getRuntime().availableProcessors();
    private static final double TARGET = 0.99;
    private static final String ALONE = "PostgreSQL alone";

    /** After so many transactions, a session has prepared and planned its statements. */
    private static final int WARM_UP = 20;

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
    private final int runs;

    Fencing(FailoverBench bench) {
        this.bench = bench;
        this.runs = Math.max(PairedRatio.PAIRS_MIN, bench.options().repetitions(RUNS));
    }

    /** Describes the runs for the report. */
    String runs() {
        return "Medians of " + runs + " runs of " + Row.figure(bench.options().seconds())
                + " s each. The ratios have 95 % confidence intervals.";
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
                    new PgBench(primary).createTables(SCALE);
                    new PgBench(other).createTables(SCALE);
                    compare("read-write", Fencing::readWrite, with, without);
                    compare("one read", Fencing::read, with, without);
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
                    "host=" + source.address() + " port=" + source.serverPort()
                            + " user=postgres sslmode=require application_name=" + name);
            standby.set("primary_slot_name", name);
        }
    }

    @FunctionalInterface
    private interface Transaction {
        void run(Session session, int branch) throws SQLException;
    }

    private static int account(int branch) {
        return branch * ACCOUNTS_PER_BRANCH - ThreadLocalRandom.current().nextInt(ACCOUNTS_PER_BRANCH);
    }

    private static void read(Session session, int branch) throws SQLException {
        session.rows("SELECT abalance FROM pgbench_accounts WHERE aid = ?", account(branch));
    }

    /** The default transaction of pgbench. Each client has its own branch, so none waits for a lock. */
    private static void readWrite(Session session, int branch) throws SQLException {
        int account = account(branch);
        int teller = branch * TELLERS_PER_BRANCH;
        session.connection().setAutoCommit(false);
        session.rows("UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = ?", account);
        session.rows("SELECT abalance FROM pgbench_accounts WHERE aid = ?", account);
        session.rows("UPDATE pgbench_tellers SET tbalance = tbalance + 1 WHERE tid = ?", teller);
        session.rows("UPDATE pgbench_branches SET bbalance = bbalance + 1 WHERE bid = ?", branch);
        session.rows("INSERT INTO pgbench_history VALUES (?, ?, ?, 1, now())", teller, branch, account);
        session.connection().commit();
    }

    private void compare(String what, Transaction transaction, FailoverCluster ours, FailoverCluster theirs)
            throws Exception {
        Server with = new Server(ours);
        Server without = new Server(theirs);
        ProcessUsage worker = ProcessUsage.ofWorker(with.primary);
        List<Double> rates = new ArrayList<>();
        List<Double> shares = new ArrayList<>();
        for (int run = 0; run < runs; run++) {
            List<Server> servers = run % 2 == 0 ? List.of(with, without) : List.of(without, with);
            for (Server server : servers) {
                server.connect(transaction);
            }
            double workerBefore = worker.cpuSeconds();
            long begin = System.nanoTime();
            long done = load(transaction, servers);
            double seconds = (System.nanoTime() - begin) / 1e9;
            double workerSeconds = worker.cpuSeconds() - workerBefore;
            with.finish(done, seconds, workerSeconds);
            without.finish(done, seconds, 0);
            rates.add(done / seconds);
            shares.add(100 * workerSeconds / seconds);
        }
        bench.add(Row.paired(
                what + ": transactions in a second of the sessions' CPU time",
                TARGET,
                with.perCpuSecond,
                without.perCpuSecond,
                "/s",
                ALONE));
        bench.add(Row.paired(
                what + ": calculated rate of a primary with " + CORES + " cores",
                TARGET,
                with.capacities,
                without.capacities,
                "/s",
                ALONE));
        bench.add(Row.figure(what + ": load of each cluster", Sample.median(rates), "/s"));
        bench.add(Row.figure(what + ": CPU of the primary's worker", Sample.median(shares), "% of a core"));
    }

    /** Returns the number of transactions, which is the same on each server. */
    private long load(Transaction transaction, List<Server> servers) throws Exception {
        long end = System.nanoTime()
                + (long) (TimeUnit.SECONDS.toNanos(1) * bench.options().seconds());
        List<Long> counts = TestCluster.inParallel(branches(), branch -> {
            long done = 0;
            for (; System.nanoTime() - end < 0; done++) {
                for (Server server : servers) {
                    transaction.run(server.sessions.get(branch - 1), branch);
                }
            }
            return done;
        });
        return counts.stream().mapToLong(Long::longValue).sum();
    }

    private static List<Integer> branches() {
        return Stream.iterate(1, branch -> branch + 1).limit(SCALE).toList();
    }

    /** The primary of a cluster, and its result for each run. */
    private static final class Server {
        private final TestNode primary;
        private final ProcessUsage postmaster;
        private final List<Session> sessions = new ArrayList<>();
        private final List<Long> pids = new ArrayList<>();
        private final List<Double> perCpuSecond = new ArrayList<>();

        /** The calculated rate if the sessions get all CPU time that the worker and the postmaster leave. */
        private final List<Double> capacities = new ArrayList<>();

        private double sessionsBefore;
        private double postmasterBefore;

        Server(FailoverCluster cluster) throws Exception {
            cluster.awaitReplay();
            this.primary = cluster.primary();
            this.postmaster = ProcessUsage.ofPostmaster(primary);
        }

        /** The speed of a process depends on the addresses of its memory, so each run has new sessions. */
        void connect(Transaction transaction) throws SQLException {
            for (int branch : branches()) {
                Session session = new Session(DriverManager.getConnection("jdbc:postgresql://"
                        + primary.host().clientAddress() + "/postgres?user=postgres" + "&sslmode=require"));
                sessions.add(session);
                pids.add(session.number("SELECT pg_backend_pid()"));
                if (!session.truth("SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid)"
                        + " WHERE pid = pg_backend_pid() OR backend_type = 'walsender'")) {
                    throw new IllegalStateException("a client or a standby of " + primary + " does not use TLS");
                }
                for (int i = 0; i < WARM_UP; i++) {
                    transaction.run(session, branch);
                }
            }
            sessionsBefore = ProcessUsage.exactCpuSeconds(primary.host(), pids);
            postmasterBefore = postmasterSeconds();
        }

        /** This includes the short processes that answer pgraft's probe. */
        private double postmasterSeconds() {
            return postmaster.cpuSeconds() + postmaster.endedChildrenCpuSeconds();
        }

        void finish(long transactions, double seconds, double workerSeconds) throws SQLException {
            double rate = transactions / (ProcessUsage.exactCpuSeconds(primary.host(), pids) - sessionsBefore);
            double otherCores = (workerSeconds + postmasterSeconds() - postmasterBefore) / seconds;
            perCpuSecond.add(rate);
            capacities.add(rate * (CORES - otherCores));
            for (Session session : sessions) {
                session.close();
            }
            sessions.clear();
            pids.clear();
        }
    }
}
