package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;
import org.postgresql.PGConnection;

/** A primary whose lease was not renewed in time serves only operators. */
@Tag("ci")
final class FencingTest extends ClusterTest {
    private static final String FENCED = "57P03";
    private static final String INSERT = "INSERT INTO item SELECT count(*) + 1 FROM item";

    private static FailoverCluster cluster;
    private static TestNode primary;

    @BeforeAll
    static void start() throws Exception {
        cluster = FailoverCluster.started(Map.of());
        primary = cluster.primary();
        primary.rows("CREATE TABLE item (number int PRIMARY KEY)");
        primary.rows(INSERT);
        // the fenced server stays the primary
        primary.rows("SELECT pgraft_failover_pause()");
    }

    @AfterAll
    static void end() {
        if (cluster != null) {
            cluster.cluster().close();
        }
    }

    /** Waits until the server admits clients only for reading. */
    private static void awaitFence() throws InterruptedException {
        Await.until(
                "the server is fenced",
                () -> primary.text("SHOW transaction_read_only").equals("on"));
    }

    private static void awaitWrites() throws InterruptedException {
        Await.until("the server accepts writes", () -> {
            primary.rows(INSERT);
            return true;
        });
    }

    /** Asserts that libpq connects to the second server, although it tries the first one before. */
    private static void assertSkipped(TestNode first, TestNode second, String... attributes) {
        List<TestNode> servers = List.of(first, second);
        String hosts = servers.stream().map(node -> node.host().address()).collect(Collectors.joining(","));
        String ports =
                servers.stream().map(node -> "" + node.host().serverPort()).collect(Collectors.joining(","));
        for (String wanted : attributes) {
            // the operator can log in to a fenced server, the application cannot
            for (String user : List.of("postgres", "app")) {
                String target = "host=" + hosts + " port=" + ports + " dbname=postgres user=" + user
                        + " target_session_attrs=" + wanted;
                String found = second.host()
                        .run(
                                second.host().binaries() + "/psql",
                                "--no-psqlrc",
                                "--no-align",
                                "--tuples-only",
                                "--command=SHOW cluster_name",
                                target)
                        .orFail("psql")
                        .text()
                        .strip();
                assertEquals(second.name(), found, target);
            }
        }
    }

    private static void assertFenced(Session session, String statement) {
        assertEquals(FENCED, session.failure(statement).getSQLState(), statement);
    }

    @Test
    void when_the_lease_was_not_renewed_then_no_way_to_read_or_write_remains_except_for_operators() throws Exception {
        long worker = primary.worker();
        try (Session commit = primary.connect();
                Session cursor = primary.connect();
                Session prepared = primary.connect();
                Session functionCall = primary.connect()) {
            commit.run("BEGIN");
            commit.run("INSERT INTO item VALUES (1000)");
            cursor.run("BEGIN");
            cursor.run("DECLARE items CURSOR FOR SELECT * FROM item");
            prepared.run("PREPARE items AS SELECT * FROM item");
            primary.signal(worker, "STOP");
            awaitFence();

            assertFenced(commit, "COMMIT");
            assertFenced(cursor, "FETCH items");
            assertFenced(prepared, "EXECUTE items");
            SQLException error = assertThrows(
                    SQLException.class,
                    () -> functionCall
                            .connection()
                            .unwrap(PGConnection.class)
                            .getLargeObjectAPI()
                            .createLO());
            assertEquals(FENCED, error.getSQLState());
        }
        for (String statement :
                new String[] {"SELECT 1", "TABLE item", INSERT, "COPY item TO '/dev/null'", "DO 'BEGIN END'"}) {
            try (Session session = primary.connect()) {
                assertFenced(session, statement);
            }
        }
        assertThrows(SQLException.class, () -> cluster.connect().close(), "drivers do not take it for the primary");

        try (Session operator = primary.connect()) {
            assertEquals("on", operator.text("SHOW in_hot_standby"), "libpq does not take it for the primary");
            operator.run("SELECT * FROM pgraft.cluster_info");
            operator.run("SELECT pgraft_get_version()");
            operator.run("""
                SELECT pgraft_get_nodes(), pgraft_get_nodes_from_raft(), pgraft_get_cluster_status(),
                  pgraft_get_applied_index(), pgraft_log_get_stats(), pgraft_log_get_replication_status()\
                """);
            operator.run("SELECT endpoint, count(*) FROM pgraft.endpoint_status GROUP BY endpoint");
            operator.run("SELECT * FROM pg_hba_file_rules, pg_file_settings");
            operator.run("SELECT pg_reload_conf()");
            assertFenced(operator, "SELECT pg_reload_conf(), pg_read_file('postgresql.conf')");
        }
        try (Session operator = primary.connect()) {
            operator.run("SET pgraft.fence_reads = off");
            assertEquals(0, operator.number("SELECT count(*) FROM item WHERE number = 1000"));
            assertFenced(operator, INSERT);
        }
        primary.signal(worker, "CONT");
        awaitWrites();
    }

    @Test
    void when_the_majority_was_lost_and_returns_then_sessions_have_ended_and_later_ones_can_write() throws Exception {
        try (Session idle = primary.connect()) {
            for (TestNode standby : cluster.cluster().others(primary)) {
                cluster.pause(standby);
            }
            Await.until("idle sessions end", () -> {
                try {
                    idle.connection().unwrap(PGConnection.class).getNotifications(1);
                    return false;
                } catch (SQLException e) {
                    return true;
                }
            });
        }
        awaitFence();
        Await.until(
                "an event reports it",
                () -> primary.truth("SELECT count(*) > 0 FROM pgraft.events WHERE kind = 'primary_fenced'"));
        Await.until(
                "the log explains it",
                () -> primary.log().contains("no primary is available: the cluster has no leader"));
        assertEquals(
                "3", Tool.through(primary).json(".members | length", "status"), "the command line shows the members");
        String findings = Tool.through(primary).run("doctor").text();
        assertTrue(
                findings.contains("the cluster has no leader") && !findings.contains("the server of --dsn"), findings);
        try (Session monitor = primary.connect()) {
            monitor.run("SET ROLE pg_monitor");
            String found = monitor.text("SELECT string_agg(problem, '; ') FROM pgraft_doctor()");
            assertTrue(found.contains("the cluster has no leader") && !found.contains("could not check"), found);
        }
        try (Session later = primary.connect()) {
            assertEquals("on", later.text("SHOW transaction_read_only"));
            for (TestNode standby : cluster.cluster().others(primary)) {
                cluster.resume(standby);
            }
            awaitWrites();
            later.run(INSERT);
            assertEquals("off", later.text("SHOW in_hot_standby"));
        }
    }

    @Test
    void when_another_server_has_taken_over_then_libpq_skips_the_fenced_one_and_later_finds_a_standby_there()
            throws Exception {
        // otherwise no standby could take over
        cluster.awaitRecordedQuorum();
        TestNode fenced = primary;
        fenced.rows("CREATE ROLE app LOGIN");
        fenced.rows("SELECT pgraft_failover_resume()");
        long worker = fenced.worker();
        fenced.signal(worker, "STOP");
        primary = Await.value("another server is the primary", cluster::primary, found -> !found.equals(fenced));
        assertSkipped(fenced, primary, "primary", "read-write");

        fenced.signal(worker, "CONT");
        cluster.awaitStreaming();
        cluster.awaitReplay();
        assertSkipped(primary, fenced, "standby", "read-only");
        primary.rows("SELECT pgraft_failover_pause()");
    }
}
