package org.pgraft.chaos;

import java.sql.SQLException;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Checks the result of a fault inside the JVM of a node. Either the worker exits with status 1 and PostgreSQL restarts
 * only the worker, or the node still works as a member. Sessions must survive in both cases.
 */
final class WorkerCheck {
    private final ChaosCluster cluster;
    private final TestNode node;
    private final long worker;
    private final Session session;
    private final String backend;

    private WorkerCheck(ChaosCluster cluster, TestNode node, long worker, Session session) throws SQLException {
        this.cluster = cluster;
        this.node = node;
        this.worker = worker;
        this.session = session;
        this.backend = session.text("SELECT pg_backend_pid()");
    }

    /** Opens a session. Must be called before the fault is injected. */
    static WorkerCheck start(ChaosCluster cluster, TestNode node) throws SQLException, InterruptedException {
        return new WorkerCheck(cluster, node, node.worker(), node.connect());
    }

    /** Whether the worker has restarted. */
    boolean workerRestarted() throws SQLException {
        long now = node.number("SELECT coalesce(worker_pid, 0) FROM pgraft_node_status()");
        return now > 0 && now != worker;
    }

    /** Waits until the worker has restarted. */
    void awaitWorkerRestart() throws InterruptedException {
        Await.until("the worker of " + node + " has restarted", this::workerRestarted);
    }

    /** Checks and describes the result, after the cluster has recovered. */
    String verify() throws Exception {
        try (session) {
            if (!backend.equals(session.text("SELECT pg_backend_pid()"))) {
                throw new AssertionError("a session of " + node + " was replaced");
            }
            if (!workerRestarted()) {
                useNode();
            }
            // the watchdog may also end the worker while the node is being tested
            if (workerRestarted()) {
                String exit = "(PID " + worker + ") exited with exit code 1";
                Await.until(
                        "the log of " + node + " shows exit status 1",
                        () -> node.log().contains(exit));
                return "the worker exited with status 1 and restarted";
            }
            return "the worker kept running";
        }
    }

    /** Tests leadership, requests from all nodes, new connections, snapshots and leadership transfer. */
    private void useNode() throws Exception {
        TestCluster nodes = cluster.testCluster();
        Await.until(node + " is the leader", () -> {
            TestNode leader = nodes.leader();
            return leader == node
                    || leader.truth("SELECT pgraft_transfer_leadership(?)", node.number()) && node.leads();
        });
        writeOnEachNode();
        // a restarted worker of another node opens a new connection to this node
        TestNode other = nodes.others(node).get(0);
        long before = other.worker();
        other.signal(before, "TERM");
        Await.until("the worker of " + other + " has restarted", () -> other.worker() != before);
        writeOnEachNode();
        Await.until(node + " takes a snapshot", () -> node.number("SELECT pgraft_snapshot()") > 0);
        Await.until(
                node + " transfers leadership",
                () -> nodes.leader() != node || node.truth("SELECT pgraft_transfer_leadership()"));
        writeOnEachNode();
    }

    private void writeOnEachNode() throws InterruptedException {
        for (TestNode each : cluster.nodes()) {
            Await.until("a write succeeds on " + each, () -> {
                each.put("worker-check", each.name());
                return true;
            });
            Await.until("a read succeeds on " + node, () -> each.name().equals(node.get("worker-check")));
        }
    }
}
