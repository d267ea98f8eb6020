package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.Session;
import org.pgraft.harness.SetUpBySettings;
import org.pgraft.harness.Standby;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * A primary and its standbys begin to use failover, and return to PostgreSQL's own replication. No server copies the
 * data again.
 */
@SetUpBySettings
final class AdoptionTest extends ClusterTest {
    private static void restart(FailoverCluster cluster, TestNode node) throws Exception {
        cluster.stop(node, "fast");
        cluster.start(node);
    }

    /** How often a server has copied the primary. */
    private static long copies(FailoverCluster cluster) {
        return cluster.nodes().stream()
                .mapToLong(node -> node.logged("this server is a new copy of the primary"))
                .sum();
    }

    @Test
    void when_a_primary_with_standbys_is_adopted_then_writes_stop_only_for_its_own_restart() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SEPARATE, Map.of());
        closeAfterTest(cluster.cluster());
        for (TestNode node : cluster.nodes()) {
            node.unset("shared_preload_libraries");
            node.startServer();
        }
        TestNode primary = cluster.nodes().get(0);
        List<TestNode> standbys = cluster.cluster().others(primary);
        for (TestNode standby : standbys) {
            Standby.follow(standby, primary);
            primary.text("SELECT pg_create_physical_replication_slot(?)", standby.name());
            standby.set("primary_slot_name", standby.name());
        }
        primary.set("synchronous_standby_names", "ANY 1 (*)");
        primary.reload();
        for (TestNode node : cluster.nodes()) {
            node.set("shared_preload_libraries", "pgraft");
        }

        TableLoad load = TableLoad.during(cluster, 4, running -> {
            for (TestNode standby : standbys) {
                running.slowDown();
                restart(cluster, standby);
                // it streams, and can be read
                Standby.awaitReplay(standby, primary);
                assertTrue(
                        primary.truth("SELECT active FROM pg_replication_slots WHERE slot_name = ?", standby.name()));
                running.awaitMore(100);
            }
            restart(cluster, primary);
            running.awaitMore(100);
        });

        assertEquals(primary, cluster.primary());
        load.assertKept();
        try (Session session = cluster.awaitSession()) {
            session.run("CREATE EXTENSION pgraft");
        }
        cluster.assertSameData();
        assertEquals(0, copies(cluster));
    }

    /** The steps of docs/how-to/without-the-tool.md. */
    @Test
    void when_failover_is_turned_off_then_the_servers_keep_their_roles_until_it_is_turned_on_again() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        List<TestNode> standbys = cluster.standbys();
        long before = copies(cluster);
        primary.rows("CREATE TABLE item AS SELECT 1 AS number");
        cluster.disableFailover();
        for (TestNode node : cluster.nodes()) {
            node.set("pgraft.failover", "off");
            node.set("max_wal_senders", "20");
            node.set("max_replication_slots", "20");
        }
        for (TestNode standby : standbys) {
            standby.set(
                    "primary_conninfo",
                    "host=" + primary.host().address() + " port="
                            + primary.host().serverPort() + " user=postgres");
            cluster.stop(standby, "fast");
        }
        restart(cluster, primary);
        for (TestNode standby : standbys) {
            cluster.start(standby);
        }
        primary.rows("INSERT INTO item VALUES (2)");
        for (TestNode standby : standbys) {
            Standby.awaitReplay(standby, primary);
            assertEquals(2, standby.number("SELECT count(*) FROM item"));
        }
        for (TestNode node : cluster.nodes()) {
            node.rows("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name LIKE"
                    + " 'pgraft\\_%'");
        }

        for (TestNode node : cluster.nodes()) {
            node.set("pgraft.failover", "on");
        }
        for (TestNode standby : standbys) {
            restart(cluster, standby);
        }
        restart(cluster, primary);
        assertEquals(primary, cluster.primary());
        assertTrue(primary.truth("SELECT pgraft_failover_resume()"));
        cluster.assertSameData();
        assertEquals(before, copies(cluster));

        cluster.kill(primary);
        Await.value("a standby takes over", cluster::primary, found -> !found.equals(primary));
    }
}
