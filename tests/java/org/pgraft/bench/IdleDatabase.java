package org.pgraft.bench;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Measures the CPU time and the memory of servers with failover that have no clients. */
record IdleDatabase(FailoverBench bench, FailoverCluster cluster) {
    static final String PART = "idle";

    /** The JVM compiles periodic tasks only after about six hundred runs. */
    private static final int WARM_UP_SECONDS = 180;

    /** There is one trial start in this time. */
    private static final int SECONDS = 60;

    private static final String UNIT = "% of a core";

    /** CPU time so far, in seconds. */
    private record Cpu(double worker, double trials, double probes) {
        static Cpu of(ProcessUsage worker, ProcessUsage postmaster) {
            return new Cpu(
                    worker.cpuSeconds(),
                    worker.endedChildrenCpuSeconds(),
                    postmaster.cpuSeconds() + postmaster.endedChildrenCpuSeconds());
        }
    }

    void run() throws Exception {
        TestNode primary = cluster.primary();
        TestCluster.inParallel(
                        List.of(primary, cluster.standbys().get(0)),
                        node -> measure(node, node == primary ? "primary" : "standby"))
                .forEach(rows -> rows.forEach(bench::add));
    }

    private static List<Row> measure(TestNode node, String role) throws InterruptedException {
        ProcessUsage worker = ProcessUsage.ofWorker(node);
        ProcessUsage postmaster = ProcessUsage.ofPostmaster(node);
        TimeUnit.SECONDS.sleep(WARM_UP_SECONDS);
        Cpu before = Cpu.of(worker, postmaster);
        TimeUnit.SECONDS.sleep(SECONDS);
        Cpu after = Cpu.of(worker, postmaster);
        double ofWorker = 100 * (after.worker - before.worker) / SECONDS;
        double ofTrials = 100 * (after.trials - before.trials) / SECONDS;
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
