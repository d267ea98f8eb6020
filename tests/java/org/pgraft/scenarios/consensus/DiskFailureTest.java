package org.pgraft.scenarios.consensus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Load;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * Full or failing disks: the node reports the problem and stops its engine. It recovers automatically and loses no
 * data.
 */
final class DiskFailureTest extends ClusterTest {
    private static final String FULL = "is full";
    private static final String FAILS = "fails";

    @Test
    void when_a_disk_is_full_under_load_then_the_node_recovers_once_there_is_space() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of("pgraft.snapshot_interval", "300")));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            for (boolean leads : new boolean[] {true, false}) {
                running.awaitMore(100);
                TestNode node = leads ? cluster.leader() : cluster.follower();
                disks.get(node).fill();
                awaitMessage(node, FULL);
                assertFalse(node.leads());
                running.awaitMore(50);
                assertTrue(disks.get(node).failedCalls() > 0);
                running.slowDown();
                disks.get(node).repair();
                node.awaitState("RUNNING");
            }
            running.awaitMore(50);
        });
        assertNothingLost(cluster, load);
    }

    @Test
    void when_the_disks_of_a_majority_are_full_then_no_write_is_acknowledged() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            running.awaitMore(100);
            List<TestNode> full = List.of(cluster.leader(), cluster.follower());
            full.forEach(node -> disks.get(node).fill());
            for (TestNode node : full) {
                awaitMessage(node, FULL);
            }
            int before = running.count();
            int errors = running.errors();
            Await.until("writes fail", () -> running.errors() > errors + 10);
            assertEquals(before, running.count());
            running.slowDown();
            full.forEach(node -> disks.get(node).repair());
            running.awaitMore(50);
        });
        assertNothingLost(cluster, load);
    }

    @Test
    void when_disk_writes_fail_under_load_then_the_node_recovers_once_they_succeed() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of("pgraft.snapshot_interval", "300")));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            // The log, the store, all files.
            for (String part : List.of("/log_", "/data.mdb", "/")) {
                running.awaitMore(50);
                TestNode node = cluster.leader();
                disks.get(node).fail("wtcr", part);
                awaitMessage(node, FAILS);
                running.awaitMore(20);
                running.slowDown();
                disks.get(node).repair();
                node.awaitState("RUNNING");
            }
        });
        assertNothingLost(cluster, load);
        for (TestNode node : cluster.nodes()) {
            assertEquals(0, node.logged("pgraft continues with the space that it has reserved"));
        }
    }

    @Test
    void when_a_term_cannot_be_written_then_the_node_reports_it_and_recovers() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 3, running -> {
            failNextTerm(cluster, disks, "wtcr", "/raft-meta", running);
            running.awaitMore(20);
        });
        assertNothingLost(cluster, load);
    }

    /** Ratis replaces its file even if writing failed, which leaves an empty file. */
    @Test
    void when_term_and_configuration_files_are_left_empty_then_the_node_recovers_them() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 3, running -> {
            // The first pattern matches both files.
            failNextTerm(cluster, disks, "w", "/raft-meta", running);
            failNextTerm(cluster, disks, "w", "/raft-meta.conf", running);
            running.awaitMore(20);
        });
        assertNothingLost(cluster, load);
        for (TestNode node : cluster.nodes()) {
            node.restart();
            node.awaitState("RUNNING");
        }
        cluster.assertSameStores();
    }

    @Test
    void when_a_snapshot_checksum_cannot_be_written_then_the_next_snapshot_succeeds() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        TestNode node = cluster.follower();
        node.put("key", "value");
        disks.get(node).fail("w", ".md5");
        try (Session session = node.connect()) {
            assertEquals("55000", session.failure("SELECT pgraft_snapshot()").getSQLState());
        }
        disks.get(node).repair();
        node.restart();
        node.awaitState("RUNNING");
        node.put("key", "newer");
        Await.until("a snapshot can be taken", () -> node.number("SELECT pgraft_snapshot()") > 0);
        node.restart();
        node.awaitState("RUNNING");
        assertEquals("newer", node.get("key"));
        cluster.assertSameStores();
    }

    @Test
    void when_log_fsyncs_failed_on_all_nodes_then_a_power_cut_loses_no_acknowledged_write() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of()));
        Map<TestNode, FaultyDisk> disks = start(cluster);
        Load load = Load.during(cluster.nodes(), 6, running -> {
            running.awaitMore(50);
            for (TestNode node : cluster.nodes()) {
                disks.get(node).fail("s", "/log_");
                awaitMessage(node, FAILS);
                running.slowDown();
                disks.get(node).repair();
                node.awaitState("RUNNING");
                running.awaitMore(20);
            }
            running.awaitMore(50);
            TestCluster.inParallel(List.copyOf(disks.values()), disk -> {
                disk.cutPower();
                return null;
            });
            running.slowDown();
            cluster.startAll();
            running.awaitMore(50);
        });
        assertNothingLost(cluster, load);
    }

    @Test
    void when_the_file_system_is_full_then_sessions_can_read_and_the_node_recovers() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of("pgraft.snapshot_interval", "200")));
        TestNode node = cluster.node(3);
        String mounted = node.host().directory() + "/memory";
        node.host().run("mkdir", mounted).orFail("mkdir");
        Output mount = node.host().mountMemory(mounted, 24);
        Assumptions.assumeTrue(mount.status() == 0, "cannot mount a file system: " + mount.text());
        node.set("pgraft.data_dir", mounted + "/engine");
        cluster.startAll();
        cluster.leader();
        node.awaitState("RUNNING");
        node.put("key", "value");
        String started = node.text("SELECT pg_postmaster_start_time()");

        fill(node, mounted + "/filler");
        List<Session> sessions = new ArrayList<>();
        for (int i = 0; i < 64; i++) {
            Session session = node.connect();
            session.run("SET pgraft.read_consistency = local");
            assertEquals("value", session.text("SELECT pgraft_kv_get('key')"));
            sessions.add(session);
        }
        Load load = Load.during(cluster.others(node), 4, running -> {
            awaitMessage(node, FULL);
            running.awaitMore(100);
            node.host().run("rm", mounted + "/filler").orFail("rm");
            node.awaitState("RUNNING");
            running.awaitMore(50);
        });
        for (Session session : sessions) {
            Await.until("the session can read", () -> "value".equals(session.text("SELECT pgraft_kv_get('key')")));
            session.close();
        }
        assertEquals(started, node.text("SELECT pg_postmaster_start_time()"));
        assertNothingLost(cluster, load);

        // Simulates a crash while a snapshot filled the disk.
        node.stop("fast");
        fill(node, mounted + "/engine/snapshot/data.mdb");
        node.start();
        node.awaitState("RUNNING");
        assertEquals("value", node.get("key"));
    }

    private static void fill(TestNode node, String file) {
        node.host()
                .run("sh", "-c", "dd if=/dev/zero of=\"$1\" bs=4096 2>/dev/null || true", "sh", file)
                .orFail("dd");
    }

    private static Map<TestNode, FaultyDisk> start(TestCluster cluster) throws Exception {
        Map<TestNode, FaultyDisk> disks = new LinkedHashMap<>();
        for (TestNode node : cluster.nodes()) {
            disks.put(node, FaultyDisk.install(node));
        }
        cluster.bootstrap();
        return disks;
    }

    /** Fails file calls of a follower during an election until the follower reports it. */
    private static void failNextTerm(
            TestCluster cluster, Map<TestNode, FaultyDisk> disks, String calls, String part, Load running)
            throws Exception {
        running.awaitMore(20);
        TestNode leader = cluster.leader();
        TestNode node = cluster.others(leader).get(0);
        TestNode next = cluster.others(leader, node).get(0);
        disks.get(node).fail(calls, part);
        leader.rows("SELECT pgraft_transfer_leadership(?)", next.number());
        awaitUnwritten(node);
        running.awaitMore(20);
        disks.get(node).repair();
        node.awaitState("RUNNING");
    }

    /** Waits until a node reports that it could not write its term or configuration, whichever comes first. */
    private static void awaitUnwritten(TestNode node) throws InterruptedException {
        Await.value(
                node + " reports the failed write",
                () -> node.text("SELECT message FROM pgraft_node_status()"),
                message -> message.contains("could not write") || message.contains(FAILS));
    }

    /** Waits until a node reports the disk problem. */
    private static void awaitMessage(TestNode node, String what) throws InterruptedException {
        Await.value(
                node + " reports that its disk " + what,
                () -> node.text("SELECT concat_ws(': ', worker_state, message) FROM pgraft_node_status()"),
                message -> message.startsWith("ERROR")
                        && message.contains(what)
                        && message.contains("restarts automatically"));
    }

    private static void assertNothingLost(TestCluster cluster, Load load) throws Exception {
        for (TestNode node : cluster.nodes()) {
            node.awaitState("RUNNING");
        }
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }
}
