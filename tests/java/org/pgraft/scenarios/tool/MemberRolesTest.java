package org.pgraft.scenarios.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/** Members that never become the primary. */
final class MemberRolesTest extends ClusterTest {
    /** Starts three servers. The last one has another setting, and does not count for commits. */
    private FailoverCluster started(String setting, String value) throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        last(cluster).set(setting, value);
        cluster.startAll();
        cluster.primary().rows("CREATE EXTENSION pgraft");
        awaitCounted(cluster.primary(), other(cluster).name());
        return cluster;
    }

    private static TestNode last(FailoverCluster cluster) {
        return cluster.nodes().get(2);
    }

    /** The only standby that can take over. */
    private static TestNode other(FailoverCluster cluster) throws InterruptedException {
        return cluster.cluster().others(cluster.primary(), last(cluster)).get(0);
    }

    private static void awaitCounted(TestNode primary, String names) throws InterruptedException {
        Await.value(
                "commits wait for " + names,
                () -> primary.text(
                        "SELECT string_agg(name, ',' ORDER BY name) FROM pgraft.failover_status WHERE synchronous"),
                names::equals);
    }

    /** The primary is killed, and the other standby takes over. */
    private static void failOver(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        TestNode successor = other(cluster);
        TableLoad load = TableLoad.during(cluster, 4, running -> {
            running.awaitMore(100);
            cluster.kill(primary);
            running.awaitMore(100);
        });
        assertEquals(successor, cluster.primary());
        load.assertKept();
        successor.rows("DROP TABLE load");
    }

    @Test
    void when_a_server_has_priority_0_then_it_follows_but_never_takes_over() throws Exception {
        FailoverCluster cluster = started("pgraft.failover_priority", "0");
        TestNode excluded = last(cluster);
        try (Session session = cluster.awaitSession()) {
            String refused = session.failure("SELECT pgraft_switchover(?)", excluded.name())
                    .getMessage();
            assertTrue(refused.contains("has pgraft.failover_priority 0"), refused);
        }

        failOver(cluster);

        Await.until(
                "the excluded server follows the new primary",
                () -> excluded.truth(
                        "SELECT state = 'streaming' FROM pgraft.failover_status WHERE name = ?", excluded.name()));
    }

    @Test
    @Tag("ci")
    void when_there_are_two_servers_and_a_witness_then_any_of_them_can_be_lost() throws Exception {
        FailoverCluster cluster = started("pgraft.witness", "on");
        TestNode witness = last(cluster);
        TestNode first = cluster.primary();
        Await.value(
                "the witness votes",
                () -> first.text(
                        "SELECT max(concat_ws(' ', role, state)) FROM pgraft.failover_status WHERE name = ?",
                        witness.name()),
                "witness voting"::equals);
        Await.until(
                "no slot keeps WAL for the witness",
                () -> first.truth("SELECT count(*) = 1 FROM pg_replication_slots WHERE slot_name LIKE 'pgraft\\_%'"));
        try (Session session = witness.connect()) {
            String refused = session.failure("SELECT count(*) FROM pg_class").getMessage();
            assertTrue(refused.contains("this server is fenced"), refused);
        }
        Await.value(
                "the doctor finds and checks the other members",
                () -> Tool.through(first).run("doctor").text(),
                text -> text.startsWith("no problems found on n1 n2 n3"));

        failOver(cluster);

        TestNode second = cluster.primary();
        cluster.start(first);
        awaitCounted(second, first.name());
        TableLoad load = TableLoad.during(cluster, 4, running -> {
            running.awaitMore(100);
            cluster.kill(witness);
            running.awaitMore(100);
            running.slowDown();
            cluster.start(witness);
            running.awaitMore(10);
            cluster.kill(first);
            running.awaitMore(100);
        });
        assertEquals(second, cluster.primary());
        load.assertKept();
    }
}
