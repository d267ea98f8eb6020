package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.Certificates;
import org.pgraft.harness.DriverLoad;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.SetUpBySettings;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.node.tls.TestAuthority;

/** One call restarts all servers. */
final class RollingRestartTest extends ConfigFixture {
    /** The test with the tag "timing" needs generous timeouts, too. */
    private static final Map<String, String> SETTINGS =
            Map.of("pgraft.election_timeout", "3s", "pgraft.command_timeout", "20s", "pgraft.pooler_timeout", "30s");

    private static final String LIBRARIES = "shared_preload_libraries";

    private void start(int size, Consumer<List<TestNode>> prepare) throws Exception {
        cluster = FailoverCluster.prepared(size, FailoverCluster.Data.SAME, SETTINGS, Build.plain());
        closeAfterTest(cluster.cluster());
        prepare.accept(cluster.nodes());
        cluster.startAll();
        cluster.primary().rows("CREATE EXTENSION pgraft");
        Await.until(
                "all servers work",
                () -> ask("SELECT name FROM pgraft.failover_status WHERE state IN ('running', 'streaming',"
                                        + " 'delayed', 'voting')")
                                .size()
                        == size);
    }

    private void start() throws Exception {
        cluster = FailoverCluster.started(SETTINGS);
        closeAfterTest(cluster.cluster());
    }

    @Test
    void when_max_connections_goes_up_and_down_then_no_client_of_the_pooler_sees_an_error() throws Exception {
        assertNoErrors(2);
    }

