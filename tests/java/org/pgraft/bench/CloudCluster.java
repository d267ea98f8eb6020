package org.pgraft.bench;

import java.util.HashMap;
import java.util.Map;
import org.pgraft.harness.CloudDisk;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.TestNode;

/** A database of 1.5 GB on basic cloud disks, and its load. */
final class CloudCluster {
    static final Map<String, String> SETTINGS = Map.of(
            "shared_buffers",
            "2GB",
            "max_wal_size",
            "16GB",
            "checkpoint_timeout",
            "15min",
            "pgraft.log_level",
            "info",
            "log_timezone",
            "GMT");

    private static final int LOAD_SECONDS = 45;

    private final FailoverCluster cluster;
    private final Map<TestNode, CloudDisk> disks = new HashMap<>();

    private CloudCluster(FailoverCluster cluster) {
        this.cluster = cluster;
    }

    /** Creates the tables, and limits the disks during a measurement. */
    static void measure(FailoverCluster cluster, FailoverBench.Measurement<CloudCluster> measurement) throws Exception {
        FullLoad.createTables(cluster);
        cluster.primary().rows("CREATE EXTENSION pg_prewarm");
        CloudCluster cloud = new CloudCluster(cluster);
        try {
            for (TestNode node : cluster.nodes()) {
                cloud.disks.put(node, new CloudDisk(node, 0));
            }
            measurement.run(cloud);
        } finally {
            for (CloudDisk disk : cloud.disks.values()) {
                disk.remove();
            }
        }
    }

    CloudDisk disk(TestNode node) {
        return disks.get(node);
    }

    /**
     * Runs an event after 45 seconds of random updates, which continue. Before these, the primary has the table in its
     * buffers, and the standbys restart without it in their caches.
     *
     * @return the updates per second before the event
     */
    double underLoad(FailoverBench.Measurement<RandomRows> event) throws Exception {
        prepare();
        RandomRows updates = RandomRows.update(cluster);
        try {
            double rate = updates.rate(LOAD_SECONDS);
            event.run(updates);
            return rate;
        } finally {
            updates.stop();
        }
    }

    private void prepare() throws Exception {
        for (CloudDisk disk : disks.values()) {
            disk.limit(0);
        }
        startAll(cluster);
        TestNode primary = cluster.primary();
        primary.rows("CHECKPOINT");
        primary.rows("SELECT pg_prewarm('pgbench_accounts'), pg_prewarm('pgbench_accounts_pkey')");
        cluster.awaitReplay();
        for (TestNode standby : cluster.standbys()) {
            standby.rows("CHECKPOINT");
            cluster.kill(standby);
            CloudDisk.evict(standby);
            startAll(cluster);
        }
        for (CloudDisk disk : disks.values()) {
            disk.attach();
            disk.limit(CloudDisk.BASIC_OPERATIONS);
        }
    }

    /** Starts the servers that were killed, and waits until they count for commits. */
    static void startAll(FailoverCluster cluster) throws InterruptedException {
        for (TestNode node : cluster.nodes()) {
            if (!node.hasProcesses()) {
                cluster.start(node);
            }
        }
        cluster.awaitStreaming();
    }
}
