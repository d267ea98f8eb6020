package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.tool.setup.UnloggedTables;

/** Settings for which pgraft uses another value than the operator has set. */
final class OverriddenSettingsTest extends ClusterTest {
    private static final Map<String, String> HIGH = Map.of(
            "max_connections",
            "100",
            "max_locks_per_transaction",
            "200",
            "max_prepared_transactions",
            "10",
            "max_wal_senders",
            "30",
            "max_worker_processes",
            "12");
    private static final Map<String, String> LOW = Map.of(
            "max_connections",
            "60",
            "max_locks_per_transaction",
            "70",
            "max_prepared_transactions",
            "0",
            "max_wal_senders",
            "22",
            "max_worker_processes",
            "0");

    /** The workers of pgraft always have room. */
    private static final String LOW_VALUES = "60 70 0 22 5";

    private FailoverCluster started(Map<String, String> settings) throws Exception {
        FailoverCluster cluster = FailoverCluster.started(settings);
        closeAfterTest(cluster.cluster());
        return cluster;
    }

    private static String limits(TestNode node) throws InterruptedException {
        return Await.value(
                node + " shows its limits",
                () -> node.text(
                        "SELECT string_agg(setting, ' ' ORDER BY name) FROM pg_settings WHERE name = ANY"
                                + " (string_to_array(?, ' '))",
                        String.join(" ", LOW.keySet())),
                found -> true);
    }

    private static void restart(FailoverCluster cluster, TestNode node) throws Exception {
        cluster.stop(node, "fast");
        cluster.start(node);
        cluster.awaitRecordedQuorum();
        cluster.awaitReplay();
    }

    private static void awaitMinimum(TestNode node, String line) throws InterruptedException {
        Await.value(
                node + " has the lower minimum",
                () -> node.host()
                        .run("env", "LC_ALL=C", node.host().binaries() + "/pg_controldata", node.data())
                        .text()
                        .replaceAll(" +", " "),
                found -> found.contains(line + "\n"));
    }

    /** The primary restarts first, so a server that still runs with the high values takes over. */
    @Test
    void when_all_files_have_lower_limits_then_rolling_restarts_apply_them() throws Exception {
        FailoverCluster cluster = started(HIGH);
        TestNode first = cluster.primary();
        List<TestNode> order =
                List.of(first, cluster.standbys().get(0), cluster.standbys().get(1));
        for (TestNode node : order) {
            LOW.forEach(node::set);
            node.reload();
        }
        awaitMinimum(first, "max_connections setting: 60");
        for (TestNode node : order) {
            restart(cluster, node);
        }
        for (TestNode node : order) {
            assertEquals(LOW_VALUES, limits(node), node.name());
        }

        cluster.primary().rows("CREATE SUBSCRIPTION orders CONNECTION '' PUBLICATION orders WITH (connect = off)");
        cluster.awaitReplay();
        TestNode mistaken = cluster.standbys().get(0);
        Map.of(
                        "max_connections",
                        "50",
                        "recovery_min_apply_delay",
                        "1h",
                        "synchronous_commit",
                        "off",
                        "hot_standby",
                        "true",
                        "full_page_writes",
                        "false",
                        "primary_conninfo",
                        "host=old password=secret",
                        "pgraft.heartbeat_interval",
                        "10s")
                .forEach(mistaken::set);
        restart(cluster, mistaken);
        String shown = Await.value(
                "the doctor shows overridden settings",
                () -> Tool.through(mistaken).run("doctor").text(),
                text -> text.contains(" instead of "));
        for (String line : List.of(
                mistaken.name() + ": max_connections is 60 instead of 50, because the primary allowed no less",
                mistaken.name()
                        + ": recovery_min_apply_delay is 0 instead of 1h, because this server can become the primary",
                "note: " + mistaken.name() + ": full_page_writes is on instead of false, because",
                "note: " + mistaken.name() + ": synchronous_commit is on instead of off, because",
                "synchronous_commit is on instead of off (of a subscription), because",
                "note: " + mistaken.name() + ": pgraft.heartbeat_interval is ",
                "note: " + mistaken.name() + ": primary_conninfo is ")) {
            assertTrue(
                    shown.lines()
                            .anyMatch(found ->
                                    found.startsWith(line) || found.startsWith("note: ") && found.contains(line)),
                    line + " in\n" + shown);
        }
        assertFalse(
                shown.contains("secret") || shown.contains("hot_standby") || shown.contains("wal_log_hints"), shown);
    }

    @Test
    void when_the_files_change_while_all_servers_are_stopped_then_the_second_start_applies_them() throws Exception {
        FailoverCluster cluster = started(HIGH);
        for (TestNode node : cluster.nodes()) {
            cluster.stop(node, "fast");
            LOW.forEach(node::set);
        }
        cluster.repair();
        cluster.awaitRecordedQuorum();
        for (TestNode node : cluster.nodes()) {
            awaitMinimum(node, "max_connections setting: 60");
        }
        for (TestNode node : cluster.nodes()) {
            cluster.stop(node, "fast");
        }
        cluster.repair();
        cluster.awaitRecordedQuorum();
        for (TestNode node : cluster.nodes()) {
            assertEquals(LOW_VALUES, limits(node), node.name());
        }
    }

    /** Until the primary restarts, it can use more than its files allow. */
    @Test
    void when_the_wal_needs_more_than_a_lowered_limit_then_the_standby_raises_it() throws Exception {
        FailoverCluster cluster = started(HIGH);
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        for (TestNode node : cluster.nodes()) {
            LOW.forEach(node::set);
            node.set("max_locks_per_transaction", "10");
            node.reload();
        }
        awaitMinimum(standby, "max_connections setting: 60");
        restart(cluster, standby);
        assertEquals("60 10 0 22 5", limits(standby));

        try (Session session = primary.connect()) {
            session.run("BEGIN; CREATE TABLE item AS SELECT 1 AS number; PREPARE TRANSACTION 'late'");
            session.run("COMMIT PREPARED 'late'");
            session.run("DO $$ BEGIN FOR i IN 1..4000 LOOP EXECUTE format('CREATE TABLE t%s ()', i); END LOOP; END $$");
        }
        cluster.awaitReplay();
        assertEquals(1, standby.number("SELECT count(*) FROM item"));
        assertEquals("max_locks_per_transaction max_prepared_transactions", standby.text("""
            SELECT string_agg(name, ' ' ORDER BY name) FROM pgraft_overridden_settings()
            WHERE reason = 'replay has failed with less'\
            """));
    }

    @Test
    void when_a_server_without_failover_has_unlogged_tables_then_init_names_them() throws Exception {
        TestNode node = cluster(1).node(1);
        node.rows("CREATE DATABASE \"host=a `b`\"");
        node.rows("CREATE UNLOGGED TABLE cache (key text PRIMARY KEY)");
        node.rows("CREATE TABLE item ()");
        node.host()
                .run(
                        node.host().binaries() + "/psql",
                        "-X",
                        "-h",
                        node.host().address(),
                        "-p",
                        Integer.toString(node.host().serverPort()),
                        "-U",
                        "postgres",
                        "-d",
                        "dbname='host=a `b`'",
                        "-c",
                        "CREATE UNLOGGED TABLE \"two\nlines\" ()")
                .orFail("psql");
        String shown = UnloggedTables.warning(node);
        assertEquals(
                List.of(
                        "  in the database host=a `b`: public.\"two lines\"",
                        "  in the database postgres: public.cache"),
                shown.lines().filter(line -> line.contains("in the database")).toList(),
                shown);
    }
}
