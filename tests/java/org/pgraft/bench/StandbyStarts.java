package org.pgraft.bench;

import java.util.ArrayList;
import java.util.List;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.TestNode;

/** Measures the CPU time from the start of a standby until it streams. */
record StandbyStarts(FailoverBench bench, FailoverCluster cluster) {
    private static final int RUNS = 5;

    /** Even a slow machine should reach this. */
    private static final double TARGET_SECONDS = 2.85;

    void run() throws Exception {
        List<Double> servers = new ArrayList<>();
        List<Double> workers = new ArrayList<>();
        for (int i = 0; i < bench.options().repetitions(RUNS); i++) {
            TestNode standby = cluster.standbys().get(0);
            cluster.stop(standby, "fast");
            cluster.start(standby);
            cluster.awaitStreaming();
            workers.add(ProcessUsage.ofWorker(standby).cpuSeconds());
            servers.add(ProcessUsage.ofPostmaster(standby).familyCpuSeconds());
            cluster.awaitRecordedQuorum();
        }
        bench.add(Row.limited(
                "standby: CPU time from a start until it streams", TARGET_SECONDS, Sample.median(servers), "s"));
        bench.add(Row.figure("of this, the worker", Sample.median(workers), "s"));
    }
}
