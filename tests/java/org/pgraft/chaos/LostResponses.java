package org.pgraft.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Drops responses of the leader to the other nodes several times, and then resets the connections. The other nodes
 * cannot know whether their requests were executed. Connections that the leader opened, for example for replication,
 * are not affected. The fault ends before {@link #inject} returns.
 */
record LostResponses(String name) implements Fault {
    private static final int REPETITIONS = 5;
    private static final long LOST_MILLIS = 300;
    /** Longer than the retransmission timeout of TCP. The reset answers the retransmission. */
    private static final long RESET_MILLIS = 500;

    private static final long RECOVERY_MILLIS = 1_500;

    @Override
    public Optional<String> obstacle(TestCluster cluster) {
        Optional<String> why = cluster.isolationObstacle();
        if (why.isEmpty()) {
            NodeHost host = cluster.node(1).host();
            if (host.firewall(reset("192.0.2.1", host.raftPort())).status() != 0) {
                return Optional.of("iptables does not support the target REJECT");
            }
            host.heal();
        }
        return why;
    }

    @Override
    public Duration duration(Random random) {
        return Duration.ZERO;
    }

    /** Leadership transfers would end the fault. */
    @Override
    public Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.SNAPSHOT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        long dropped = 0;
        for (int i = 0; i < REPETITIONS; i++) {
            TestNode leader = cluster.leader();
            List<NodeHost> others = cluster.testCluster().others(leader).stream()
                    .map(TestNode::host)
                    .toList();
            dropped += dropResponses(leader.host(), others);
            Thread.sleep(RECOVERY_MILLIS);
        }
        long lost = dropped;
        return new Injection() {
            @Override
            public void heal() {
                // the connections were already restored
            }

            @Override
            public String verify() throws NoEffect {
                Injection.require(lost > 0, "no response was dropped");
                return lost + " packets with responses of the leader dropped before the connections were reset";
            }
        };
    }

    /** Drops the responses of a host, then resets the connections. Returns the number of dropped packets. */
    private static long dropResponses(NodeHost host, List<NodeHost> others) throws InterruptedException {
        try {
            for (NodeHost other : others) {
                host.firewall(
                                "-A",
                                "OUTPUT",
                                "-p",
                                "tcp",
                                "-d",
                                other.address(),
                                "--sport",
                                Integer.toString(host.raftPort()),
                                "--tcp-flags",
                                "RST",
                                "NONE",
                                "-j",
                                "DROP")
                        .orFail("iptables");
            }
            Thread.sleep(LOST_MILLIS);
            for (NodeHost other : others) {
                host.firewall(reset(other.address(), host.raftPort())).orFail("iptables");
            }
            Thread.sleep(RESET_MILLIS);
            return host.dropped();
        } finally {
            host.heal();
        }
    }

    private static String[] reset(String from, int port) {
        return new String[] {
            "-A",
            "INPUT",
            "-p",
            "tcp",
            "-s",
            from,
            "--dport",
            Integer.toString(port),
            "-j",
            "REJECT",
            "--reject-with",
            "tcp-reset"
        };
    }
}
