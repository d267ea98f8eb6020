package org.pgraft.chaos;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * Clocks run at different rates, within the documented limit, while the worker of the leader is frozen. The old lease
 * expires by the clock of the old leader, but the new leader waits by its own clock. In half of the rounds the old
 * leader has the slowest clock and the others the fastest.
 *
 * <p>Usually an election takes longer than a lease, which hides a wait that is too short. With a long lease, a new
 * leader that waits without the safety margin acquires its lease too early.
 *
 * @param longLease whether the leader always has the slowest clock and a 42 times longer election timeout, and
 *     therefore lease, than the others
 */
record ClockRate(String name, boolean longLease) implements Fault {
    private static final double SLOWEST = 0.92;
    private static final double FASTEST = 1.12;
    private static final double TOLERANCE = 0.04;
    private static final String LONG_TIMEOUT = "42s";

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.CLOCK);
    }

    /** Long enough for an election and the expiry of the old lease. */
    @Override
    public Duration duration(Random random) {
        return longLease
                ? Duration.ofMillis(random.nextInt(18_000, 19_000))
                : Duration.ofMillis(random.nextInt(4_000, 8_000));
    }

    /** Leadership transfers would end the fault. */
    @Override
    public Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.SNAPSHOT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode leader = longLease ? cluster.randomFollower(random) : cluster.leader();
        if (longLease) {
            LongLeaseLeader.makeLeader(cluster, leader, LONG_TIMEOUT);
        }
        boolean worst = longLease || random.nextBoolean();
        Map<TestNode, Double> rates = new LinkedHashMap<>();
        for (TestNode node : cluster.nodes()) {
            double rate = random.nextDouble(SLOWEST, FASTEST);
            rates.put(node, !worst ? rate : node == leader ? SLOWEST : FASTEST);
        }
        setRates(cluster, rates);
        long began = System.nanoTime();
        Map<TestNode, Double> before = ClockOffset.offsets(cluster);
        long worker = leader.worker();
        long term = cluster.term();
        leader.signal(worker, "STOP");
        return new Injection() {
            private final Map<TestNode, Double> measured = new LinkedHashMap<>();

            @Override
            public void heal() throws Exception {
                // the worker may have been restarted
                leader.host().run("kill", "-CONT", Long.toString(worker));
                Map<TestNode, Double> after = ClockOffset.offsets(cluster);
                double seconds = (System.nanoTime() - began) / 1e9;
                Map<TestNode, Double> normal = new LinkedHashMap<>();
                for (TestNode node : cluster.nodes()) {
                    measured.put(node, 1 + (after.get(node) - before.get(node)) / seconds);
                    normal.put(node, 1.0);
                }
                setRates(cluster, normal);
                if (longLease) {
                    LongLeaseLeader.resetTimeout(leader);
                }
            }

            @Override
            public String verify() throws Exception {
                for (TestNode node : cluster.nodes()) {
                    Injection.require(
                            Math.abs(measured.get(node) - rates.get(node)) < TOLERANCE,
                            "the clock of " + node + " ran at " + measured.get(node) + ", not at " + rates.get(node));
                }
                long now = cluster.term();
                Injection.require(now > term, "no election while the leader was frozen");
                return "rates "
                        + rates.entrySet().stream()
                                .map(entry -> String.format(Locale.ROOT, "%s %.2f", entry.getKey(), entry.getValue()))
                                .toList()
                        + ", the worker of " + leader + " frozen, terms " + term + " to " + now;
            }
        };
    }

    private static void setRates(ChaosCluster cluster, Map<TestNode, Double> rates) throws Exception {
        TestCluster.inParallel(cluster.nodes(), node -> {
            cluster.clock(node).setRate(rates.get(node));
            return null;
        });
    }
}
