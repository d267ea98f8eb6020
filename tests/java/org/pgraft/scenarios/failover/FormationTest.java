package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.FailoverCluster.Data;
import org.pgraft.harness.HostileRole;
import org.pgraft.harness.Session;
import org.pgraft.harness.SetUpBySettings;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.UnusualDefaults;
import org.pgraft.node.runtime.Errors;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Folders;
import org.pgraft.tool.setup.UnloggedTables;

/** Servers that were created separately become one cluster, and no data of users is lost. */
@SetUpBySettings
final class FormationTest extends ClusterTest {
    private FailoverCluster separateServers() throws Exception {
        return separateServers(UnusualDefaults.with(Map.of()));
    }

    private FailoverCluster separateServers(Map<String, String> settings) throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(Data.SEPARATE, settings);
        closeAfterTest(cluster.cluster());
        return cluster;
    }

    /** Runs statements before the server is part of a cluster. */
    private static void runBefore(TestNode node, String... statements) throws Exception {
        node.set("pgraft.failover", "off");
        node.startServer();
        for (String statement : statements) {
            node.rows(statement);
        }
        node.stop("fast");
        node.set("pgraft.failover", "on");
    }

    /**
     * Names of the configured settings, except those that several servers on one machine need, and those that make
     * tests faster.
     */
    private static String settings(TestNode node) throws Exception {
        return node.text("""
            SELECT string_agg(name, ' ' ORDER BY name) FROM pg_settings
            WHERE sourcefile LIKE '%/test.conf' AND name NOT IN
              ('cluster_name', 'fsync', 'listen_addresses', 'log_line_prefix', 'max_connections', 'port',
               'pgraft.jvm_options', 'shared_buffers', 'unix_socket_directories', 'log_timezone',
               'pgraft.command_timeout', 'pgraft.election_timeout', 'pgraft.heartbeat_interval')\
            """);
    }

    @Test
    void when_three_servers_are_empty_then_two_of_them_copy_the_third() throws Exception {
        FailoverCluster cluster = separateServers(Map.of());
        TestNode last = cluster.nodes().get(2);
        List<TestNode> first = cluster.cluster().others(last);
        for (TestNode node : first) {
            node.startServer();
        }
        Await.until(
                "the log says which server is missing",
                () -> first.get(0)
                        .log()
                        .contains("waits for all members of pgraft.initial_cluster; no response from " + last.name()
                                + " at "));
        last.startServer();
        cluster.awaitStreaming();
        try (Session session = cluster.awaitSession()) {
            session.run("CREATE EXTENSION pgraft; CREATE TABLE t AS SELECT generate_series(1, 100) i");
        }
        cluster.assertSameData();
        TestNode primary = cluster.primary();
        for (TestNode standby : cluster.cluster().others(primary)) {
            assertEquals(
                    primary.host().address() + ":" + primary.host().serverPort(),
                    standby.text("SELECT concat_ws(':', sender_host, sender_port) FROM pg_stat_wal_receiver"),
                    "address that the primary publishes");
        }
        for (TestNode node : cluster.nodes()) {
            Await.until(
                    node + " has deleted the replaced files",
                    () -> Folders.of(node).isEmpty());
            // the settings in docs/how-to/without-the-tool.md
            assertEquals(
                    "pgraft.allow_insecure pgraft.failover pgraft.initial_cluster pgraft.listen_address pgraft.name"
                            + " shared_preload_libraries",
                    settings(node));
        }
    }

    /**
     * The search for user data begins in {@code template1}, as a superuser. {@link HostileRoleTest} has the other
     * connections.
     */
    @Test
    void when_a_hostile_role_owns_the_databases_of_a_new_member_then_nobody_runs_its_code() throws Exception {
        FailoverCluster cluster = separateServers();
        TestNode owned = cluster.nodes().get(0);
        owned.unset("shared_preload_libraries");
        owned.startServer();
        HostileRole mallory = HostileRole.in(cluster);
        mallory.takeOver("template1");
        owned.rows("SET role = none; CREATE UNLOGGED TABLE cache ()");
        List<String> calls = mallory.calls();

        assertTrue(UnloggedTables.warning(owned).contains("public.cache"));
        owned.stop("fast");
        owned.set("shared_preload_libraries", "pgraft");
        cluster.startAll();

        Await.until("the server has looked", () -> owned.logged("this server has user data") > 0);
        assertEquals(owned, cluster.primary());
        mallory.assertNoCallsSince(calls);
    }

    @Test
    void when_servers_have_different_user_data_then_nothing_changes_until_only_one_of_them_is_left() throws Exception {
        FailoverCluster cluster = separateServers();
        TestNode recreated = cluster.nodes().get(1);
        TestNode kept = cluster.nodes().get(2);
        runBefore(cluster.nodes().get(0), "CREATE EXTENSION pgraft");
        runBefore(recreated, "CREATE TABLE t AS SELECT 2 i", "CREATE DATABASE app TEMPLATE postgres", "DROP TABLE t");
        runBefore(kept, "CREATE EXTENSION pgraft; CREATE TABLE t AS SELECT generate_series(1, 100) i");

        cluster.startAll();

        Await.value(
                "the status explains what to do",
                () -> kept.text("SELECT min(detail || '. ' || hint) FROM pgraft_failover_status()"),
                state -> state.contains("several servers have different user data: n2, n3. Keep one of them."));
        try (Session session = recreated.connectTo("app")) {
            assertEquals(2, session.number("SELECT i FROM t"));
        }
        assertEquals(100, kept.number("SELECT count(*) FROM t"));
        Await.until(
                "the log explains it",
                () -> kept.log().contains("no primary is available: several servers have different user data: n2, n3"));

        recreated.stop("fast");
        cluster.recreate(recreated);
        recreated.startServer();

        cluster.awaitStreaming();
        assertEquals(kept, cluster.primary());
        cluster.assertSameData();
        assertEquals(100, recreated.number("SELECT count(*) FROM t"));
    }

    @Test
    void when_a_server_with_own_data_is_removed_before_the_first_primary_then_this_needs_force_and_deletes_nothing()
            throws Exception {
        FailoverCluster cluster = separateServers();
        TestNode removed = cluster.nodes().get(1);
        TestNode kept = cluster.nodes().get(2);
        runBefore(removed, "CREATE TABLE t AS SELECT 2 i");
        runBefore(kept, "CREATE EXTENSION pgraft; CREATE TABLE t AS SELECT 3 i");
        cluster.startAll();
        Await.until("the log explains it", () -> kept.logged("several servers have different user data") > 0);

        try (Session session = kept.connect()) {
            String refusal = session.failure("SELECT pgraft_remove_node(2)").getMessage();
            assertTrue(refusal.contains("run SELECT pgraft_remove_node(2, force => true)"), refusal);
        }
        Await.accepted("the removal", () -> kept.rows("SELECT pgraft_remove_node(2, force => true)"));

        Await.until("the other data is used", () -> kept.number("SELECT i FROM t FOR UPDATE") == 3);
        assertEquals(2, removed.number("SELECT i FROM t"));
    }

    @Test
    void when_servers_have_no_tables_then_other_objects_still_count_as_user_data() throws Exception {
        List<String> statements = List.of(
                "CREATE SCHEMA app",
                "CREATE FUNCTION one() RETURNS int RETURN 1",
                "CREATE ROLE app",
                "SELECT lo_create(0)");
        FailoverCluster cluster = FailoverCluster.prepared(statements.size(), Data.SEPARATE, Map.of(), Build.plain());
        closeAfterTest(cluster.cluster());
        TestNode first = cluster.nodes().get(0);
        for (TestNode node : cluster.nodes()) {
            runBefore(node, "CREATE EXTENSION pgraft", statements.get(node.number() - 1));
        }

        cluster.startAll();

        Await.value(
                "the status names all servers",
                () -> first.text("SELECT min(detail) FROM pgraft_failover_status()"),
                state -> state.contains("several servers have different user data: n1, n2, n3, n4"));
    }

    @Test
    void when_servers_cannot_be_examined_then_a_damaged_one_is_kept_and_a_slow_one_is_awaited() throws Exception {
        FailoverCluster cluster = separateServers();
        TestNode slow = cluster.nodes().get(1);
        TestNode damaged = cluster.nodes().get(2);
        runBefore(damaged, "CREATE EXTENSION pgraft");
        damaged.host().run("rm", damaged.data() + "/base/1/PG_VERSION").orFail("rm");
        slow.set("post_auth_delay", "5");

        cluster.startAll();

        Await.until("the damage is found", () -> damaged.logged("this server counts as having user data") > 0);
        Await.until("the log has the reason for the wait", () -> slow.logged("still looking for user data") > 0);
        Await.value(
                "the status names the slow server",
                () -> damaged.text("SELECT min(detail) FROM pgraft_failover_status()"),
                state -> state.endsWith("looking for user data on n2"));

        slow.unset("post_auth_delay");
        slow.reload();

        cluster.awaitStreaming();
        assertEquals(damaged, cluster.primary());
    }

    @Test
    void when_a_witness_has_user_data_then_the_status_says_that_it_is_not_used() throws Exception {
        FailoverCluster cluster = separateServers();
        TestNode witness = cluster.nodes().get(2);
        runBefore(witness, "CREATE TABLE t AS SELECT 1 i");
        witness.set("pgraft.witness", "on");
        cluster.startAll();
        TestNode primary = cluster.primary();
        primary.rows("CREATE EXTENSION pgraft");

        Await.value(
                "the status says it",
                () -> primary.text("SELECT max(detail) FROM pgraft.failover_status WHERE name = ?", witness.name()),
                "its user data is not used"::equals);
    }

    /** The first two servers wait to be added to the cluster of the third one until it is replaced, too. */
    @Test
    void when_the_last_server_of_an_earlier_cluster_is_replaced_then_the_servers_form_a_new_one() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode last = cluster.nodes().get(2);
        List<TestNode> first = cluster.cluster().others(last);
        for (TestNode node : cluster.nodes()) {
            node.stop("fast");
        }
        for (TestNode node : first) {
            replace(cluster, node);
        }
        cluster.startAll();
        for (TestNode node : first) {
            Await.until(
                    node + " names the remedy",
                    () -> node.text("SHOW pgraft.problem").contains(Errors.FORM_AGAIN));
        }

        last.stop("fast");
        replace(cluster, last);
        last.startServer();
        cluster.awaitStreaming();
    }

    @Test
    void when_the_hint_for_new_servers_is_followed_although_one_has_data_then_the_data_stays() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode last = cluster.primary();
        last.rows("CREATE TABLE kept AS SELECT 1 AS id");
        for (TestNode node : cluster.standbys()) {
            node.stop("fast");
            replace(cluster, node);
        }
        last.stop("fast");
        cluster.startAll();
        Await.until("there is a hint", () -> last.text("SHOW pgraft.problem").contains(Errors.FORM_AGAIN));

        for (TestNode node : cluster.nodes()) {
            node.stop("fast");
            node.host()
                    .run("rm", "-rf", node.engineData(), node.data() + "/pgraft.identity")
                    .orFail("rm");
        }
        cluster.startAll();
        cluster.awaitStreaming();
        assertEquals(1, cluster.primary().number("TABLE kept"));
    }

    private static void replace(FailoverCluster cluster, TestNode node) {
        node.host().run("rm", "-rf", node.engineData()).orFail("rm");
        cluster.recreate(node);
    }

    @Test
    void when_a_server_is_added_then_it_copies_the_primary_and_can_take_the_place_of_another() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode first = cluster.primary();
        first.rows("CREATE TABLE t AS SELECT generate_series(1, 100) i");
        TestNode added = cluster.startAnother(Map.of("pgraft.failover_priority", "200"));
        Await.accepted(
                "the server is a member", () -> first.truth("SELECT pgraft_add_node(" + added.sqlArguments() + ")"));
        cluster.assertSameData();

        assertEquals(added.name(), first.text("SELECT pgraft_switchover()"), "the server with the highest priority");
        assertEquals(added, cluster.successorOf(first));
        cluster.awaitStreaming();
        Await.accepted(
                "the first server is not a member", () -> added.truth("SELECT pgraft_remove_node(?)", first.number()));
        cluster.awaitLeave(first);
        cluster.stop(first, "fast");
        Await.until(
                "its slot is dropped",
                () -> added.truth("SELECT count(*) = 2 FROM pg_replication_slots WHERE slot_name ^@ 'pgraft_'"));

        // two of four members would not be a majority
        TestNode failed = cluster.cluster().others(first, added).get(0);
        cluster.kill(failed);
        added.rows("INSERT INTO t VALUES (101)");
        assertEquals(101, added.number("SELECT count(*) FROM t"));

        Await.accepted(
                "the failed server is not a member",
                () -> added.truth("SELECT pgraft_remove_node(?)", failed.number()));
        CompletableFuture.runAsync(failed::tryStart);
        Await.until("it learns this", () -> failed.log().contains("was removed from the cluster"));
        // while the server starts, the first of these files contains what the second one contains otherwise
        Await.until(
                "it may start without pgraft, too",
                () -> failed.host()
                                .run(
                                        "sh",
                                        "-c",
                                        "test ! -e \"$1/pgsql_tmp_pgraft/guard\" && test ! -e \"$1/backup_label\"",
                                        "sh",
                                        failed.data())
                                .status()
                        == 0);
    }

    @Test
    void when_the_primary_is_removed_then_this_needs_force_and_another_server_takes_over() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        TestNode standby = cluster.standbys().get(0);
        try (Session session = standby.connect()) {
            String refused = session.failure("SELECT pgraft_remove_node(?)", primary.number())
                    .getMessage();
            assertTrue(refused.contains("server \"" + primary.name() + "\" is the primary"), refused);
        }
        primary.expectFailure();
        // the primary leads, so the outcome of the first call can be unknown
        Await.accepted(
                "the primary is not a member",
                () -> standby.truth("SELECT pgraft_remove_node(?, force => true)", primary.number()));
        Await.until("another server takes over", () -> !primary.equals(cluster.primary()));

        cluster.awaitLeave(primary);
        Await.value(
                "it says why it has no primary",
                () -> primary.text("SHOW pgraft.problem"),
                problem -> problem.contains("was removed from the cluster"));
        cluster.stop(primary, "fast");
        primary.set("shared_preload_libraries", "");
        // pgraft has raised it
        primary.set("max_wal_senders", "20");
        cluster.start(primary);
        assertTrue(primary.truth("SELECT pg_is_in_recovery()"), "there is another primary");
    }

    @Test
    void when_a_server_with_user_data_joins_later_then_its_data_is_not_replaced() throws Exception {
        FailoverCluster cluster = FailoverCluster.started(Map.of());
        closeAfterTest(cluster.cluster());
        TestNode primary = cluster.primary();
        TestNode other = cluster.standbys().get(0);
        cluster.stop(other, "fast");
        cluster.recreate(other);
        runBefore(other, "CREATE TABLE t AS SELECT 2 i");

        cluster.start(other);

        Await.value(
                "the status says why it does not follow the primary",
                () -> primary.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", other.name()),
                "has user data of another cluster"::equals);
        try (Session session = other.connect()) {
            // Its catalog says nothing about the objects of the cluster.
            for (String statement : List.of("TABLE orders", "SELECT total()", "CALL ship()", "SELECT NULL::mood")) {
                assertEquals("57P03", session.failure(statement).getSQLState(), statement);
            }
            assertEquals("42883", session.failure("SELECT pgraft_doctor()").getSQLState(), "it has no extension");
            assertEquals("42704", session.failure("SHOW no_such_setting").getSQLState());
            session.run("SET pgraft.fence_reads = off");
            assertEquals(2, session.number("SELECT i FROM t"));
        }
    }
}
