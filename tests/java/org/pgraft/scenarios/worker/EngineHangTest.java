package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.faults.JvmAgent;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** The watchdog detects a hanging or stopped engine thread and restarts the worker. */
final class EngineHangTest extends ClusterTest {
    @ParameterizedTest
    @CsvSource({
        "suspend, pgraft-lease, the thread for lease requests hangs",
        "suspend, pgraft-log, the thread for log messages and the leader lease hangs",
        "suspend, pgraft-router, the thread for timeouts and repeated requests hangs",
        "suspend, StateMachineUpdater, committed log entries are not applied",
        "suspend, SegmentedRaftLogWorker, the log is not flushed to disk",
        "suspend, pgraft-port, the peer port does not respond",
        "stop, StateMachineUpdater, the log and the store were closed after an error",
        "stop, pgraft-port, the peer port does not respond",
        "suspend, pgraft-calls, the thread for calls to other members hangs"
    })
    void when_an_engine_thread_hangs_or_stops_then_the_worker_restarts(String fault, String name, String reason)
            throws Exception {
        TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of("pgraft.hang_timeout", "2s")));
        TestNode node = cluster.node(1);
        node.set("pgraft.log_level", "debug");
        JvmAgent agent = JvmAgent.install(node);
        node.start();
        cluster.leader();
        node.put("before", "value");
        long worker = node.worker();

        try (Session session = node.connect()) {
            String backend = session.text("SELECT pg_backend_pid()");
            String thread = agent.threads().stream()
                    .filter(each -> each.endsWith(name))
                    .findFirst()
                    .orElseThrow(() -> new AssertionError("no thread is called " + name));
            assertTrue(fault.equals("stop") ? agent.failIn(thread) : agent.suspend(thread), "no such thread");
            // Writes and connections give every thread something to do.
            Await.until("another worker runs", () -> {
                node.host()
                        .run(
                                "bash",
                                "-c",
                                "exec 3<>/dev/tcp/" + node.host().address() + "/"
                                        + node.host().raftPort());
                session.run("SET pgraft.command_timeout = '200ms'");
                try {
                    session.run("SELECT pgraft_kv_put('during', 'value')");
                } catch (SQLException e) {
                    // The engine hangs.
                }
                return node.number("SELECT coalesce(worker_pid, 0) FROM pgraft_node_status()") > 0
                        && node.worker() != worker;
            });
            assertEquals(backend, session.text("SELECT pg_backend_pid()"));
        }

        String log = node.log();
        if (fault.equals("stop") && name.equals("StateMachineUpdater")) {
            // This error is noticed at once.
            assertTrue(log.contains("the pgraft engine failed: java.io.IOException: " + reason), log);
            assertTrue(log.contains("StateMachineUpdater caught a Throwable"), "the log shows the cause");
        } else {
            assertTrue(log.contains("the engine hangs: " + reason), log);
            assertTrue(log.contains("pgraft: thread main ("), "the log shows what the threads do");
        }
        assertTrue(log.contains("(PID " + worker + ") exited with exit code 1"), log);
        Await.until("the node works again", () -> "value".equals(node.get("before")));
        cluster.leader();
        node.put("after", "value");
        assertEquals("value", node.get("after"));
    }
}
