package org.pgraft.scenarios.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Processes close a replaced store. Otherwise its deleted files would still use disk space. */
final class ReplacedStoreTest extends ClusterTest {
    @Test
    void when_the_store_is_replaced_then_idle_sessions_close_the_old_one() throws Exception {
        TestNode node = cluster(1).node(1);
        node.put("key", "value");
        try (Session idle = node.connect()) {
            idle.run("SET pgraft.read_consistency = local");
            assertEquals("value", idle.text("SELECT pgraft_kv_get('key')"));
            long session = idle.number("SELECT pg_backend_pid()");
            assertFalse(openStores(node, session).isEmpty(), "a session that has read keeps the store open");

            long replaced = node.number("SELECT store_generation FROM pgraft_node_status()");
            node.signal(node.worker(), "SEGV");
            Await.value(
                    "the store is rebuilt",
                    () -> node.number("SELECT coalesce(store_generation, 0) FROM pgraft_node_status()"),
                    generation -> generation > replaced);

            awaitNoDeletedStore(node, session);
            assertEquals("value", idle.text("SELECT pgraft_kv_get('key')"), "the session reads the new store");
            assertEquals(session, idle.number("SELECT pg_backend_pid()"));
        }
    }

    @Test
    void when_a_member_installs_a_snapshot_then_sessions_and_worker_close_the_old_store() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.snapshot_interval", "100", "pgraft.max_log_entries", "0"));
        TestNode leader = cluster.leader();
        TestNode follower = cluster.others(leader).get(0);
        leader.put("key", "value");
        TestCluster.awaitLocal(follower, "key", "value");
        try (Session idle = follower.connect()) {
            idle.run("SET pgraft.read_consistency = local");
            assertEquals("value", idle.text("SELECT pgraft_kv_get('key')"));
            long session = idle.number("SELECT pg_backend_pid()");
            long replaced = idle.number("SELECT store_generation FROM pgraft_node_status()");
            long last = idle.number("SELECT last_log_index FROM pgraft_node_status()");

            long worker = follower.worker();
            follower.signal(worker, "STOP");
            try (Session writing = leader.connect()) {
                Await.until("the leader has purged the next entry of the follower", () -> {
                    // The log is purged by whole segments of 1 MB.
                    for (int i = 0; i < 5; i++) {
                        writing.run("SELECT pgraft_kv_put('large', repeat('v', 1000000))");
                    }
                    writing.run("SELECT pgraft_snapshot()");
                    return writing.number("SELECT first_log_index FROM pgraft_node_status()") > last + 1;
                });
            } finally {
                follower.signal(worker, "CONT");
            }
            Await.value(
                    "the follower has the leader's snapshot",
                    () -> follower.number("SELECT coalesce(store_generation, 0) FROM pgraft_node_status()"),
                    generation -> generation > replaced);
            awaitNoDeletedStore(follower, session);
            awaitNoDeletedStore(follower, follower.worker());
        }
    }

    private static void awaitNoDeletedStore(TestNode node, long pid) throws InterruptedException {
        Await.value(
                "process " + pid + " has no deleted store open",
                () -> openStores(node, pid),
                open -> open.stream().noneMatch(file -> file.endsWith("(deleted)")));
    }

    /** Store files that a process has open or mapped. */
    private static List<String> openStores(TestNode node, long pid) {
        return node.host()
                .run(
                        "sh",
                        "-c",
                        "ls -l /proc/$1/fd | sed -n 's/.* -> //p'; sed -n 's/^[^/]*//p' /proc/$1/maps",
                        "sh",
                        Long.toString(pid))
                .orFail("looking for open files")
                .text()
                .lines()
                .filter(file -> file.startsWith(node.engineData() + "/store/"))
                .distinct()
                .toList();
    }
}
