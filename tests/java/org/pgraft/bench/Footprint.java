package org.pgraft.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.pgraft.harness.Await;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Measures memory, CPU usage and startup time of a node, idle and under load. */
final class Footprint {
    private static final long PUTS = 100_000;
    private static final int CLIENTS = 64;
    private static final long WARM_UP_MILLIS = 180_000;
    private static final long SAMPLE_MILLIS = 5000;
    private static final long SETTLE_MILLIS = 10_000;
    private static final long IDLE_MILLIS = 20_000;
    private static final double KB_PER_MB = 1024;

    private final Bench bench;

    Footprint(Bench bench) {
        this.bench = bench;
    }

    /** Measures new clusters, because earlier load would affect the memory of the JVM. Returns the memory over time. */
    Plot run() throws Exception {
        Map<String, List<double[]>> memory = new LinkedHashMap<>();
        try (TestCluster cluster = TestCluster.started(3, bench.settings())) {
            Sampling ours = new Sampling(() -> largest(workers(cluster)));
            // The JVM compiles periodic tasks only after about two hundred runs.
            Thread.sleep(WARM_UP_MILLIS);
            idleCpu(cluster);
            bench.add(Row.limited("worker memory, idle", 85, largest(workers(cluster)), "MB"));
            cpuOfPuts(cluster);
            Thread.sleep(SETTLE_MILLIS);
            memory.put("pgraft, largest worker", ours.end());
            double loaded = largest(workers(cluster));
            bench.add(Row.limited("worker memory after 100,000 puts", 120, loaded, "MB"));
            againstEtcd(loaded, memory);
        }
        return new Plot(
                "memory-over-time",
                "seconds: idle for " + (WARM_UP_MILLIS + IDLE_MILLIS) / 1000 + ", then 100,000 puts, then idle again",
                "memory, MB",
                false,
                memory);
    }

    /** Samples a value every few seconds in its own thread. */
    private static final class Sampling {
        private final List<double[]> samples = new ArrayList<>();
        private final ExecutorService thread = Executors.newSingleThreadExecutor();
        private final Future<Void> reading;
        private volatile boolean ended;

        Sampling(Callable<Double> figure) {
            final long begin = System.nanoTime();
            reading = thread.submit(() -> {
                while (!ended) {
                    samples.add(new double[] {(System.nanoTime() - begin) / 1e9, figure.call()});
                    Thread.sleep(SAMPLE_MILLIS);
                }
                return null;
            });
        }

        List<double[]> end() throws Exception {
            ended = true;
            try {
                reading.get();
            } finally {
                thread.shutdownNow();
            }
            return samples;
        }
    }

    private void cpuOfPuts(TestCluster cluster) throws Exception {
        TestNode leader = cluster.leader();
        TestNode follower = cluster.others(leader).get(0);
        double leaderBefore = cpu(leader);
        double followerBefore = cpu(follower);
        long done = new PgBench(leader).runTimes(Bench.put(Bench.KEYS, Bench.VALUE_BYTES), CLIENTS, PUTS);
        double perPut = 1e6 / done;
        bench.add(
                Row.figure("CPU time of the leader per put, 64 clients", (cpu(leader) - leaderBefore) * perPut, "µs"));
        bench.add(Row.figure(
                "CPU time of a follower per put, 64 clients", (cpu(follower) - followerBefore) * perPut, "µs"));
    }

    /** Measures etcd at the same time, because the speed of the machine changes. */
    private void idleCpu(TestCluster cluster) throws Exception {
        List<ProcessUsage> processes = workers(cluster);
        bench.etcd().ifPresent(etcd -> processes.addAll(servers(etcd)));
        List<Double> percent = idlePercent(processes);
        List<Double> ours = percent.subList(0, cluster.nodes().size());
        double ofLeader = ours.get(cluster.leader().number() - 1);
        bench.add(Row.limited("CPU of an idle leader", 1, ofLeader, "% of a core"));
        bench.add(Row.limited("CPU of an idle follower", 1, (sum(ours) - ofLeader) / (ours.size() - 1), "% of a core"));
        if (bench.etcd().isPresent()) {
            double theirs = sum(percent.subList(ours.size(), percent.size()));
            bench.add(Row.atMost("CPU of three idle nodes", 1, sum(ours), theirs, "% of a core", "etcd"));
        }
    }

