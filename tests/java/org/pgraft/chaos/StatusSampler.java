package org.pgraft.chaos;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.pgraft.faults.NodeClock;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/** Reads the status and the leader leases of all nodes repeatedly until it is closed. */
final class StatusSampler implements AutoCloseable {
    private static final long PAUSE_MILLIS = 250;
    private static final int CONNECT_SECONDS = 2;
    private static final int RESPONSE_SECONDS = 5;

    private final Queue<StatusSample> samples = new ConcurrentLinkedQueue<>();
    private final ChaosCluster cluster;
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stopped;

    StatusSampler(ChaosCluster cluster) {
        this.cluster = cluster;
        cluster.nodes().forEach(this::include);
    }

    /** Adds a node. Must be called from the thread that created the sampler. */
    void include(TestNode node) {
        Thread thread = new Thread(() -> run(node), "status of " + node);
        threads.add(thread);
        thread.start();
    }

    List<StatusSample> samples() {
        return List.copyOf(samples);
    }

    @Override
    public void close() {
        stopped = true;
        try {
            for (Thread thread : threads) {
                thread.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void run(TestNode node) {
        while (!stopped) {
            try (Session session = node.connect("postgres", CONNECT_SECONDS, RESPONSE_SECONDS)) {
                while (!stopped) {
                    read(node, session);
                    pause();
                }
            } catch (SQLException e) {
                // a fault affects the node
                pause();
            }
        }
    }

    private void read(TestNode node, Session session) throws SQLException {
        long readAt = NodeClock.trueNanos();
        for (List<String> row :
                session.rows("SELECT node_id, term, from_ns, until_ns, ended FROM pgraft_leader_lease_history()")) {
            LeaseInterval lease = new LeaseInterval(
                    Integer.parseInt(row.get(0)),
                    Long.parseLong(row.get(1)),
                    cluster.toMachineTime(node, Long.parseLong(row.get(2))),
                    cluster.toMachineTime(node, Long.parseLong(row.get(3))));
            cluster.leases().add(lease, "running".equals(row.get(4)), readAt);
        }
        List<String> status = session.rows("SELECT pg_postmaster_start_time(), worker_pid, current_term, revision"
                        + " FROM pgraft_node_status()")
                .get(0);
        // values are null while a worker starts or hangs
        if (!status.contains(null)) {
            samples.add(new StatusSample(
                    node.number(),
                    status.get(0) + " " + status.get(1),
                    System.nanoTime(),
                    Long.parseLong(status.get(2)),
                    Long.parseLong(status.get(3))));
        }
    }

    private static void pause() {
        try {
            Thread.sleep(PAUSE_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
