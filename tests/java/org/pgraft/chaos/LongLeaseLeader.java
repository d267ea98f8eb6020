package org.pgraft.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Isolates a leader whose election timeout, and therefore its lease, is longer than that of the others. This can happen
 * while the setting is changed node by node. The others elect a new leader long before the old lease expires. The
 * clients of the old leader only read meanwhile.
 */
record LongLeaseLeader(String name) implements Fault {
    static final String TIMEOUT = "pgraft.election_timeout";
    static final String LONG_TIMEOUT = "10s";

    /** Long enough that the lease was renewed many times since the last election. */
    private static final long QUIET_MILLIS = 2_000;

    @Override
    public Optional<String> obstacle(TestCluster cluster) {
        return cluster.isolationObstacle();
    }

    @Override
    public Duration duration(Random random) {
        return Duration.ofMillis(random.nextInt(7_000, 8_000));
    }

    /** Leadership transfers would end the fault. */
    @Override
    public Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.SNAPSHOT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode leader = cluster.randomFollower(random);
        makeLeader(cluster, leader, LONG_TIMEOUT);
        cluster.workload().readOnly(cluster.nodes());
        Thread.sleep(QUIET_MILLIS);
        long term = cluster.term();
        cluster.testCluster().isolate(leader);
        cluster.workload().readOnly(List.of(leader));
        return new Injection() {
            private long elected;

            @Override
            public void heal() throws Exception {
                elected = cluster.term();
                cluster.workload().readOnly(List.of());
                cluster.testCluster().heal();
                resetTimeout(leader);
            }

            @Override
            public String verify() throws NoEffect {
                Injection.require(elected > term, "no election while " + leader + " was isolated");
                return leader + " with " + TIMEOUT + " = " + LONG_TIMEOUT + " isolated, terms " + term + " to "
                        + elected;
            }
        };
    }

    /** Restarts a node with another election timeout, and waits until it is the leader. */
    static void makeLeader(ChaosCluster cluster, TestNode node, String timeout) throws Exception {
        node.set(TIMEOUT, timeout);
        node.restart();
        Await.until(node + " leads", () -> {
            TestNode leader = cluster.leader();
            return leader == node
                    || leader.truth("SELECT pgraft_transfer_leadership(?)", node.number()) && cluster.leader() == node;
        });
    }

    /** Restarts a node with the default election timeout. */
    static void resetTimeout(TestNode node) throws Exception {
        node.unset(TIMEOUT);
        node.restart();
    }
}
