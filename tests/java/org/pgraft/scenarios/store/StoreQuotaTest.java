package org.pgraft.scenarios.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Ports;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.worker.MetricsTest;

/** A full store rejects writes. Views, metrics and the doctor report it, and locks and elections still work. */
final class StoreQuotaTest extends ClusterTest {
    @Test
    void when_the_store_reaches_its_quota_then_it_is_reported_as_full_until_keys_are_deleted() throws Exception {
        int port = Ports.take();
        TestCluster cluster = closeAfterTest(TestCluster.prepared(
                1,
                Map.of(
                        "pgraft.max_store_size",
                        "16MB",
                        "pgraft.metrics_enabled",
                        "on",
                        "pgraft.metrics_port",
                        Integer.toString(port))));
        TestNode node = cluster.node(1);
        node.set("pgraft.metrics_address", node.host().address());
        cluster.startAll();
        cluster.leader();
        // The setting of the leader is the quota of all members.
        Await.until(
                "the quota is in force", () -> node.number("SELECT store_quota FROM pgraft_node_status()") == 16 << 20);
        Tool tool = Tool.through(node);
        assertEquals(List.of(), alarms(node));
        assertEquals("[]", tool.json(".findings", "doctor"));

        fill(node);
        Await.until("the alarm is raised", () -> alarms(node).equals(List.of(List.of("NOSPACE", "1"))));
        assertEquals("FULL", node.text("SELECT status FROM pgraft_kv_status"));
        assertTrue(
                tool.run("doctor").text().contains("the store is full"),
                () -> tool.run("doctor").text());
        Await.until("the metrics show a full store", () -> usedShare(node, port) > 0.99);

        String lease = node.text("SELECT lease FROM pgraft_lock('job', '1 minute', '0', session_bound => false)");
        assertTrue(node.truth("SELECT pgraft_unlock(?::bigint)", lease));
        assertEquals(
                1,
                node.rows("SELECT FROM pgraft_campaign('office', 'a', '1 minute', '0', false)")
                        .size());
        assertEquals("a", node.text("SELECT candidate FROM pgraft_elected('office')"));
        String presence = node.text("SELECT pgraft_lease_grant('1 minute')");
        assertTrue(node.truth("SELECT pgraft_kv_put('service/a', 'here', ?::bigint)", presence));

        node.rows("SELECT pgraft_kv_delete_prefix('key')");
        Await.until("the alarm is cleared", () -> alarms(node).isEmpty());
        assertFalse(node.text("SELECT status FROM pgraft_kv_status").equals("FULL"));
        assertEquals("[]", tool.json(".findings", "doctor"));
        Await.until("the metrics show an empty store", () -> usedShare(node, port) < 0.01);
    }

    /** Adds keys of 8 bytes until a single further key is rejected. */
    private static void fill(TestNode node) throws SQLException {
        try (Session session = node.connect()) {
            int next = 0;
            for (int portion = 10_000; portion > 0; ) {
                try {
                    session.run(
                            "SELECT pgraft_kv_put_many(array_agg('key' || lpad(to_hex(n), 5, '0')),"
                                    + " array_agg('12345678'::text)) FROM generate_series(?, ?) n",
                            next,
                            next + portion - 1);
                    next += portion;
                } catch (SQLException e) {
                    assertEquals("53100", e.getSQLState(), e::getMessage);
                    portion /= 10;
                }
            }
        }
    }

    private static List<List<String>> alarms(TestNode node) throws SQLException {
        return node.rows("SELECT alarm, memberid FROM pgraft.alarm_list");
    }

    /** Value of the alert rule PgraftStoreNearlyFull. */
    private static double usedShare(TestNode node, int port) throws Exception {
        Map<String, Double> page = MetricsTest.read("http://" + node.host().address() + ":" + port + "/metrics");
        return page.get("pgraft_store_used_bytes") / page.get("pgraft_store_quota_bytes");
    }
}
