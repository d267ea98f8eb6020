package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.Await;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The worker as an operating system process: signals, environment variables, JVM options, process limits. */
final class WorkerProcessTest extends ClusterTest {
    /** Signals that end or stop a process by default, except SIGKILL, SIGSTOP, SIGTERM and those of faults. */
    private static final List<String> SIGNALS = List.of(
            "QUIT", "HUP", "USR1", "USR2", "PIPE", "ALRM", "TRAP", "STKFLT", "TSTP", "TTIN", "TTOU", "XCPU", "XFSZ",
            "VTALRM", "PROF", "IO", "PWR", "SYS", "34", "62", "64");

    @Test
    void when_the_worker_gets_signals_then_it_continues() throws Exception {
        TestNode node = cluster(1).node(1);
        long worker = node.worker();
        String started = node.text("SELECT pg_postmaster_start_time()");
        try (Session session = node.connect()) {
            for (String signal : SIGNALS) {
                node.signal(worker, signal);
                session.truth("SELECT pgraft_kv_put('signal', ?)", signal);
                assertEquals(signal, session.text("SELECT pgraft_kv_get('signal')"));
            }
            assertEquals(worker, session.number("SELECT worker_pid FROM pgraft_node_status()"));
            assertEquals(started, session.text("SELECT pg_postmaster_start_time()"));
        }
        // SIGQUIT from the postmaster works.
        node.stop("immediate");
        assertFalse(node.log().contains("SIGKILL"), "a process had to be killed");
        assertNotEquals(
                0, node.host().run("test", "-e", "/tmp/.java_pid" + worker).status(), "the worker left its socket");
    }

    /** The cache of the log keeps the values until they count as old objects. */
    @Test
    @Tag("ci")
    void when_many_values_are_written_then_garbage_does_not_fill_a_large_heap() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of("pgraft.jvm_heap", "512MB")));
        cluster.bootstrap();
        long most = 0;
        try (Session session = cluster.node(1).connect()) {
            for (int round = 0; round < 100; round++) {
                session.run("SELECT pgraft_kv_put('large', repeat('x', 100000)) FROM generate_series(1, 20)");
                most = Math.max(most, session.number("SELECT jvm_heap_used / 1000000 FROM pgraft_node_status()"));
            }
        }
        assertTrue(most < 64, "200 MB of values have filled " + most + " MB of the heap");
    }

    @ParameterizedTest
    @CsvSource({"jcmd, VM.version, JDK", "jcmd, GC.heap_info, Tenured", "jstack, -l, pgraft-lease"})
    void when_a_jdk_tool_connects_to_the_worker_then_it_works(String tool, String argument, String expected)
            throws Exception {
        TestNode node = cluster(1).node(1);
        long worker = node.worker();
        String pid = Long.toString(worker);
        String path = node.host()
                .run(
                        "sh",
                        "-c",
                        "for jdk in \"$JAVA_HOME\" /usr/lib/jvm/*; do"
                                + " [ ! -x \"$jdk/bin/$1\" ] || { echo \"$jdk/bin/$1\"; exit 0; }; done; exit 1",
                        "sh",
                        tool)
                .orFail("looking for " + tool)
                .text()
                .strip();
        Output output = tool.equals("jcmd")
                ? node.host().run(path, pid, argument)
                : node.host().run(path, argument, pid);
        assertTrue(output.orFail(tool).text().contains(expected), output.text());
        assertEquals(worker, node.worker());
        Await.until(node + " has the lease", node::leads);
    }

    @ParameterizedTest
    @ValueSource(strings = {"-XX:+UseG1GC", "-XX:+UseParallelGC", "-Xmx128m -XX:TieredStopAtLevel=4"})
    void when_jvm_options_are_valid_then_the_engine_starts(String options) throws Exception {
        TestNode node = cluster(1, Map.of("pgraft.jvm_options", options)).node(1);
        node.put("key", options);
        assertEquals(options, node.get("key"));
    }

    @Test
    void when_java_environment_variables_are_set_then_the_worker_ignores_them() throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of()));
        TestNode node = cluster.node(1);
        node.set("pgraft.data_dir", node.host().directory() + "/käfig 象 🐘");
        node.setEnvironment(List.of(
                "LC_ALL=C",
                "JAVA_TOOL_OPTIONS=-XX:+UseG1GC -XX:+UseParallelGC",
                "_JAVA_OPTIONS=-Xmx2m",
                "_JAVA_SR_SIGNUM=3",
                "CLASSPATH=/nowhere"));
        cluster.bootstrap();
        assertTrue(node.truth("SELECT 'identity' IN (SELECT pg_ls_dir(current_setting('pgraft.data_dir')))"));
        String backup = "('" + node.host().directory() + "/Größe.backup')";
        assertTrue(node.truth("SELECT count(*) = 1 FROM pgraft_kv_backup" + backup));
        assertTrue(node.truth("SELECT size > 0 FROM pg_stat_file" + backup));
        assertTrue(node.log().contains("pgraft ignores the environment variable JAVA_TOOL_OPTIONS"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "-XX:+UseG1GC -XX:+UseParallelGC | Multiple garbage collectors selected",
                "-Xms1g                          | Initial heap size set to a larger value than the maximum heap size",
                "-XX:+NoSuchOption               | Unrecognized VM option 'NoSuchOption'",
            })
    void when_jvm_options_are_invalid_then_log_and_status_show_the_reason(String options, String reason)
            throws Exception {
        TestCluster cluster = closeAfterTest(
                TestCluster.prepared(1, Map.of("pgraft.jvm_options", options, "pgraft.on_jvm_crash", "crash_restart")));
        TestNode node = cluster.node(1);
        cluster.startAll();
        try (Session session = node.connect()) {
            Await.until(
                    "the status shows the reason",
                    () -> session.text("SELECT coalesce(message, '') FROM pgraft_node_status()")
                            .contains(reason));
            Await.until("the worker tried several times", () -> node.log().contains("times in a row"));
            assertTrue(session.text("SELECT message FROM pgraft_node_status()").contains(reason));
        }
        assertTrue(node.log().contains("the Java virtual machine did not start: "), node.log());
        assertFalse(
                node.log().contains("terminating any other active server processes"), "other sessions were terminated");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--as=3000000000 | the address space limit is 2861 MB, but pgraft needs",
                "--nofile=100    | the limit for open files is 100, but pgraft needs 256",
                "--nproc=50      | the limit for processes and threads of the user that runs the server is 50, but"
                        + " pgraft needs",
            })
    void when_a_process_limit_is_too_low_then_the_status_reports_it(String limit, String message) throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of()));
        TestNode node = cluster.node(1);
        if (limit.startsWith("--nproc")) {
            // In a user namespace, the threads of other servers do not count.
            assumeTrue(node.host().run("unshare", "--user", "true").status() == 0, "needs user namespaces");
            node.setLauncher(List.of("unshare", "--user", "prlimit", limit));
        } else {
            node.setLauncher(List.of("prlimit", limit));
        }
        cluster.startAll();
        Await.until(
                "the status names the limit",
                () -> node.text("SELECT coalesce(message, '') FROM pgraft_node_status()")
                        .startsWith(message));
        node.stop("fast");
        node.setLauncher(List.of());
        node.start();
        Await.until("the node leads", node::leads);
    }
}
