package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** A primary that is slow, but makes progress, keeps its role and its sessions. */
final class BusyPrimaryTest extends ClusterTest {
    private static final String FAULT = "this server does not work normally";
    private static final String CANCELED = "57014";
    private static final String LOOP_THAT_LOGS = "DO $$ BEGIN LOOP RAISE LOG '%', repeat('x', 3000); END LOOP; END $$";

    /** Longer than a server may be unusable. There is nothing to wait for if nothing happens. */
    private static final String BUSY_TIME = "11s";

    /** The logger appends to the usual log of the tests, until a test gives it another file. */
    @RegisterExtension
    static final PooledCluster CLUSTER =
            new PooledCluster(Map.of("logging_collector", "on", "log_directory", "..", "log_filename", "server.log"));

    @Test
    void when_the_log_is_read_slowly_then_the_sessions_continue(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        try (SlowLog log = new SlowLog(primary)) {
            assertEquals(Set.of(CANCELED), runUntilTimeout(sessions(primary, 8), LOOP_THAT_LOGS));
            assertEquals(0, log.count(FAULT));
        }
        assertEquals(epoch, cluster.epoch());
    }

    /** The logger needs most of a minute for each message, and reads no other message meanwhile. */
    @Test
    void when_large_messages_are_read_slowly_then_the_sessions_continue(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        cluster.makeLeader(primary);
        long worker = primary.worker();
        primary.set("pgraft.log_level", "info");
        try (Session writer = primary.connect();
                SlowLog log = new SlowLog(primary)) {
            writer.run("CREATE TABLE item (number int)");
            List<Session> sessions = sessions(primary, 8);
            CompletableFuture<Set<String>> ends = CompletableFuture.supplyAsync(() -> runUntilTimeout(
                    sessions, "DO $$ BEGIN LOOP RAISE LOG '%', repeat('x', 4000000); END LOOP; END $$"));
            for (int second = 0; second < 16; second++) {
                writer.run("INSERT INTO item SELECT 1 FROM pg_sleep(1)");
                // The leader logs that the lease has expired, and must still answer the next request.
                writer.run("SELECT pgraft_lease_grant('2s')");
            }
            assertEquals(epoch, cluster.epoch());
            log.readFast();
            assertEquals(Set.of(CANCELED), ends.get());
        } finally {
            primary.unset("pgraft.log_level");
            primary.reload();
        }
        assertEquals(worker, primary.worker());
    }

