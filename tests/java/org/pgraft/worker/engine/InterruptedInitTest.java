package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.EngineStatus.Phase;
import org.pgraft.shared.os.DirectorySync;

/**
 * An interrupted cluster init or membership change is completed or undone at the next start. Each test interrupts it at
 * the first durable step, then in new directories at the second, and so on, until the operation completes before that
 * step.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("slow")
final class InterruptedInitTest extends EngineFixture {
    private static final int BACKUP = 52;
    private static final int RESTORE = 54;
    private static final int LOCAL = 1;
    // The tests wait for hundreds of elections.
    private static final String SHORT_ELECTION = "election_timeout=200";

    /** A call that a failing disk may interrupt. */
    @FunctionalInterface
    private interface Call {
        void run() throws PgraftException;
    }

    private Path directory(String name) throws IOException {
        return Files.createDirectory(temp.resolve(name));
    }

    private static TestEngine withoutCluster(Path root, int node, int port, String... settings) throws IOException {
        final List<String> all = new ArrayList<>(List.of(settings));
        all.add("node_id=" + node);
        all.add("port=" + port);
        return new TestEngine(root, node, all.toArray(String[]::new));
    }

    private void start(TestEngine engine) throws Exception {
        engine.on(DirectorySync.FSYNC).start();
        engines.add(engine);
    }

    /** Restarts a node with its existing files. */
    private void restart(TestEngine engine) throws Exception {
        engine.copyFiles();
        start(engine);
    }

    /** Starts a node on a disk that may fail at once. Returns whether the node runs. */
    private boolean startOn(FailingDisk disk, TestEngine engine) throws Exception {
        try {
            engine.on(disk).start();
            engines.add(engine);
            return true;
        } catch (EngineException e) {
            assertTrue(disk.hasFailed(), e::toString);
            return false;
        }
    }

    private void stop(List<TestEngine> stopped) {
        stopped.stream().filter(engines::remove).forEach(TestEngine::stop);
    }

    /** Makes a call until it returns or the disk fails. Returns whether it succeeded. */
    private static boolean succeeds(FailingDisk disk, Call call) throws InterruptedException {
        final CompletableFuture<Void> outcome = new CompletableFuture<>();
        new Thread(() -> {
                    try {
                        call.run();
                        outcome.complete(null);
                    } catch (PgraftException e) {
                        outcome.completeExceptionally(e);
                    }
                })
                .start();
        TestEngine.await("a response or a failed disk", () -> outcome.isDone() || disk.hasFailed());
        assertTrue(disk.hasFailed() || !outcome.isCompletedExceptionally(), outcome::toString);
        return outcome.isDone() && !outcome.isCompletedExceptionally();
    }

    /** Repeats a call until it succeeds. With such a short election timeout, the leader may change during a call. */
    private static void repeat(Call call) throws InterruptedException {
        TestEngine.await("a successful call", () -> {
            try {
                call.run();
                return true;
            } catch (PgraftException e) {
                return false;
            }
        });
    }

    private static void assertWorks(List<TestEngine> cluster) throws Exception {
        TestEngine.await("a leader", () -> cluster.stream().anyMatch(TestEngine::holdsLease));
        repeat(() -> cluster.get(0).put("key", "value"));
        for (TestEngine engine : cluster) {
            repeat(() -> assertEquals("value", engine.get("key")));
            TestEngine.await(
                    "every member", () -> engine.engine().status().members().size() == cluster.size());
        }
    }

    @Test
    void when_every_initial_member_stops_after_any_durable_step_then_they_form_the_cluster_at_the_next_start()
            throws Exception {
        for (int steps = 0; isInterrupted(steps, 3); steps++) {}
    }

    @Test
    void when_one_initial_member_stops_after_any_durable_step_then_it_joins_the_others_at_the_next_start()
            throws Exception {
        for (int steps = 0; isInterrupted(steps, 1); steps++) {}
    }

    /**
     * Starts three nodes that form a cluster. Some of them stop after a number of durable steps and are restarted.
     *
     * @return whether the disk failed before the cluster had a leader
     */
    private boolean isInterrupted(int steps, int stopping) throws Exception {
        final Path root = directory("members" + steps);
        final int[] ports = TestEngine.freePorts(3);
        final String members = "n1=127.0.0.1:" + ports[0] + ",n2=127.0.0.1:" + ports[1] + ",n3=127.0.0.1:" + ports[2];
        final List<TestEngine> cluster = new ArrayList<>();
        final List<FailingDisk> disks = new ArrayList<>();
        for (int node = 1; node <= 3; node++) {
            final FailingDisk disk = new FailingDisk(node <= stopping ? steps : Integer.MAX_VALUE);
            cluster.add(new TestEngine(root, node, "name=n" + node, "initial_cluster=" + members, SHORT_ELECTION));
            disks.add(disk);
            startOn(disk, cluster.get(node - 1));
        }
        TestEngine.await(
                "a leader or a failed disk",
                () -> cluster.stream().anyMatch(TestEngine::holdsLease)
                        || disks.stream().anyMatch(FailingDisk::hasFailed));
        final boolean interrupted = disks.stream().anyMatch(FailingDisk::hasFailed);
        final List<TestEngine> stopped = cluster.subList(0, stopping);
        stop(stopped);
        for (TestEngine engine : stopped) {
            restart(engine);
        }
        assertWorks(cluster);
        stop(cluster);
        return interrupted;
    }

    @Test
    void when_a_node_stops_after_any_durable_step_of_an_init_then_it_leads_at_the_next_start_or_can_be_initialized()
            throws Exception {
        boolean interrupted = true;
        for (int steps = 0; interrupted; steps++) {
            final TestEngine node =
                    withoutCluster(directory("init" + steps), 1, TestEngine.freePorts(1)[0], SHORT_ELECTION);
            final FailingDisk disk = new FailingDisk(steps);
            final boolean acknowledged = startOn(disk, node) && succeeds(disk, node::init);
            interrupted = disk.hasFailed();
            stop(List.of(node));
            restart(node);
            if (!acknowledged) {
                node.init();
            }
            assertWorks(List.of(node));
            stop(List.of(node));
        }
    }

    @Test
    void when_a_node_stops_after_any_durable_step_of_a_restore_then_it_starts_with_the_backup_or_can_be_restored()
            throws Exception {
        final Path backup = temp.resolve("backup");
        final TestEngine source = withoutCluster(directory("source"), 1, TestEngine.freePorts(1)[0], SHORT_ELECTION);
        start(source);
        source.init();
        source.put("kept", "in the backup");
        source.call(TestEngine.request(BACKUP).u8(LOCAL).text(backup.toString()));
        stop(List.of(source));
        boolean interrupted = true;
        for (int steps = 0; interrupted; steps++) {
            final TestEngine node = withoutCluster(
                    directory("restore" + steps), 1, TestEngine.freePorts(1)[0], "cluster_id=new", SHORT_ELECTION);
            final FailingDisk disk = new FailingDisk(steps);
            final Call restore = () -> node.call(TestEngine.request(RESTORE).text(backup.toString()));
            final boolean acknowledged = startOn(disk, node) && succeeds(disk, restore);
            interrupted = disk.hasFailed();
            stop(List.of(node));
            restart(node);
            if (node.engine().status().phase() == Phase.WAITING) {
                assertTrue(!acknowledged, "an acknowledged restore was lost");
                restore.run();
            }
            assertWorks(List.of(node));
            assertEquals("in the backup", node.get("kept"));
            stop(List.of(node));
        }
    }

    @Test
    void when_a_new_node_stops_after_any_durable_step_of_its_addition_then_the_same_call_adds_it_after_the_next_start()
            throws Exception {
        boolean interrupted = true;
        for (int steps = 0; interrupted; steps++) {
            final int[] ports = TestEngine.freePorts(2);
            final Path root = directory("join" + steps);
            final TestEngine first = withoutCluster(root, 1, ports[0], SHORT_ELECTION);
            final TestEngine added = withoutCluster(root, 2, ports[1], SHORT_ELECTION);
            start(first);
            first.init();
            interrupted = interrupted(steps, added, () -> first.addNode(2, ports[1]));
            repeat(() -> first.addNode(2, ports[1]));
            assertWorks(List.of(first, added));
            stop(List.of(added, first));
        }
    }

    /**
     * A new node also receives the configurations from before its addition, and may stop before it receives the next
     * one.
     */
    @Test
    void when_a_members_stored_configuration_does_not_contain_it_then_it_starts_and_takes_part() throws Exception {
        final int[] ports = TestEngine.freePorts(2);
        final Path root = directory("old");
        final TestEngine first = withoutCluster(root, 1, ports[0], SHORT_ELECTION);
        final TestEngine added = withoutCluster(root, 2, ports[1], SHORT_ELECTION);
        start(first);
        start(added);
        first.init();
        final byte[] old = Files.readAllBytes(configuration(root.resolve("pgdata1.pgraft")));
        repeat(() -> first.addNode(2, ports[1]));
        assertWorks(List.of(first, added));
        stop(List.of(added));

        Files.write(configuration(root.resolve("pgdata2.pgraft")), old);
        start(added);

        assertWorks(List.of(first, added));
    }

    private static Path configuration(Path files) throws IOException {
        try (Stream<Path> found = Files.find(files, 5, (path, attributes) -> path.endsWith("raft-meta.conf"))) {
            return found.findFirst().orElseThrow();
        }
    }

    @Test
    void when_a_member_stops_after_any_durable_step_of_an_addition_then_the_same_call_completes_it_after_a_restart()
            throws Exception {
        boolean interrupted = true;
        for (int steps = 0; interrupted; steps++) {
            final int[] ports = TestEngine.freePorts(2);
            final Path root = directory("add" + steps);
            final TestEngine first = withoutCluster(root, 1, ports[0], SHORT_ELECTION);
            final TestEngine added = withoutCluster(root, 2, ports[1], SHORT_ELECTION);
            start(first);
            first.init();
            stop(List.of(first));
            start(added);
            interrupted = interrupted(steps, first, () -> first.addNode(2, ports[1]));
            repeat(() -> first.addNode(2, ports[1]));
            assertWorks(List.of(first, added));
            stop(List.of(added, first));
        }
    }

    @Test
    void when_a_member_stops_after_any_durable_step_of_a_removal_then_the_same_call_completes_it_after_the_next_start()
            throws Exception {
        boolean interrupted = true;
        for (int steps = 0; interrupted; steps++) {
            final int[] ports = TestEngine.freePorts(2);
            final Path root = directory("remove" + steps);
            final TestEngine first = withoutCluster(root, 1, ports[0], SHORT_ELECTION);
            final TestEngine removed = withoutCluster(root, 2, ports[1], SHORT_ELECTION);
            start(first);
            start(removed);
            first.init();
            repeat(() -> first.addNode(2, ports[1]));
            stop(List.of(first));
            interrupted = interrupted(steps, first, () -> first.removeNode(2));
            repeat(() -> first.removeNode(2));
            assertWorks(List.of(first));
            stop(List.of(first, removed));
        }
    }

    @Test
    void when_the_last_member_stops_before_it_records_a_removal_then_the_removed_one_confirms_its_next_start()
            throws Exception {
        final int[] ports = TestEngine.freePorts(2);
        final Path root = directory("unrecorded");
        final TestEngine first = withoutCluster(root, 1, ports[0], SHORT_ELECTION);
        final TestEngine removed = withoutCluster(root, 2, ports[1], SHORT_ELECTION);
        start(first);
        start(removed);
        first.init();
        repeat(() -> first.addNode(2, ports[1]));
        assertWorks(List.of(first, removed));
        final Path identity = root.resolve("pgdata1.pgraft/identity");
        final byte[] withBoth = Files.readAllBytes(identity);
        repeat(() -> first.removeNode(2));
        TestEngine.await(
                "a closed log", () -> removed.engine().status().members().isEmpty());
        stop(List.of(first));

        Files.write(identity, withBoth);
        restart(first);

        assertWorks(List.of(first));
    }

    /**
     * Starts a node for a call, lets it crash after some steps, and restarts it. Meanwhile a leader that needed this
     * node has lost its leadership.
     *
     * @return whether the disk failed
     */
    private boolean interrupted(int steps, TestEngine node, Call call) throws Exception {
        final FailingDisk disk = new FailingDisk(steps);
        if (startOn(disk, node)) {
            succeeds(disk, call);
        }
        final boolean interrupted = disk.hasFailed();
        stop(List.of(node));
        Thread.sleep(1000);
        restart(node);
        return interrupted;
    }
}
