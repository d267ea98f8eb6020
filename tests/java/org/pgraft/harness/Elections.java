package org.pgraft.harness;

import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Fails a scenario whose primary was replaced without a cause. Either the machine was too busy, or pgraft has raised a
 * false alarm. Without this check, a test would fail later for an obscure reason, or pass without testing its story.
 *
 * <p>The harness notes each signal, stop and change of the network. A test that harms a server in another way calls
 * {@link TestNode#expectFailure}. The elections come from the server logs, which are also there if all servers are
 * down. Thread-safe.
 */
final class Elections {
    /** Switchovers and restarts have other messages. */
    private static final Pattern UNPLANNED = Pattern.compile("(?m)^(\\S+) (\\S+) (?:UTC|GMT) .* primary (\\S+)"
            + " (does not respond|cannot be used by clients), electing a primary$");

    /** The first fault of each host in this test. */
    private static final Map<NodeHost, Instant> FAULTS = new ConcurrentHashMap<>();

    private static volatile Instant begin = Instant.MIN;
    private static volatile Instant networkFault = Instant.MAX;

    private static volatile boolean followsFault;

    /** The cluster has given up a primary. */
    record Election(Instant time, String primary, String finding) {}

    private Elections() {}

    static void beginTest() {
        followsFault = !FAULTS.isEmpty() || !networkFault.equals(Instant.MAX);
        FAULTS.clear();
        networkFault = Instant.MAX;
        begin = Instant.now();
    }

    /** A fault of the previous test can cause an election while the setup of this one waits for their cluster. */
    static void endSetup() {
        if (followsFault) {
            begin = Instant.now();
        }
    }

    static void noteFault(NodeHost host) {
        FAULTS.putIfAbsent(host, Instant.now());
    }

    static synchronized void noteNetworkFault() {
        if (networkFault.equals(Instant.MAX)) {
            networkFault = Instant.now();
        }
    }

    /** Checks the clusters that the test has not closed. */
    static void assertAllCaused(ExtensionContext context) throws IOException {
        for (TestCluster cluster : OpenClusters.inUse()) {
            List<Election> uncaused = uncaused(cluster);
            if (!uncaused.isEmpty()) {
                LogsOnFailure.save(context);
                throw new AssertionError(report(uncaused.get(0), cluster));
            }
        }
    }

    /** The elections of this test that no fault explains, the first one first. */
    static List<Election> uncaused(TestCluster cluster) {
        return cluster.nodes().stream()
                .flatMap(node -> UNPLANNED.matcher(node.log()).results())
                .map(line -> new Election(
                        Instant.parse(line.group(1) + "T" + line.group(2) + "Z"), line.group(3), line.group(4)))
                .filter(election -> election.time().isAfter(begin) && !isCaused(election, cluster.nodes()))
                .sorted(Comparator.comparing(Election::time))
                .toList();
    }

    /** A primary also loses its role if two other members fail, or the only other one. */
    private static boolean isCaused(Election election, List<TestNode> nodes) {
        List<String> harmed = nodes.stream()
                .filter(node -> FAULTS.getOrDefault(node.host(), Instant.MAX).isBefore(election.time()))
                .map(TestNode::name)
                .toList();
        return networkFault.isBefore(election.time())
                || harmed.contains(election.primary())
                || harmed.size() >= Math.max(1, Math.min(2, nodes.size() - 1));
    }

    static String report(Election election, TestCluster cluster) {
        return "no fault has caused this election: at %s, the primary %s %s. The longest pause of each worker:%n%s"
                .formatted(
                        election.time(),
                        election.primary(),
                        election.finding(),
                        cluster.nodes().stream()
                                .map(node -> "  " + node + ": " + WorkerPauses.longest(node))
                                .collect(Collectors.joining("\n")));
    }
}
