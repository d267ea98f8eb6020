package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Settings that take effect without a restart. */
class ReloadTest extends ClusterTest {
    @Test
    void when_the_snapshot_interval_is_reloaded_then_it_takes_effect() throws Exception {
        TestNode node = cluster(1).node(1);
        putSome(node, 150);
        assertNull(
                node.text("SELECT snapshot_index FROM pgraft_node_status()"), "the default interval is 10000 entries");
        String worker = node.text("SELECT worker_pid FROM pgraft_node_status()");

        node.set("pgraft.snapshot_interval", "100");
        node.reload();
        Await.until("the setting is reloaded", () -> "100".equals(node.text("SHOW pgraft.snapshot_interval")));
        Await.until("a snapshot is taken", () -> {
            putSome(node, 10);
            return node.text("SELECT snapshot_index FROM pgraft_node_status()") != null;
        });
        assertEquals(worker, node.text("SELECT worker_pid FROM pgraft_node_status()"), "the worker did not restart");
    }

    private static void putSome(TestNode node, int count) throws Exception {
        try (Session session = node.connect()) {
            for (int i = 0; i < count; i++) {
                session.run("SELECT pgraft_kv_put('key', ?)", Integer.toString(i));
            }
        }
    }
}
