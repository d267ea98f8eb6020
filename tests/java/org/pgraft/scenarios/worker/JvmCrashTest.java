package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.pgraft.faults.JvmAgent;
import org.pgraft.harness.Await;
import org.pgraft.harness.LeaseInterval;
import org.pgraft.harness.Load;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/**
 * Crashes of the JVM from inside: exhausted heap, uncaught error, hang, exit, repeated failure at startup. The sessions
 * of the server keep their transactions and temporary tables. {@link WorkerCrashTest} tests signals.
 */
final class JvmCrashTest extends ClusterTest {
    /** Not accepted, or outcome unknown. */
    private static final Set<String> EXPECTED = Set.of("PGR01", "08007");

    private static final String LONG_TIMEOUT = "600s";

    /** Faults of the JVM. */
    enum Crash {
        EXHAUSTED_HEAP {
            @Override
            void inject(JvmAgent agent) throws Exception {
                assertTrue(agent.exhaustHeap() > 0);
            }
        },
        UNCAUGHT_ERROR {
            @Override
            void inject(JvmAgent agent) throws Exception {
                // This thread mostly waits. In others, code of a library could be running, and catch the error.
                assertTrue(agent.throwErrorIn("pgraft-slow"), "no such thread");
            }
        },
        HANGING_ROUND {
            @Override
            void inject(JvmAgent agent) throws Exception {
                assertTrue(agent.suspend("main"), "no such thread");
            }
        },
        SYSTEM_EXIT {
            @Override
            void inject(JvmAgent agent) {
                agent.exit(true);
            }
        },
        HALT {
            @Override
            void inject(JvmAgent agent) {
                agent.exit(false);
            }
        };

        abstract void inject(JvmAgent agent) throws Exception;
    }