    /** CPU time of each process during {@link #IDLE_MILLIS}, in percent of a core. */
    private static List<Double> idlePercent(List<ProcessUsage> processes) throws InterruptedException {
        List<Double> before = processes.stream().map(ProcessUsage::cpuSeconds).toList();
        final long begin = System.nanoTime();
        Thread.sleep(IDLE_MILLIS);
        double percent = 100 / ((System.nanoTime() - begin) / 1e9);
        return IntStream.range(0, processes.size())
                .mapToObj(i -> (processes.get(i).cpuSeconds() - before.get(i)) * percent)
                .toList();
    }

    private static double sum(List<Double> values) {
        return values.stream().mapToDouble(Double::doubleValue).sum();
    }

    private static double cpu(TestNode node) throws Exception {
        return ProcessUsage.ofWorker(node).cpuSeconds();
    }

    private static List<ProcessUsage> workers(TestCluster cluster) throws InterruptedException {
        List<ProcessUsage> workers = new ArrayList<>();
        for (TestNode node : cluster.nodes()) {
            workers.add(ProcessUsage.ofWorker(node));
        }
        return workers;
    }

    private static List<ProcessUsage> servers(Etcd etcd) {
        return etcd.hosts().stream()
                .map(host -> new ProcessUsage(host, etcd.server(host)))
                .toList();
    }

    private static double largest(List<ProcessUsage> processes) {
        return processes.stream().mapToDouble(Footprint::megabytes).max().orElseThrow();
    }

    private static double megabytes(ProcessUsage use) {
        return use.memory().privately() / KB_PER_MB;
    }

    private void againstEtcd(double ours, Map<String, List<double[]>> memory) throws Exception {
        if (bench.etcd().isEmpty()) {
            bench.add(Row.alone("worker memory after 100,000 puts, compared with etcd", "below etcd's", ours, "MB"));
            return;
        }
        try (Etcd etcd = Etcd.started(3)) {
            Sampling sampling = new Sampling(() -> largest(servers(etcd)));
            Thread.sleep(WARM_UP_MILLIS + IDLE_MILLIS);
            etcd.loadTimes(CLIENTS, PUTS, Bench.KEYS, Bench.VALUE_BYTES);
            Thread.sleep(SETTLE_MILLIS);
            memory.put("etcd, largest server", sampling.end());
            double theirs = largest(servers(etcd));
            bench.add(
                    Row.atMost("worker memory after 100,000 puts, compared with etcd", 1, ours, theirs, "MB", "etcd"));
        }
    }

    /** Measures the time until the worker of a server runs, and until a new cluster has a leader. */
    void starts() throws Exception {
        try (TestCluster cluster = TestCluster.prepared(3, bench.settings())) {
            final long begin = System.nanoTime();
            TestCluster.inParallel(cluster.nodes(), node -> {
                node.startServer();
                return null;
            });
            TestNode first = cluster.node(1);
            makeExtension(first);
            Await.promptly("there is a leader", () -> first.number("SELECT pgraft_get_leader()") > 0);
            bench.add(Row.limited("start of a new cluster until it has a leader", 4, since(begin), "s"));
            for (TestNode other : cluster.others(first)) {
                makeExtension(other);
            }
            TestNode node = cluster.follower();
            node.stop("fast");
            final long again = System.nanoTime();
            node.startServer();
            Await.promptly("the worker runs", () -> node.truth("SELECT pgraft_get_worker_state() = 'RUNNING'"));
            bench.add(Row.limited("start of a server until its worker runs", 1.5, since(again), "s"));
        }
    }

    private static void makeExtension(TestNode node) throws Exception {
        try (Session session = node.connect()) {
            session.run("CREATE EXTENSION IF NOT EXISTS pgraft");
        }
    }

    private static double since(long begin) {
        return (System.nanoTime() - begin) / 1e9;
    }
}
