package org.pgraft.bench;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;

/** Measures the CPU time and the memory of servers with failover that have no clients, and of their pooler. */
record IdleDatabase(FailoverBench bench, FailoverCluster cluster) {
    static final String PART = "idle";

    /** The JVM compiles periodic tasks only after about six hundred runs. */
    private static final int WARM_UP_SECONDS = 180;

    private static final int SECONDS = 60;

    /** The time between two trial starts. */
    private static final int TRIAL_SECONDS = 60;

    private static final int SWITCHOVERS = 4;

    private static final String UNIT = "% of a core";

    /** CPU time so far, in seconds. */
    private record Cpu(double worker, double probes) {
        static Cpu of(ProcessUsage worker, ProcessUsage postmaster) {
            return new Cpu(worker.cpuSeconds(), postmaster.cpuSeconds() + postmaster.endedChildrenCpuSeconds());
        }
    }

    void run() throws Exception {
        TestNode primary = cluster.primary();
        TestCluster.inParallel(
                        List.of(primary, cluster.standbys().get(0)),
                        node -> measure(node, node == primary ? "primary" : "standby"))
                .forEach(rows -> rows.forEach(bench::add));
    }

    /** Adds monitoring, which stays on, and then a pooler. */
    void runWithClients() throws Exception {
        cluster.awaitStreaming();
        TestNode primary = cluster.primary();
        IdleMonitoring monitoring = IdleMonitoring.turnOn(cluster);
        TestCluster.inParallel(
                        List.of(primary, cluster.standbys().get(0)),
                        node -> measure(node, node == primary ? "primary" : "standby", monitoring))
                .forEach(rows -> rows.forEach(bench::add));
        measurePooler();
    }

    private static List<Row> measure(TestNode node, String role, IdleMonitoring monitoring) throws Exception {
        ProcessUsage worker = ProcessUsage.ofWorker(node);
        monitoring.watch(node, WARM_UP_SECONDS);
        double before = worker.cpuSeconds();
        monitoring.watch(node, SECONDS);
        return List.of(
                Row.figure(
                        role + " with Prometheus and HAProxy: CPU of the worker",
                        100 * (worker.cpuSeconds() - before) / SECONDS,
                        UNIT),
                Row.figure(
                        role + " with Prometheus and HAProxy: anonymous memory",
                        worker.memory().anonymous() / 1024.0,
                        "MB"));
    }

    private void measurePooler() throws Exception {
        try (TestPooler pooler = TestPooler.started(cluster)) {
            TimeUnit.SECONDS.sleep(SECONDS);
            bench.add(Row.limited("pooler: anonymous memory of agent and supervisor", 35, pooler.megabytes(), "MB"));
            for (int i = 0; i < SWITCHOVERS; i++) {
                cluster.makePrimary(cluster.standbys().get(0));
                cluster.awaitStreaming();
                pooler.awaitConnected();
            }
            TimeUnit.SECONDS.sleep(SECONDS);
            bench.add(Row.limited("the same after " + SWITCHOVERS + " switchovers", 35, pooler.megabytes(), "MB"));
        }
    }

    /** The CPU time of a trial start, which follows each change of the access rules. */
    private static double trialSeconds(TestNode node, ProcessUsage worker) throws InterruptedException {
        double before = worker.endedChildrenCpuSeconds();
        node.host().run("touch", node.data() + "/pg_hba.conf").orFail("touch");
        return Await.value("a trial start", worker::endedChildrenCpuSeconds, after -> after > before) - before;
    }

    private static List<Row> measure(TestNode node, String role) throws InterruptedException {
        ProcessUsage worker = ProcessUsage.ofWorker(node);
        ProcessUsage postmaster = ProcessUsage.ofPostmaster(node);
        TimeUnit.SECONDS.sleep(WARM_UP_SECONDS);
        Cpu before = Cpu.of(worker, postmaster);
        TimeUnit.SECONDS.sleep(SECONDS);
        Cpu after = Cpu.of(worker, postmaster);
        double ofWorker = 100 * (after.worker - before.worker) / SECONDS;
        double ofTrials = 100 * trialSeconds(node, worker) / TRIAL_SECONDS;
        double ofProbes = 100 * (after.probes - before.probes) / SECONDS;
        return List.of(
                Row.limited(role + ": CPU", 1, ofWorker + ofTrials + ofProbes, UNIT),
                Row.figure("of this, the worker", ofWorker, UNIT),
                Row.figure("the postmaster and its short processes, mostly for probes", ofProbes, UNIT),
                Row.figure("trial starts", ofTrials, UNIT),
                Row.limited(
                        role + ": anonymous memory of the worker",
                        55,
                        worker.memory().anonymous() / 1024.0,
                        "MB"),
                Row.figure(
                        "of this, written pages of the class archive",
                        worker.memoryOf(".jsa").anonymous() / 1024.0,
                        "MB"));
    }
}