    @ParameterizedTest
    @EnumSource(names = {"UNCAUGHT_ERROR", "HANGING_ROUND", "SYSTEM_EXIT"})
    @Tag("ci")
    void when_the_jvm_crashes_then_sessions_continue_and_waiting_calls_fail(Crash crash) throws Exception {
        TestCluster cluster = closeAfterTest(
                TestCluster.prepared(3, Map.of("pgraft.hang_timeout", "3s", "pgraft.command_timeout", LONG_TIMEOUT)));
        JvmAgent agent = JvmAgent.install(cluster.node(1));
        cluster.bootstrap();
        TestNode node = cluster.node(1);
        Await.until("the node leads", () -> leads(cluster, node));
        node.put("before", "crash");
        String started = node.text("SELECT pg_postmaster_start_time()");
        long worker = node.worker();

        try (Session session = node.connect()) {
            String backend = session.text("SELECT pg_backend_pid()");
            session.run("CREATE TABLE survivors (name text)");
            session.run("BEGIN");
            session.run("CREATE TEMP TABLE own (name text) ON COMMIT PRESERVE ROWS");
            session.run("INSERT INTO own VALUES ('visible to this session')");
            session.run("INSERT INTO survivors VALUES ('the open transaction')");

            // Without a majority, calls wait.
            for (TestNode other : cluster.others(node)) {
                other.stop("fast");
            }
            Await.until("its leader lease has expired", () -> !node.leads());
            Map<String, String> states = waitingCalls(
                    node,
                    List.of(
                            "SELECT pgraft_kv_put('waiting', 'write')",
                            "SELECT pgraft_kv_get('waiting')",
                            "SELECT count(*) FROM pgraft_kv_list('waiting')",
                            "SELECT pgraft_log_commit(1000000)"),
                    () -> crash.inject(agent));
            assertTrue(EXPECTED.containsAll(states.values()), () -> "the waiting calls failed with " + states);

            session.run("INSERT INTO survivors VALUES ('after the crash')");
            assertEquals("visible to this session", session.text("SELECT name FROM own"));
            session.run("COMMIT");
            assertEquals("2", session.text("SELECT count(*) FROM survivors"));
            assertEquals(backend, session.text("SELECT pg_backend_pid()"));
            assertEquals("visible to this session", session.text("SELECT name FROM own"));
        }
        long restarted = Await.value(
                "a new worker runs",
                () -> node.number("SELECT worker_pid FROM pgraft_node_status()"),
                pid -> pid > 0 && pid != worker);
        assertNotEquals(worker, restarted);
        for (TestNode other : cluster.others(node)) {
            other.start();
        }
        cluster.leader();
        TestCluster.awaitLocal(node, "before", "crash");
        node.put("after", "restart");
        assertEquals("restart", cluster.others(node).get(0).get("after"));
        assertEquals(started, node.text("SELECT pg_postmaster_start_time()"), "the server did not restart");
        assertFalse(
                node.log().contains("terminating any other active server processes"), "other sessions were terminated");
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    @ParameterizedTest
    @EnumSource(names = {"EXHAUSTED_HEAP", "HALT"})
    void when_the_jvm_has_no_memory_or_halts_then_sessions_continue_and_waiting_calls_fail(Crash crash)
            throws Exception {
        when_the_jvm_crashes_then_sessions_continue_and_waiting_calls_fail(crash);
    }

    @Test
    void when_the_jvm_starts_slower_than_hang_timeout_then_it_is_not_killed() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of("pgraft.hang_timeout", "3s")));
        TestNode node = cluster.node(1);
        JvmAgent.install(node).delayStarts(8);
        cluster.startAll();
        Await.until("the node leads", node::leads);
        assertTrue(
                node.truth("SELECT clock_timestamp() - pg_postmaster_start_time() > '8 s'"), "the start was delayed");
        assertFalse(node.log().contains("the engine hangs"), "a slow start was reported as a hang");
    }

    @Test
    void when_the_worker_has_no_file_descriptors_then_the_cluster_continues_and_the_node_recovers() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(3, Map.of("pgraft.snapshot_interval", "100")));
        JvmAgent agent = JvmAgent.install(cluster.node(1));
        cluster.bootstrap();
        TestNode node = cluster.node(1);
        Await.until("the node leads", () -> leads(cluster, node));
        String started = node.text("SELECT pg_postmaster_start_time()");

        Load load = Load.during(cluster.nodes(), 6, running -> {
            agent.exhaustDescriptors(20);
            Await.until("the error is logged", () -> node.log().contains("Too many open files"));
            running.awaitMore(300);
        });
        // If the node could not write a new term, its engine restarts first.
        Await.until("the node accepts writes again", () -> {
            node.put("after", "restart");
            return true;
        });
        assertEquals("restart", node.get("after"));
        assertEquals(started, node.text("SELECT pg_postmaster_start_time()"), "the server did not restart");
        load.assertKept(cluster.nodes());
        cluster.assertSameStores();
        LeaseInterval.assertDisjoint(cluster.nodes());
    }

    private static boolean leads(TestCluster cluster, TestNode node) throws Exception {
        TestNode leader = cluster.leader();
        return leader == node || leader.truth("SELECT pgraft_transfer_leadership(?)", node.number()) && node.leads();
    }

    /** An action that may throw. */
    @FunctionalInterface
    private interface Action {
        void run() throws Exception;
    }

    /**
     * Runs each call in its own session, runs the action while all wait, and returns the SQLSTATE of each failed call.
     */
    private static Map<String, String> waitingCalls(TestNode node, List<String> calls, Action meanwhile)
            throws Exception {
        Map<String, String> states = new ConcurrentHashMap<>();
        ExecutorService threads = Executors.newFixedThreadPool(calls.size());
        try {
            List<Future<?>> futures = new ArrayList<>();
            for (String call : calls) {
                futures.add(threads.submit(() -> {
                    try (Session session = node.connect()) {
                        states.put(call, session.failure(call).getSQLState());
                        assertEquals("1", session.text("SELECT 1"), "the session still works");
                    }
                    return null;
                }));
            }
            Await.until(
                    "the calls wait",
                    () -> node.number("SELECT count(*) FROM pgraft_get_queue_status()") == calls.size());
            meanwhile.run();
            for (Future<?> future : futures) {
                future.get();
            }
        } finally {
            threads.shutdown();
        }
        return states;
    }

    @Test
    void when_the_jvm_crashes_at_each_start_then_the_worker_restarts_with_backoff() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of()));
        TestNode node = cluster.node(1);
        // A file, so that the options can change while the server runs.
        String options = node.host().directory() + "/jvm.options";
        node.write(options, "-Xmx64m\n");
        node.set("pgraft.jvm_options", "-XX:VMOptionsFile=" + options);
        cluster.startAll();
        Await.until("the node leads", node::leads);
        node.put("kept", "through it all");
        String started = node.text("SELECT pg_postmaster_start_time()");

        try (Session session = node.connect()) {
            String backend = session.text("SELECT pg_backend_pid()");
            session.run("CREATE TEMP TABLE own (name text)");
            session.run("BEGIN");
            session.run("INSERT INTO own VALUES ('uncommitted')");
            // Too small for the engine.
            node.write(options, "-Xms2m\n-Xmx5m\n");
            node.signal(node.worker(), "ABRT");
            Await.until("the worker backs off", () -> node.log().contains("times in a row; next start in 5 s"));
            assertEquals("ERROR", node.text("SELECT pgraft_get_worker_state()"));
            String message = node.text("SELECT message FROM pgraft_node_status()");
            assertTrue(message.contains("memory") || message.contains("OutOfMemoryError"), message);
            try (Session refused = node.connect()) {
                assertEquals(
                        "PGR01",
                        refused.failure("SELECT pgraft_kv_put('a', 'b')").getSQLState());
            }
            // as if the start had taken an hour
            node.host()
                    .run("touch", "-d", "1 hour ago", node.engineData() + "/boot.marker")
                    .orFail("touch");
            Await.until("the backoff grows", () -> node.log().contains("times in a row; next start in 10 s"));
            assertEquals(1, node.logged("times in a row; next start in 5 s"));

            node.write(options, "-Xmx64m\n");
            Await.until("the node leads again", node::leads);
            assertEquals("", node.text("SELECT coalesce(message, '') FROM pgraft_node_status()"));
            assertEquals("through it all", node.get("kept"));
            assertEquals("uncommitted", session.text("SELECT name FROM own"));
            session.run("COMMIT");
            assertEquals("uncommitted", session.text("SELECT name FROM own"));
            assertEquals(backend, session.text("SELECT pg_backend_pid()"));
        }
        Await.until(
                "the crash counter is reset",
                () -> node.host()
                                .run("test", "-e", node.engineData() + "/boot.marker")
                                .status()
                        != 0);
        assertEquals(started, node.text("SELECT pg_postmaster_start_time()"), "the server did not restart");
    }
}
