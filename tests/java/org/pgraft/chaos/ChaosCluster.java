package org.pgraft.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.faults.JvmAgent;
import org.pgraft.faults.NodeClock;
import org.pgraft.faults.SlowLink;
import org.pgraft.harness.Build;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** The cluster on which rounds run, and the state that is kept from one round to the next. */
public final class ChaosCluster implements AutoCloseable {
    private final TestCluster cluster;
    private final Set<Injector> injectors;
    private final Map<TestNode, FaultyDisk> disks = new HashMap<>();
    private final Map<TestNode, JvmAgent> agents = new HashMap<>();
    private final Map<TestNode, NodeClock> clocks = new HashMap<>();
    private final Map<TestNode, SlowLink> links = new HashMap<>();
    private final LeaseHistory leases = new LeaseHistory();
    private final Map<TestNode, Integer> checkedLength = new HashMap<>();
    private volatile List<TestNode> members;
    private Workload workload;

    private ChaosCluster(TestCluster cluster, Set<Injector> injectors) {
        this.cluster = cluster;
        this.members = cluster.nodes();
        this.injectors = injectors;
    }

    /**
     * Starts a cluster and waits for a leader.
     *
     * @param shortLog whether nodes keep so little of the log that a node needs a snapshot after an outage
     * @param injectors fault injectors to install in each node; only those that the faults need, because they change
     *     the behavior of a node
     */
    static ChaosCluster open(int nodes, boolean shortLog, Set<Injector> injectors) throws Exception {
        return open(nodes, shortLog, injectors, Build.plain());
    }

    /** As above, with the binaries of another build. */
    public static ChaosCluster open(int nodes, boolean shortLog, Set<Injector> injectors, Build build)
            throws Exception {
        TestCluster cluster = TestCluster.prepared(
                nodes,
                shortLog ? Map.of("pgraft.snapshot_interval", "100", "pgraft.max_log_entries", "100") : Map.of(),
                build);
        try {
            ChaosCluster chaos = new ChaosCluster(cluster, injectors);
            if (!injectors.contains(Injector.OPEN_PORT)) {
                cluster.secure();
            }
            for (TestNode node : cluster.nodes()) {
                chaos.install(node, build);
            }
            cluster.bootstrap();
            return chaos;
        } catch (Exception | Error e) {
            cluster.close();
            throw e;
        }
    }

    private void install(TestNode node, Build build) throws Exception {
        for (Injector each : injectors) {
            switch (each) {
                case FAULTY_DISK -> disks.put(node, FaultyDisk.install(node, build));
                case JVM_AGENT -> {
                    // shortens the round; still much longer than threads wait on a busy machine
                    node.set("pgraft.hang_timeout", "5s");
                    agents.put(node, JvmAgent.install(node));
                }
                case CLOCK -> clocks.put(node, NodeClock.install(node));
                case SLOW_LINK -> {
                    if (SlowLink.obstacle(node.host()).isEmpty()) {
                        links.put(node, SlowLink.install(node));
                    }
                }
                case OPEN_PORT -> node.set("pgraft.allow_insecure", "on");
                default -> throw new IllegalStateException("unknown injector: " + each);
            }
        }
    }

    public TestCluster testCluster() {
        return cluster;
    }

    /** The current members. */
    List<TestNode> nodes() {
        return members;
    }

    /** All members except one. */
    List<TestNode> others(TestNode without) {
        return members.stream().filter(node -> !node.equals(without)).toList();
    }

    /** Records that a member was replaced. */
    void replaceMember(TestNode old, TestNode added) {
        List<TestNode> now = new ArrayList<>(others(old));
        now.add(added);
        members = List.copyOf(now);
    }

    LeaseHistory leases() {
        return leases;
    }

    public Set<Injector> injectors() {
        return injectors;
    }

    FaultyDisk disk(TestNode node) {
        return disks.get(node);
    }

    /** The clients of the current round. */
    Workload workload() {
        return workload;
    }

    void setWorkload(Workload clients) {
        workload = clients;
    }

    JvmAgent agent(TestNode node) {
        return agents.get(node);
    }

    NodeClock clock(TestNode node) {
        return clocks.get(node);
    }

    /** Converts a time of a node's boot clock to the clock of the machine, in nanoseconds. */
    long toMachineTime(TestNode node, long shown) {
        NodeClock clock = clocks.get(node);
        return clock == null ? shown : clock.trueAt(shown);
    }

    SlowLink link(TestNode node) {
        return links.get(node);
    }

    TestNode leader() throws InterruptedException {
        return cluster.leader();
    }

    TestNode randomFollower(Random random) throws InterruptedException {
        return pick(others(leader()), random);
    }

    /** A random node; the leader with a probability of at least one half. */
    TestNode randomNode(Random random) throws InterruptedException {
        return random.nextBoolean() ? leader() : pick(nodes(), random);
    }

    private static TestNode pick(List<TestNode> nodes, Random random) {
        return nodes.get(random.nextInt(nodes.size()));
    }

    /** The highest term that a node reports. */
    long term() throws SQLException {
        long highest = 0;
        for (TestNode node : nodes()) {
            highest = Math.max(highest, node.number("SELECT coalesce(pgraft_get_term(), 0)"));
        }
        return highest;
    }

    /** Checks the part of the server logs that was not checked before. */
    List<Violation> checkLogs(boolean crashes) {
        List<Violation> violations = new ArrayList<>();
        for (TestNode node : nodes()) {
            String log = node.log();
            violations.addAll(
                    LogChecker.check(node.name(), log.substring(checkedLength.getOrDefault(node, 0)), crashes));
            checkedLength.put(node, log.length());
        }
        return violations;
    }

    /** Saves the server logs and the current status of the nodes in a directory. */
    void save(Path directory) throws IOException {
        LogsOnFailure.save(cluster, directory);
        StringBuilder status = new StringBuilder();
        for (TestNode node : nodes()) {
            status.append(node).append(": ").append(describe(node)).append('\n');
        }
        Files.writeString(directory.resolve("status.txt"), status);
    }

    private static String describe(TestNode node) {
        try {
            return node.text("SELECT to_jsonb(status) FROM pgraft_node_status() status");
        } catch (SQLException e) {
            return e.toString();
        }
    }

    @Override
    public void close() {
        cluster.close();
    }
}
