package org.pgraft.chaos;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Clocks that differ by hours, and jumps of the wall clock on every node. */
record ClockOffset(String name) implements Fault {
    private static final int JUMP_SECONDS_MAX = 4 * 3600;
    private static final double TOLERANCE_SECONDS = 30;

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.CLOCK);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        Map<TestNode, Double> before = offsets(cluster);
        Map<TestNode, Long> jumps = new LinkedHashMap<>();
        for (TestNode node : cluster.nodes()) {
            long seconds = random.nextInt(60, JUMP_SECONDS_MAX);
            jumps.put(node, random.nextBoolean() ? seconds : -seconds);
        }
        TestCluster.inParallel(cluster.nodes(), node -> {
            cluster.clock(node).setWallClock(jumps.get(node));
            return null;
        });
        return new Injection() {
            private Map<TestNode, Double> during;

            @Override
            public void heal() throws Exception {
                during = offsets(cluster);
                TestCluster.inParallel(cluster.nodes(), node -> {
                    cluster.clock(node).setWallClock(0);
                    return null;
                });
            }

            @Override
            public String verify() throws NoEffect {
                for (TestNode node : cluster.nodes()) {
                    double jumped = during.get(node) - before.get(node);
                    Injection.require(
                            Math.abs(jumped - jumps.get(node)) < TOLERANCE_SECONDS,
                            "the wall clock of " + node + " jumped by " + jumped + " s, not by " + jumps.get(node)
                                    + " s");
                }
                return "wall clocks jumped forth and back, in seconds: " + jumps;
            }
        };
    }

    /** Difference between the wall clock of each node and that of the test, in seconds. */
    static Map<TestNode, Double> offsets(ChaosCluster cluster) throws Exception {
        Map<TestNode, Double> offsets = new LinkedHashMap<>();
        for (TestNode node : cluster.nodes()) {
            offsets.put(node, cluster.clock(node).wallClockOffset());
        }
        return offsets;
    }
}
