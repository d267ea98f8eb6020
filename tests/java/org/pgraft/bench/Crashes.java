package org.pgraft.bench;

import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** The steps of the causes after which the same server can remain the primary. */
final class Crashes {
    private Crashes() {}

    /**
     * Kills the process of the oldest session, which belongs to a client that writes. PostgreSQL then restarts all
     * processes of the server.
     */
    static void killBackend(FailoverCluster cluster, TestNode primary) throws Exception {
        long worker = primary.worker();
        // pg_rewind of a former primary can have an older one
        long backend = primary.number("""
            SELECT pid FROM pg_stat_activity WHERE application_name = 'PostgreSQL JDBC Driver'
            ORDER BY backend_start LIMIT 1\
            """);
        primary.signal(backend, "KILL");
        awaitRestart(primary, worker);
    }

    static void crashEngine(FailoverCluster cluster, TestNode primary) throws Exception {
        long worker = primary.worker();
        primary.signal(worker, "SEGV");
        awaitRestart(primary, worker);
    }

    /** Commits can continue for a moment after the signal. They must not be taken for the end of the outage. */
    private static void awaitRestart(TestNode node, long worker) throws InterruptedException {
        Await.until("the worker has restarted on " + node, () -> node.worker() != worker);
        node.awaitState("RUNNING");
    }

    /**
     * Restarts the server, because its worker delays the start after several crashes. A replaced primary has already
     * restarted.
     */
    static void forgetEngineCrash(FailoverCluster cluster, TestNode old) throws Exception {
        cluster.awaitStreaming();
        if (cluster.primary().equals(old)) {
            cluster.switchOver(old);
        }
    }

    static void killStandbys(FailoverCluster cluster, TestNode primary) throws Exception {
        TestCluster.inParallel(cluster.cluster().others(primary), standby -> {
            cluster.kill(standby);
            return null;
        });
    }

    static void startStandbys(FailoverCluster cluster, TestNode primary) throws Exception {
        TestCluster.inParallel(cluster.cluster().others(primary), standby -> {
            cluster.start(standby);
            return null;
        });
    }
}
