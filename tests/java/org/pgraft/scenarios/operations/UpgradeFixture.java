package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.scenarios.Step.inBackground;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.Standby;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Upgrades;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Step;

/** What the tests of major upgrades have in common. */
abstract class UpgradeFixture extends ClusterTest {
    /** pg_upgrade keeps the machine busy, so the transactions of poolers can take long. */
    private static final Map<String, String> PATIENT =
            Map.of("pgraft.pooler_timeout", "30s", "pgraft.log_level", "info");

    FailoverCluster cluster;
    Upgrades upgrades;

    /** Creates the servers without starting them. */
    final void create(int size, Map<String, String> settings) throws Exception {
        Map<String, String> all = new HashMap<>(PATIENT);
        all.putAll(settings);
        cluster = FailoverCluster.prepared(size, FailoverCluster.Data.SAME, all, Build.plain());
        upgrades = new Upgrades(cluster);
        closeAfterTest(cluster.cluster());
    }

    /** Starts the servers, creates the table {@code item}, and waits until so many standbys count for commits. */
    final void start(int standbys) throws Exception {
        cluster.startAll();
        cluster.primary().rows("""
                CREATE EXTENSION pgraft;
                CREATE EXTENSION amcheck;
                CREATE TABLE item (number serial PRIMARY KEY, name text) WITH (autovacuum_enabled = off);
                INSERT INTO item (name) SELECT md5(n::text) FROM generate_series(1, 1000) n;
                GRANT SELECT ON item TO PUBLIC;
                ANALYZE item
                """);
        awaitCounted(standbys);
    }

    final void awaitCounted(int standbys) throws InterruptedException {
        Await.value(
                standbys + " standbys count for commits",
                () -> cluster.primary().number("SELECT count(*) FROM pgraft.failover_status WHERE synchronous"),
                count -> count == standbys);
    }

    /** Clients write before, during and after a story, and no commit is lost. */
    final void underLoad(TableLoad.Scenario story) throws Exception {
        TableLoad.during(cluster, 2, 100, load -> {
                    load.awaitMore(5);
                    story.run(load);
                    load.awaitMore(5);
                })
                .assertKept();
    }

    /** The inodes of the table {@code item}. They change if a server copies the primary. */
    final List<String> inodes(List<TestNode> servers) throws Exception {
        TestNode primary = cluster.primary();
        String file = primary.text("SELECT pg_relation_filepath('item')");
        awaitReplay(servers);
        return servers.stream()
                .map(node -> node.host()
                        .run("stat", "-c", "%i %w", node.data() + "/" + file)
                        .orFail("stat")
                        .text())
                .toList();
    }

    private void awaitReplay(List<TestNode> servers) throws Exception {
        TestNode primary = cluster.primary();
        for (TestNode node : servers) {
            if (node != primary) {
                Standby.awaitReplay(node, primary);
            }
        }
    }

    /** Checks that the servers have the data of the primary, and that pg_amcheck finds nothing. */
    final void assertIntact(List<TestNode> servers) throws Exception {
        String content = "SELECT concat_ws(' ', (pg_control_system()).system_identifier, count(*),"
                + " sum(hashtext(name))) FROM item";
        awaitReplay(servers);
        for (TestNode node : servers) {
            NodeHost host = node.host();
            assertEquals(cluster.primary().text(content), node.text(content), node.name());
            host.run(
                            host.binaries() + "/pg_amcheck",
                            "--heapallindexed",
                            "--host=" + host.address(),
                            "--port=" + host.serverPort(),
                            "--username=postgres",
                            "postgres")
                    .orFail("pg_amcheck on " + node);
        }
    }

    /** Waits until no member has folders of an upgrade, or processes in them. */
    final void awaitCleaned() throws InterruptedException {
        String find = """
                find "$1/" "$1/pg_wal/" -name 'cutover-*' -prune
                find /proc/[0-9]*/cwd -lname "$1/*/cutover-*" -o -lname '/dev/shm/pgraft* (deleted)' 2>/dev/null
                """;
        for (TestNode node : cluster.nodes()) {
            Await.value(
                    node + " has cleaned up",
                    () -> node.host().run("sh", "-c", find, "sh", node.data()).text(),
                    String::isBlank);
        }
    }

    final void failOver() throws InterruptedException {
        TestNode primary = cluster.primary();
        cluster.kill(primary);
        cluster.successorOf(primary);
    }

    /** Repeats statements in a session while the steps run. None of them may fail. */
    static void repeatDuring(Session session, List<String> statements, Step steps) throws Exception {
        AtomicBoolean stopped = new AtomicBoolean();
        Future<?> client = inBackground(() -> {
            try (session) {
                for (int i = 0; !stopped.get(); i++) {
                    session.run(statements.get(i % statements.size()));
                    Thread.sleep(50);
                }
            }
        });
        try {
            steps.run();
        } finally {
            stopped.set(true);
        }
        client.get();
    }
}