    /** systemd gives a service such a socket. It wakes writers only when three quarters of its buffer are free. */
    @Test
    void when_the_log_is_a_socket_that_is_read_slowly_then_the_sessions_continue() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of());
        closeAfterTest(cluster.cluster());
        String launcher = Files.readString(Path.of("tests/faults/socket_log.pl"));
        cluster.nodes().forEach(node -> node.setLauncher(List.of("perl", "-e", launcher)));
        cluster.form();
        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        String slow = primary.host().directory() + "/server.log.slow";
        try (Session writer = primary.connect()) {
            writer.run("CREATE TABLE item (number int)");
            List<Session> sessions = sessions(primary, 4);
            primary.write(slow, "");
            CompletableFuture<Set<String>> ends =
                    CompletableFuture.supplyAsync(() -> runUntilTimeout(sessions, LOOP_THAT_LOGS));
            for (int second = 0; second < 16; second++) {
                writer.run("INSERT INTO item SELECT 1 FROM pg_sleep(1)");
            }
            primary.host().run("rm", slow).orFail("rm");
            assertEquals(Set.of(CANCELED), ends.get());
        }
        assertEquals(epoch, cluster.epoch());
    }

    @Test
    void when_the_log_is_no_longer_read_then_a_standby_takes_over_and_the_history_says_why(FailoverCluster cluster)
            throws Exception {
        TestNode primary = cluster.primary();
        CompletableFuture<Set<String>> ends;
        try (SlowLog log = new SlowLog(primary)) {
            List<Session> sessions = sessions(primary, 8);
            primary.expectFailure();
            log.stopReading();
            ends = CompletableFuture.supplyAsync(() -> runUntilTimeout(sessions, LOOP_THAT_LOGS));
            TestNode standby = cluster.cluster().others(primary).get(0);
            Await.until(
                    "the history has the failover",
                    () -> standby.truth(
                            "SELECT count(*) > 0 FROM pgraft.failover_history WHERE old_primary = ? AND reason ="
                                    + " 'unusable'",
                            primary.name()));
        }
        ends.get();
        cluster.awaitStreaming();
    }

    /** Each of these loops takes snapshots, and most of the time one of them has to wait for the CPU meanwhile. */
    @Test
    void when_many_loops_share_one_cpu_then_the_sessions_continue(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        long epoch = cluster.epoch();
        long faults = primary.logged(FAULT);
        List<Session> sessions = sessions(primary, 80);
        List<String> command = new ArrayList<>(List.of("sh", "-ec", """
            cpu=$(sed -nE 's/^Cpus_allowed_list:\\s*([0-9]+).*/\\1/p' /proc/self/status)
            for pid; do taskset -pc "$cpu" "$pid"; renice -n 15 -p "$pid"; done
            """, "sh"));
        for (Session session : sessions) {
            command.add(session.text("SELECT pg_backend_pid()"));
        }
        primary.host().run(command.toArray(String[]::new)).orFail("moving the sessions to one CPU");

        assertEquals(
                Set.of(CANCELED),
                runUntilTimeout(sessions, "DO $$ DECLARE t timestamptz; BEGIN LOOP t := now(); END LOOP; END $$"));
        assertEquals(faults, primary.logged(FAULT));
        assertEquals(epoch, cluster.epoch());
    }

    /** In a flood of connections, the probe can wait a long time for a place in the queue of the postmaster. */
    @Test
    void when_only_other_clients_can_connect_then_the_primary_stays(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        long faults = primary.logged(FAULT);
        long probe = primary.processes().stream()
                .filter(pid -> primary.host()
                        .run("cat", "/proc/" + pid + "/cmdline")
                        .text()
                        .contains("pgraft probe"))
                .findFirst()
                .orElseThrow();
        // it sleeps only in the step that connects
        primary.host()
                .run(
                        "sh",
                        "-c",
                        "until grep -q '^State:.S' /proc/$1/status; do sleep 0.01; done; kill -STOP $1",
                        "sh",
                        Long.toString(probe))
                .orFail("stopping the probe");
        try {
            String start = primary.text("SELECT extract(epoch FROM now())");
            Await.until(
                    "clients have connected for a while",
                    () -> primary.truth(
                            "SELECT now() > to_timestamp(?::float8) + ?::interval FROM pg_sleep(0.5)",
                            start,
                            BUSY_TIME));
        } finally {
            primary.signal(probe, "CONT");
        }
        assertEquals(faults, primary.logged(FAULT));
    }

    private static List<Session> sessions(TestNode node, int count) throws SQLException {
        List<Session> sessions = new ArrayList<>();
        while (sessions.size() < count) {
            Session session = node.connect();
            session.run("SET statement_timeout = '" + BUSY_TIME + "'");
            sessions.add(session);
        }
        return sessions;
    }

    /** Runs an endless statement in all sessions, and closes them. Returns the SQLSTATEs with which it has ended. */
    private static Set<String> runUntilTimeout(List<Session> sessions, String sql) {
        try {
            return Set.copyOf(TestCluster.inParallel(sessions, session -> {
                try (session) {
                    return session.failure(sql).getSQLState();
                }
            }));
        } catch (Exception e) {
            throw new IllegalStateException("could not run the statements", e);
        }
    }

    /** Lets the logger write to a program that reads 80 kB per second. */
    private static final class SlowLog implements AutoCloseable {
        private static final String READER = """
            cd "$1"
            rm -f slow.*
            mkfifo slow.pipe
            touch slow.on slow.log
            (
              exec <slow.pipe
              while [ -f slow.on ]; do
                [ -f slow.stopped ] || dd bs=4096 count=1 status=none
                sleep 0.05
              done
              exec cat
            ) >>slow.log 2>&1 </dev/null &
            """;

        private final TestNode node;
        private final String files;

        SlowLog(TestNode node) throws InterruptedException {
            this.node = node;
            files = node.host().directory() + "/slow";
            node.host().run("sh", "-ec", READER, "sh", node.host().directory()).orFail("starting the reader");
            logTo("slow.pipe");
            Await.until(
                    "the logger uses the pipe",
                    () -> node.text("SELECT pg_current_logfile()").endsWith("slow.pipe"));
        }

        private void logTo(String file) {
            node.set("log_filename", file);
            node.reload();
        }

        void readFast() {
            node.host().run("rm", "-f", files + ".on").orFail("rm");
        }

        void stopReading() {
            node.write(files + ".stopped", "");
        }

        /** How many lines contain a text. */
        long count(String text) {
            String log = node.host().run("cat", files + ".log").orFail("cat").text();
            assertTrue(log.contains("xxx"), "the reader receives the messages");
            return log.lines().filter(line -> line.contains(text)).count();
        }

        @Override
        public void close() {
            logTo("server.log");
            readFast();
        }
    }
}
