package org.pgraft.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.faults.JvmAgent;
import org.pgraft.harness.Await;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Replaces a leader that does not step down, because the thread for that hangs. After the election, the old leader can
 * send log messages again, but does not receive those of the new leader. It receives the responses to its own messages:
 * first those from before the election, which were lost and are sent again by TCP, and then those of the new term. None
 * of them may extend its lease beyond the start of the next one.
 *
 * <p>The old leader has a longer lease than the others, so that the new leader has to wait. The clients of the old
 * leader only read meanwhile.
 */
record HangingStepDown(String name) implements Fault {
    /** The thread of Ratis that makes a leader step down. */
    private static final String THREAD = "-LeaderStateImpl";

    /** Longer than the time between two heartbeats. */
    private static final long HEARTBEAT_MILLIS = 500;

    @Override
    public Optional<String> obstacle(TestCluster cluster) {
        return cluster.isolationObstacle();
    }

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.JVM_AGENT);
    }

    /** Long enough for the retransmission by TCP, which waits up to 3.2 seconds, and for the wait of the new leader. */
    @Override
    public Duration duration(Random random) {
        return Duration.ofMillis(random.nextInt(8_000, 9_000));
    }

    /** Leadership transfers would end the fault. */
    @Override
    public Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.SNAPSHOT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode leader = cluster.randomFollower(random);
        LongLeaseLeader.makeLeader(cluster, leader, LongLeaseLeader.LONG_TIMEOUT);
        String thread = awaitOnlyThread(cluster.agent(leader));
        cluster.workload().readOnly(cluster.nodes());
        Thread.sleep(HEARTBEAT_MILLIS);
        long term = cluster.term();
        long worker = leader.worker();
        if (!cluster.agent(leader).suspend(thread)) {
            throw new AssertionError("cannot suspend " + thread);
        }
        List<NodeHost> others =
                cluster.others(leader).stream().map(TestNode::host).toList();
        leader.host().dropFrom(others);
        // the others still respond to heartbeats
        Thread.sleep(HEARTBEAT_MILLIS);
        leader.host().dropTo(others);
        cluster.workload().readOnly(List.of(leader));
        Await.until("the others elect a leader", () -> cluster.term() > term);
        acceptResponses(leader.host(), others);
        return new Injection() {
            private boolean restarted;
            private long lastTerm;

            @Override
            public void heal() throws Exception {
                restarted = leader.worker() != worker;
                lastTerm = leader.number("SELECT coalesce(pgraft_get_term(), 0)");
                cluster.workload().readOnly(List.of());
                cluster.testCluster().heal();
                leader.unset(LongLeaseLeader.TIMEOUT);
                // does not wait for the suspended thread
                leader.stop("immediate");
                leader.start();
            }

            @Override
            public String verify() throws Exception {
                Injection.require(!restarted, "the worker of " + leader + " has restarted");
                Injection.require(lastTerm == term, leader + " has left term " + term + " for " + lastTerm);
                return leader + " did not step down after term " + term + " and received only responses, now term "
                        + cluster.term();
            }
        };
    }

    /** The thread of an earlier term has the same name, and ends only after an election timeout. */
    private static String awaitOnlyThread(JvmAgent agent) throws InterruptedException {
        return Await.value(
                        "exactly one thread has a name that ends with " + THREAD,
                        () -> agent.threads().stream()
                                .filter(name -> name.endsWith(THREAD))
                                .toList(),
                        names -> names.size() == 1)
                .get(0);
    }

    /** Lets packets pass on the connections that the host has opened to the peer ports of the others. */
    private static void acceptResponses(NodeHost host, List<NodeHost> others) {
        for (NodeHost other : others) {
            String port = Integer.toString(other.raftPort());
            host.firewall("-I", "INPUT", "-p", "tcp", "-s", other.address(), "--sport", port, "-j", "ACCEPT")
                    .orFail("iptables");
            host.firewall("-I", "OUTPUT", "-p", "tcp", "-d", other.address(), "--dport", port, "-j", "ACCEPT")
                    .orFail("iptables");
        }
    }
}