    @Test
    @Tag("timing") // sixty starts under load
    @Timeout(value = 20, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    @Tag("long")
    void when_twenty_changes_need_a_restart_then_no_client_of_the_pooler_sees_an_error() throws Exception {
        assertNoErrors(20);
    }

    private void assertNoErrors(int changes) throws Exception {
        start();
        List<List<String>> settings = List.of(
                List.of("max_connections", "150"),
                List.of("max_connections", "80"),
                List.of("shared_buffers", "%dMB"),
                List.of("pgraft.election_timeout", "21%dms"),
                List.of("max_prepared_transactions", "%d"));
        try (TestPooler pooler = TestPooler.started(cluster);
                Session reader = pooler.connectForReads()) {
            FutureTask<Void> reads = new FutureTask<>(() -> {
                while (!Thread.interrupted()) {
                    reader.run("SELECT pg_sleep(0.05)");
                }
                return null;
            });
            new Thread(reads).start();
            DriverLoad drivers = DriverLoad.started(pooler);
            TableLoad load = TableLoad.through(pooler, 4, 10, running -> {
                for (int i = 0; i < changes; i++) {
                    List<String> setting = settings.get(i % settings.size());
                    changeAndRestart(setting.get(0), setting.get(1).formatted(40 - i));
                    running.awaitMore(20);
                }
            });
            if (!reads.cancel(true)) {
                reads.get();
            }
            drivers.stopAndAssertKept();
            assertEquals(Map.of(), drivers.errors(), pooler::log);
            assertEquals(List.of(), load.errors(), pooler::log);
            load.assertKept();
            System.out.printf(
                    "%d restarts, %d commits, longest wait %.1f s%n", changes, load.count(), load.longestWaitSeconds());
        }
        for (TestNode node : cluster.nodes()) {
            assertEquals(changes + 1, node.logged("starting PostgreSQL"), "starts of " + node);
        }
    }

    private void changeAndRestart(String name, String value) throws Exception {
        TestNode primary = cluster.primary();
        long begin = System.nanoTime();
        primary.rows(SET, name, value);
        restartPending();
        System.out.printf("%s = %s: %.1f s%n", name, value, (System.nanoTime() - begin) / 1e9);
        assertAllUse(name, value);
        assertNotEquals(primary, cluster.primary());
        for (TestNode standby : cluster.cluster().others(primary)) {
            assertTrue(started(standby) < started(primary), "the primary restarts last");
        }
    }

    @Test
    void when_a_server_does_not_start_then_it_falls_back_and_the_restart_stops_there() throws Exception {
        start();
        TestNode primary = cluster.primary();
        TestNode broken = cluster.standbys().get(0);
        long started = started(primary);
        preloadLibrary();
        shell(broken, "touch start_fails");

        orderRestart(false);

        assertTrue(awaitRestart().contains(broken + " failed"));
        assertEquals(started, started(primary));
        assertFallback(broken, "the device is missing");

        // The next attempt finds out without a restart that the library is gone.
        shell(broken, "rm start_fails; mv ../start_fault.so ../moved");
        long before = started(broken);
        orderRestart(true);
        assertTrue(awaitRestart().contains(broken + " failed"));
        assertFallback(broken, "could not access file");
        assertEquals(before, started(broken));
        assertContains(messages(primary, "SELECT pgraft_config_set('jit', 'off')"), "has failed on " + broken);
        assertAllUse("jit", "off");

        shell(broken, "mv ../moved ../start_fault.so");
        restartPending();
        assertAllUse(LIBRARIES, "pgraft, start_fault");
    }

    private void preloadLibrary() throws Exception {
        for (TestNode node : cluster.nodes()) {
            installLibrary(node);
        }
        cluster.primary().rows(SET_MANY, "{\"work_mem\": \"9MB\", \"" + LIBRARIES + "\": \"pgraft, start_fault\"}");
    }

    private void assertFallback(TestNode node, String reason) throws Exception {
        Await.value(
                "the view has the reason",
                () -> ask("SELECT member || error FROM pgraft.config").toString(),
                text -> text.contains(node + reason));
        cluster.awaitRecordedQuorum();
        assertEquals("pgraft", node.text("SHOW " + LIBRARIES));
        assertEquals("9MB", node.text("SHOW work_mem"), "settings that need no restart stay");
        Await.until(
                "the doctor reports it",
                () -> ask("SELECT problem FROM pgraft_doctor()").toString().contains("uses an earlier one"));
    }

    @Test
    void when_a_start_by_hand_fails_or_crashes_then_the_server_falls_back_too() throws Exception {
        start();
        preloadLibrary();
        TestNode lacking = cluster.standbys().get(0);
        TestNode crashing = cluster.standbys().get(1);

        cluster.stop(lacking, "fast");
        shell(lacking, "rm ../start_fault.so");
        cluster.start(lacking);
        assertFallback(lacking, "could not access file");

        cluster.stop(crashing, "fast");
        shell(crashing, "touch start_crashes");
        assertNotEquals(0, crashing.tryStart().status());
        assertNotEquals(0, crashing.tryStart().status());
        cluster.start(crashing);
        assertFallback(crashing, "the server has crashed");
    }

    @Test
    void when_the_recovery_or_the_engine_fails_with_new_settings_then_the_server_falls_back() throws Exception {
        start(1, nodes -> nodes.get(0).set("max_replication_slots", "40"));
        TestNode only = cluster.primary();
        only.rows("SELECT pg_create_physical_replication_slot('s' || n) FROM generate_series(1, 35) n");

        for (List<String> setting :
                List.of(List.of("max_replication_slots", "30"), List.of("pgraft.max_store_size", "1000TB"))) {
            String before = only.text("SHOW " + setting.get(0));
            only.rows(SET, setting.get(0), setting.get(1));
            orderRestart(true);
            assertEquals(List.of("n1 failed"), awaitRestart());
            assertEquals(List.of(before), ask("SELECT value FROM pgraft.config WHERE error IS NOT NULL"));
            only.rows("SELECT pgraft_config_revert(0)");
        }
    }

    @Test
    @Tag("ci")
    void when_a_restart_is_canceled_then_it_ends_but_a_crash_of_the_leader_does_not_end_it() throws Exception {
        start();
        TestNode primary = cluster.primary();
        long started = started(primary);
        try (Session pooler = primary.connect()) {
            // A pooler that is not ready delays the switchover.
            pooler.rows("SELECT pgraft_pooler_poll('busy')");
            orderRestart(false);
            assertFalse(primary.truth("SELECT pgraft_restart()"));
            Await.until(
                    "the primary closes",
                    () -> pooler.text("SELECT state FROM pgraft_pooler_poll('busy')")
                            .equals("closing"));
            assertEquals(List.of(primary + " restarting"), restarts());

            assertTrue(primary.truth("SELECT pgraft_restart_cancel()"));
            Await.until(
                    "it continues",
                    () -> pooler.text("SELECT state FROM pgraft_pooler_poll('busy')")
                            .equals("primary"));
        }
        assertEquals(List.of(), restarts());
        assertEquals(started, started(primary));

        primary.rows(SET, "shared_buffers", "24MB");
        TestNode leader = cluster.cluster().leader();
        orderRestart(true);
        cluster.kill(leader);
        Await.until(
                "the others wait for it",
                () -> ask("SELECT detail FROM pgraft.failover_status")
                        .toString()
                        .contains("does not respond"));
        cluster.start(leader);
        assertEquals(List.of(), awaitRestart());
        assertAllUse("shared_buffers", "24MB");
    }

    @Test
    void when_a_member_fails_during_a_restart_then_the_others_wait_for_it() throws Exception {
        start();
        TestNode failing = cluster.standbys().get(0);
        TestNode other = cluster.standbys().get(1);
        preloadLibrary();
        shell(cluster.primary(), "touch trial_hangs");
        orderRestart(false);
        cluster.kill(failing);
        Await.until(
                "it is missed",
                () -> ask("SELECT state FROM pgraft.failover_status").contains("unreachable"));
        shell(cluster.primary(), "rm trial_hangs");

        Await.until(
                "the status says why",
                () -> ask("SELECT detail FROM pgraft.failover_status")
                        .toString()
                        .contains("the rolling restart waits for other members"));
        assertEquals("pgraft", other.text("SHOW " + LIBRARIES));

        cluster.start(failing);
        assertEquals(List.of(), awaitRestart());
    }

    @Test
    void when_a_setting_changes_during_a_restart_then_the_servers_that_are_done_restart_again() throws Exception {
        start();
        TestNode primary = cluster.primary();
        try (Session pooler = primary.connect()) {
            pooler.rows("SELECT pgraft_pooler_poll('busy')");
            orderRestart(false);
            Await.value("the standbys are done", this::restarts, List.of(primary + " restarting")::equals);
            primary.rows(SET, "max_connections", "150");
        }

        assertEquals(List.of(), awaitRestart());
        assertAllUse("max_connections", "150");

        // A server that has started without the settings of the cluster also restarts before it serves clients.
        changeAndRestart("shared_buffers", "24MB");
        TestNode standby = cluster.standbys().get(0);
        cluster.stop(standby, "fast");
        shell(standby, "sed -i /pgraft/d postgresql.conf");
        cluster.start(standby);
        assertEquals(
                "24MB",
                Await.value(
                        "it serves reads",
                        () -> standby.text("SELECT current_setting('shared_buffers')"),
                        first -> true));
    }

    @Test
    void when_the_others_are_a_witness_and_a_delayed_standby_then_the_primary_restarts_in_place() throws Exception {
        start(3, nodes -> {
            nodes.get(1).set("pgraft.witness", "on");
            nodes.get(2).set("pgraft.failover_priority", "0");
            nodes.get(2).set("recovery_min_apply_delay", "1h");
        });
        TestNode primary = cluster.primary();

        primary.rows(SET_MANY, "{\"shared_buffers\": \"24MB\", \"pgraft.fence_wait\": \"6s\"}");
        restartPending();

        assertEquals(primary, cluster.primary());
        assertEquals(
                List.of("n1 6s", "n2 6s", "n3 6s", "n1 24MB", "n3 24MB"),
                ask("SELECT member || ' ' || value FROM pgraft.config WHERE source = 'cluster'"));
        assertEquals("16MB", cluster.cluster().node(2).text("SHOW shared_buffers"));
    }

    @Test
    void when_the_durability_changes_and_a_server_joins_then_all_have_the_settings() throws Exception {
        start();
        changeAndRestart("pgraft.durability", "async");
        changeAndRestart("pgraft.durability", "strict");

        TestNode added = cluster.startAnother(SETTINGS);
        Await.until(
                "the server is a member",
                () -> cluster.primary().truth("SELECT pgraft_add_node(" + added.sqlArguments() + ")"));

        assertEquals(
                "strict",
                Await.value(
                        "it serves reads",
                        () -> added.text("SELECT current_setting('pgraft.durability')"),
                        first -> true));
    }

    @Test
    @SetUpBySettings
    void when_tls_is_enabled_for_the_cluster_then_no_step_can_be_left_out(@TempDir Path directory) throws Exception {
        start();
        TestAuthority authority = new TestAuthority(directory.resolve("ca"));
        for (TestNode node : cluster.nodes()) {
            Certificates.enableTls(node, authority, "off");
            node.reload();
        }
        assertFails(cluster.primary(), "22023", "only by one step", SET, "pgraft.tls_enabled", "on");

        for (String mode : List.of("accept", "prefer", "on")) {
            changeAndRestart("pgraft.tls_enabled", mode);
        }

        assertFails(cluster.primary(), "22023", "only by one step", "SELECT pgraft_config_revert(0)");
    }

    @Test
    void when_the_primary_is_fenced_then_an_order_still_tries_to_reach_the_leader() throws Exception {
        start();
        TestNode primary = cluster.primary();
        for (TestNode standby : cluster.standbys()) {
            cluster.kill(standby);
        }
        Await.until(
                "new sessions are read-only",
                () -> primary.text("SHOW default_transaction_read_only").equals("on"));

        for (String call : List.of("pgraft_restart_cancel()", "pgraft_config_reset('jit')")) {
            assertFails(primary, "PGR01", "leader", "SET pgraft.command_timeout = 100; SELECT " + call);
        }
    }

    @Test
    void when_a_new_cluster_is_formed_from_the_files_then_it_keeps_their_configuration() throws Exception {
        start(1, nodes -> {});
        TestNode only = cluster.primary();
        only.rows(SET, "work_mem", "9MB");
        only.rows(SET, "pg_hba.conf", "host all eve all reject");
        cluster.stop(only, "fast");
        shell(only, "rm -r pgraft.identity " + only.engineData());

        cluster.start(only);

        Await.value(
                "they are the first version",
                () -> ask("SELECT version || ' ' || name FROM pgraft.config_history"),
                List.of("1 pg_hba.conf", "1 work_mem")::equals);

        cluster.stop(only, "fast");
        shell(only, "rm -r pgraft.identity pgraft.cluster.conf " + only.engineData());
        cluster.start(only);
        Await.value(
                "the access rules alone are kept, too",
                () -> ask("SELECT name FROM pgraft.config_history"),
                List.of("pg_hba.conf")::equals);
    }
}
