package org.pgraft.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Isolates or freezes the leader while nothing is written and all its responses are confirmed. Its clients only read,
 * so that they do not wait for writes. In this situation an old leader that relies on outdated state returns stale
 * reads.
 */
record IdleLeader(String name, boolean frozen) implements Fault {
    private static final long QUIET_MILLIS = 500;

    @Override
    public Optional<String> obstacle(TestCluster cluster) {
        return frozen ? Optional.empty() : cluster.isolationObstacle();
    }

    @Override
    public Duration duration(Random random) {
        return Duration.ofMillis(random.nextInt(4_000, 6_000));
    }

    /** Leadership transfers would end the fault. */
    @Override
    public Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.SNAPSHOT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        cluster.workload().readOnly(cluster.nodes());
        Thread.sleep(QUIET_MILLIS);
        TestNode leader = cluster.leader();
        long term = cluster.term();
        long worker = leader.worker();
        if (frozen) {
            leader.signal(worker, "STOP");
        } else {
            cluster.testCluster().isolate(leader);
        }
        cluster.workload().readOnly(List.of(leader));
        return new Injection() {
            @Override
            public void heal() {
                cluster.workload().readOnly(List.of());
                if (frozen) {
                    leader.signal(worker, "CONT");
                } else {
                    cluster.testCluster().heal();
                }
            }

            @Override
            public String verify() throws Exception {
                long now = cluster.term();
                Injection.require(
                        now > term, "no election while " + leader + " was " + (frozen ? "frozen" : "isolated"));
                return leader + (frozen ? " frozen" : " isolated") + " while its clients only read, terms " + term
                        + " to " + now;
            }
        };
    }
}
