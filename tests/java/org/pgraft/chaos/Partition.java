package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Drops packets between nodes. Clients can still connect to every node. */
record Partition(String name, Shape shape) implements Fault {
    /** Which connections are affected. */
    enum Shape {
        /** The leader is isolated, so another one must be elected. */
        LEADER,
        FOLLOWER,
        /** A random minority is isolated from the majority. */
        HALVES,
        /** A node cannot send to the others, or cannot receive from them. */
        ONE_WAY,
        /** Two halves are isolated from each other, but one node reaches both. */
        BRIDGE,
        /** A part of the packets between all nodes is lost. */
        LOSS
    }

    @Override
    public Optional<String> obstacle(TestCluster cluster) {
        return shape == Shape.LOSS ? cluster.packetLossObstacle() : cluster.isolationObstacle();
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode leader = cluster.leader();
        long term = cluster.term();
        String what = inject(cluster, leader, random);
        return new Injection() {
            private long dropped;

            @Override
            public void heal() {
                dropped = cluster.nodes().stream()
                        .mapToLong(node -> node.host().dropped())
                        .sum();
                cluster.testCluster().heal();
            }

            @Override
            public String verify() throws Exception {
                Injection.require(dropped > 0, "no packet was dropped: " + what);
                long now = cluster.term();
                Injection.require(shape != Shape.LEADER || now > term, "no election while the leader was isolated");
                return what + "; " + dropped + " packets dropped, terms " + term + " to " + now;
            }
        };
    }

    private String inject(ChaosCluster cluster, TestNode leader, Random random) throws InterruptedException {
        List<TestNode> shuffled = new ArrayList<>(cluster.nodes());
        Collections.shuffle(shuffled, random);
        int half = (shuffled.size() - 1) / 2;
        if (shape == Shape.BRIDGE) {
            // if the leader reached both halves, there would be no election
            Collections.swap(shuffled, half, shuffled.indexOf(cluster.randomFollower(random)));
        }
        return switch (shape) {
            case LEADER -> split(List.of(leader), cluster.testCluster().others(leader));
            case FOLLOWER -> {
                TestNode follower = cluster.randomFollower(random);
                yield split(List.of(follower), cluster.testCluster().others(follower));
            }
            case HALVES -> split(shuffled.subList(0, half), shuffled.subList(half, shuffled.size()));
            case BRIDGE ->
                split(shuffled.subList(0, half), shuffled.subList(half + 1, shuffled.size())) + ", "
                        + shuffled.get(half) + " reaches both";
            case ONE_WAY -> oneWay(random.nextBoolean() ? leader : shuffled.get(0), cluster, random.nextBoolean());
            case LOSS -> lossy(cluster, random.nextInt(5, 30));
        };
    }

    private static String split(List<TestNode> one, List<TestNode> other) {
        one.forEach(node -> node.host().isolateFrom(hosts(other)));
        return one + " isolated from " + other;
    }

    private static String oneWay(TestNode node, ChaosCluster cluster, boolean inbound) {
        List<NodeHost> others = hosts(cluster.testCluster().others(node));
        if (inbound) {
            node.host().dropFrom(others);
        } else {
            node.host().dropTo(others);
        }
        return node + (inbound ? " cannot receive" : " cannot send");
    }

    private static String lossy(ChaosCluster cluster, int percent) {
        cluster.testCluster().losePackets(percent / 100.0);
        return percent + " % packet loss";
    }

    private static List<NodeHost> hosts(List<TestNode> nodes) {
        return nodes.stream().map(TestNode::host).toList();
    }
}
