package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Crashes of the worker do not affect sessions and their transactions. */
final class WorkerCrashTest extends ClusterTest {
    /** SIGSEGV stands for a fatal JVM error. */
    @ParameterizedTest
    @ValueSource(strings = "SEGV")
    void when_the_worker_gets_a_signal_then_an_open_transaction_survives(String signal) throws Exception {
        TestCluster cluster = cluster(3);
        TestNode node = cluster.leader();
        node.put("before", "crash");
        long worker = node.worker();
        String started = node.text("SELECT pg_postmaster_start_time()");

        try (Session session = node.connect()) {
            session.run("CREATE TABLE survivors (name text)");
            session.run("BEGIN");
            session.run("INSERT INTO survivors VALUES ('the open transaction')");
            node.signal(worker, signal);
            Await.until("the node no longer leads", () -> !node.truth("SELECT pgraft_is_leader()"));
            session.run("INSERT INTO survivors VALUES ('after the crash')");
            session.run("COMMIT");
            assertEquals("2", session.text("SELECT count(*) FROM survivors"));
        }

        long restarted = Await.value(
                "a new worker runs",
                () -> node.number("SELECT worker_pid FROM pgraft_node_status()"),
                pid -> pid > 0 && pid != worker);
        assertNotEquals(worker, restarted);
        Await.until("the node has caught up", () -> "crash".equals(node.get("before")));
        cluster.leader();
        node.put("after", "restart");
        assertEquals("restart", cluster.others(node).get(0).get("after"));
        assertEquals(started, node.text("SELECT pg_postmaster_start_time()"), "the server did not restart");
        assertFalse(
                node.log().contains("terminating any other active server processes"), "other sessions were terminated");
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    /** SIGABRT stands for an abort in a library, SIGTERM for a normal stop. */
    @ParameterizedTest
    @ValueSource(strings = {"ABRT", "TERM"})
    void when_the_worker_is_aborted_or_stopped_then_an_open_transaction_survives(String signal) throws Exception {
        when_the_worker_gets_a_signal_then_an_open_transaction_survives(signal);
    }

    @Test
    void when_the_worker_crashes_while_a_call_waits_then_the_call_fails() throws Exception {
        TestCluster cluster = cluster(3, Map.of("pgraft.command_timeout", "60s"));
        TestNode node = cluster.leader();
        for (TestNode other : cluster.others(node)) {
            other.stop("fast");
        }
        long worker = node.worker();
        Thread killer = new Thread(
                () -> {
                    try (Session watching = node.connect()) {
                        Await.until(
                                "the call waits",
                                () -> watching.number(
                                                "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%waits%' AND"
                                                        + " state = 'active' AND pid <> pg_backend_pid()")
                                        == 1);
                        node.signal(worker, "ABRT");
                    } catch (Exception e) {
                        throw new IllegalStateException(e);
                    }
                },
                "killer");
        killer.start();
        try (Session session = node.connect()) {
            session.run("CREATE TABLE kept (name text)");
            String state =
                    session.failure("SELECT pgraft_kv_put('it', 'waits')").getSQLState();
            assertTrue(state.equals("08007") || state.equals("PGR01"), () -> "the waiting call failed with " + state);
            session.run("INSERT INTO kept VALUES ('the session continues')");
        }
        killer.join();
        for (TestNode other : cluster.others(node)) {
            other.start();
        }
        cluster.leader();
        node.put("after", "restart");
        assertEquals("restart", node.get("after"));
    }

    @Test
    void when_a_rebuilt_store_has_the_old_generation_then_open_sessions_read_the_new_store() throws Exception {
        TestNode node = cluster(1).node(1);
        node.put("key", "old");
        try (Session session = node.connect()) {
            session.run("SET pgraft.read_consistency = local");
            assertEquals("old", session.text("SELECT pgraft_kv_get('key')"));
            long generation = session.number("SELECT store_generation FROM pgraft_node_status()");
            long worker = node.worker();
            node.signal(worker, "STOP");
            node.host()
                    .run("sh", "-c", "rm -rf \"$1\"/store/*", "sh", node.engineData())
                    .orFail("rm");
            node.signal(worker, "ABRT");
            node.signal(worker, "CONT");
            Await.until("another worker leads", () -> node.worker() != worker && node.leads());
            node.put("key", "new");
            Await.value("the session reads", () -> session.text("SELECT pgraft_kv_get('key')"), "new"::equals);
            session.run("SET pgraft.read_consistency = linearizable");
            assertEquals("new", session.text("SELECT pgraft_kv_get('key')"));
            assertEquals(
                    generation,
                    session.number("SELECT store_generation FROM pgraft_node_status()"),
                    "the generation did not change");
        }
    }

    @Test
    void when_the_jvm_exits_at_each_start_then_sessions_continue() throws Exception {
        TestNode node = cluster(1).node(1);
        // This option prints help and exits without running exit hooks.
        node.set("pgraft.jvm_options", "-Xlog:help");
        node.restart();
        try (Session session = node.connect()) {
            String pid = session.text("SELECT pg_backend_pid()");
            Await.until("the worker backs off", () -> node.log().contains("times in a row"));
            assertEquals(pid, session.text("SELECT pg_backend_pid()"));
            assertEquals(
                    "PGR01", session.failure("SELECT pgraft_kv_put('a', 'b')").getSQLState());
        }
        node.unset("pgraft.jvm_options");
        node.restart();
        Await.until("the node leads again", node::leads);
    }

    @Test
    void when_other_processes_crash_repeatedly_then_the_engine_restarts_without_backoff() throws Exception {
        TestNode node = cluster(1).node(1);
        for (int crash = 0; crash < 4; crash++) {
            long worker = node.worker();
            node.signal(processNamed(node, "checkpointer"), "KILL");
            Await.until("another worker leads", () -> node.worker() != worker && node.leads());
        }
        assertEquals(0, node.logged("times in a row"));
    }

    @Test
    void when_the_worker_crashes_while_the_log_collector_hangs_then_sessions_continue() throws Exception {
        TestNode node = cluster(1, Map.of("logging_collector", "on")).node(1);
        long collector = processNamed(node, "logger");
        long worker = node.worker();
        ExecutorService executor = Executors.newSingleThreadExecutor();
        try (Session session = node.connect()) {
            session.run("CREATE SEQUENCE lines");
            session.run("CREATE TABLE survivors (name text)");
            session.run("BEGIN");
            session.run("INSERT INTO survivors VALUES ('the open transaction')");
            node.signal(collector, "STOP");
            Future<?> writer = executor.submit(() -> {
                try (Session logging = node.connect()) {
                    // These lines are shorter than those of the worker. When the pipe is full for them, no line of the
                    // worker fits.
                    logging.run("SET log_error_verbosity = terse");
                    logging.run("SET log_min_error_statement = panic");
                    logging.run(
                            "DO $$ BEGIN FOR i IN 1..5000 LOOP PERFORM nextval('lines'); RAISE LOG 'x'; END LOOP; END"
                                    + " $$");
                }
                return null;
            });
            String lines = "SELECT CASE WHEN is_called THEN last_value ELSE 0 END FROM lines";
            Await.until("the pipe to the collector is full", () -> {
                long before = session.number(lines);
                Thread.sleep(500);
                return before > 0 && before == session.number(lines);
            });
            assertFalse(writer.isDone(), "the pipe did not fill up");
            node.signal(worker, "ABRT");
            long logged = session.number(lines);
            Await.until(
                    "the worker is gone",
                    () -> node.host().run("test", "-d", "/proc/" + worker).status() != 0);
            assertEquals(logged, session.number(lines), "the collector read from the pipe");
            node.signal(collector, "CONT");
            writer.get();
            session.run("COMMIT");
            assertEquals("1", session.text("SELECT count(*) FROM survivors"));
        } finally {
            executor.shutdownNow();
            node.signal(collector, "CONT");
        }
        Await.until("another worker leads", () -> node.worker() != worker && node.leads());
    }

    private static long processNamed(TestNode node, String name) {
        return node.processes().stream()
                .filter(pid -> node.host()
                        .run("cat", "/proc/" + pid + "/cmdline")
                        .text()
                        .contains(name))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void when_the_worker_gets_sigkill_then_the_server_restarts_and_nothing_is_lost() throws Exception {
        // PostgreSQL does a crash restart when any child process gets SIGKILL.
        TestCluster cluster = cluster(3);
        TestNode node = cluster.leader();
        node.put("before", "force");
        long worker = node.worker();
        node.signal(worker, "KILL");
        // The server may still respond for a moment after the signal.
        Await.until(
                "the leader has the key", () -> "force".equals(cluster.leader().get("before")));
        Await.until("the node is back", () -> node.worker() != worker && "force".equals(node.localGet("before")));
        cluster.leader().put("after", "force");
        TestCluster.awaitLocal(node, "after", "force");
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.others(node));
    }

    @Test
    void when_the_worker_cannot_find_its_library_then_it_is_started_at_most_once_per_second() throws Exception {
        TestNode node = cluster(1).node(1);
        long worker = node.worker();
        node.set("dynamic_library_path", "/nowhere");
        node.reload();
        Await.until(
                "the path has changed",
                () -> node.text("SHOW dynamic_library_path").equals("/nowhere"));

        final long begin = System.nanoTime();
        node.signal(worker, "TERM");
        long starts = Await.value(
                "failed starts",
                () -> node.log()
                        .lines()
                        .filter(line -> line.contains("could not access file"))
                        .count(),
                count -> count >= 3);
        assertTrue(starts <= 1 + (System.nanoTime() - begin) / 1e9, () -> starts + " starts");

        node.set("dynamic_library_path", "$libdir");
        node.reload();
        node.awaitState("RUNNING");
    }
}
