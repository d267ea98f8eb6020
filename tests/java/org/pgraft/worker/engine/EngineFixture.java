package org.pgraft.worker.engine;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.node.runtime.EngineStatus.Phase;

/** Runs complete engines and stops them after the test. */
public abstract class EngineFixture {
    @TempDir
    public Path temp;

    /** The running engines, in start order unless a test changes it. */
    public final List<TestEngine> engines = new ArrayList<>();

    @AfterEach
    final void stopAll() {
        engines.forEach(TestEngine::stop);
    }

    /** Starts one node for each port, with ids from 1. They are not members of a cluster. */
    public final void startWithoutCluster(int[] ports) throws Exception {
        for (int node = 1; node <= ports.length; node++) {
            engines.add(new TestEngine(temp, node, "node_id=" + node, "port=" + ports[node - 1]).start());
        }
    }

    /** Starts a cluster of three, as {@link #startMembers}. */
    final int[] startThree(String... settings) throws Exception {
        return startMembers(3, settings);
    }

    /** Starts a cluster, waits until it has a leader and every member takes part, and returns the ports. */
    final int[] startMembers(int count, String... settings) throws Exception {
        final int[] ports = TestEngine.freePorts(count);
        final String members = IntStream.rangeClosed(1, count)
                .mapToObj(node -> "n" + node + "=127.0.0.1:" + ports[node - 1])
                .collect(Collectors.joining(","));
        for (int node = 1; node <= count; node++) {
            final List<String> all = new ArrayList<>(List.of(settings));
            all.add("name=n" + node);
            all.add("initial_cluster=" + members);
            engines.add(new TestEngine(temp, node, all.toArray(String[]::new)).start());
        }
        // A majority can elect a leader. But a member that has not joined yet needs all others.
        TestEngine.await(
                "all members",
                () -> engines.stream().allMatch(each -> each.engine().status().phase() == Phase.RUNNING));
        leader();
        return ports;
    }

    /** Waits until a node has the leader lease, and returns it. */
    final TestEngine leader() throws InterruptedException {
        return Await.value(
                "a leader",
                () -> engines.stream().filter(TestEngine::holdsLease).findAny().orElse(null),
                found -> true);
    }
}
