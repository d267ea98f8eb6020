package org.pgraft.harness;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Clusters in use by this process. A shutdown hook closes them if a test run is interrupted. */
final class OpenClusters {
    private static final List<TestCluster> OPEN = new CopyOnWriteArrayList<>();

    static {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> OPEN.forEach(TestCluster::close), "close clusters"));
    }

    private OpenClusters() {}

    static void add(TestCluster cluster) {
        OPEN.add(cluster);
    }

    static void remove(TestCluster cluster) {
        OPEN.remove(cluster);
    }

    /** Those of the running test. */
    static List<TestCluster> inUse() {
        return OPEN.stream().filter(cluster -> !ClusterPool.isIdle(cluster)).toList();
    }
}
