package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.scenarios.Step.inBackground;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Output;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.failover.ClientOperations.Operation;
import org.pgraft.scenarios.failover.ClientOperations.Port;
import org.postgresql.PGConnection;
import org.postgresql.copy.CopyOut;

/** For its clients, the pooler behaves like PostgreSQL, or its page names the difference. */
final class PoolerClientsTest extends ClusterTest {
    private static final String RESUMED = "letting the poolers resume";
    private static final String NOT_READY = "closing although the pooler";

    /** psycopg prepares a statement at its sixth execution. */
    private static final String APPLICATION = """
        import psycopg
        with psycopg.connect() as connection:
            for i in range(10):
                columns = len(connection.execute('SELECT * FROM item').description)
                connection.commit()
        print(columns)
        """;

    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster();

    private FailoverCluster cluster;
    private TestPooler pooler;
    private TestNode primary;

    @BeforeEach
    void startPooler(FailoverCluster shared) throws Exception {
        cluster = shared;
        pooler = TestPooler.started(cluster);
        primary = cluster.primary();
        try (Session session = pooler.connect()) {
            session.run("CREATE TABLE item (name text UNIQUE); CREATE SEQUENCE counter");
        }
        cluster.awaitReplay();
    }

    @AfterEach
    void stopPooler() {
        if (pooler != null) {
            pooler.close();
        }
    }

    @Test
    @Tag("ci")
    @Tag("containers")
    void when_operations_run_directly_and_through_both_ports_then_the_page_lists_each_difference() throws Exception {
        assumeTrue(pooler.preparesStatements(), "PgBouncer is too old");
        primary.host()
                .run("sed", "-i", "1i host all special all scram-sha-256", primary.data() + "/pg_hba.conf")
                .orFail("sed");
        primary.reload();
        List<List<String>> table = differences();
        List<String> mismatches = new ArrayList<>();
        for (Operation operation : ClientOperations.ALL) {
            String direct = outcome(
                    operation, (user, password, database) -> pooler.connectDirectly(primary, user, password, database));
            List<String> pooled =
                    List.of(outcome(operation, pooler::connect), outcome(operation, pooler::connectForSession));
            for (int i = 0; i < pooled.size(); i++) {
                int column = i + 1;
                boolean listed = table.stream()
                        .anyMatch(row -> row.get(0).contains(operation.name())
                                && !row.get(column).equals("works"));
                if (listed == direct.equals(pooled.get(i))) {
                    mismatches.add("%s is %s in column %d; directly: %s; pooled: %s"
                            .formatted(operation.name(), listed ? "listed" : "missing", column, direct, pooled.get(i)));
                }
            }
        }
        for (List<String> row : table) {
            if (ClientOperations.ALL.stream().noneMatch(operation -> row.get(0).contains(operation.name()))) {
                mismatches.add("no operation for " + row.get(0));
            }
        }
        assertEquals("", String.join("\n", mismatches));
    }

    private String outcome(Operation operation, Port port) throws Exception {
        return new ClientOperations(port, primary).outcome(operation);
    }

    /** The cells of the table in the page, without its heading. */
    private static List<List<String>> differences() throws IOException {
        return Files.readAllLines(Path.of("docs/how-to/pooler.md")).stream()
                .dropWhile(line -> !line.equals("## Differences from PostgreSQL"))
                .dropWhile(line -> !line.startsWith("|---"))
                .skip(1)
                .takeWhile(line -> line.startsWith("|"))
                .map(line -> List.of(line.substring(2).split(" \\| ")))
                .toList();
    }

    @Test
    @Tag("containers")
    void when_a_migration_adds_a_column_then_one_call_lets_new_processes_work_through_all_poolers() throws Exception {
        assumeTrue(pooler.preparesStatements(), "PgBouncer is too old");
        primary.rows("GRANT EXECUTE ON FUNCTION pgraft_pooler_reconnect TO app");
        try (TestPooler second = pooler.startSecond();
                Session migration = pooler.connectForSession();
                Session reader = pooler.connectForReads();
                Session open = second.connect()) {
            open.run("BEGIN; SELECT 1");
            assertEquals("1", runApplication(pooler).text().strip());
            assertEquals("1", runApplication(second).text().strip());
            reader.run("SELECT * FROM item");
            for (TestNode standby : cluster.standbys()) {
                standby.rows("SELECT pg_wal_replay_pause()");
            }

            migration.run("BEGIN; ALTER TABLE item ADD price int DEFAULT 3; INSERT INTO item VALUES ('tent')");
            migration.run("SAVEPOINT early");
            assertEquals(
                    "25001",
                    migration.failure("SELECT pgraft_pooler_reconnect()").getSQLState());
            migration.run("ROLLBACK TO early; COMMIT");
            assertTrue(runApplication(second).text().contains("cached plan must not change result type"));

            assertEquals(2, migration.number("SELECT pgraft_pooler_reconnect()"));
            assertEquals("2", runApplication(pooler).text().strip());
            assertEquals("2", runApplication(second).text().strip());
            try (Session later = pooler.connectForReads()) {
                assertEquals(List.of(List.of("tent", "3")), later.rows("SELECT * FROM item"));
                for (TestNode standby : cluster.standbys()) {
                    standby.rows("SELECT pg_wal_replay_resume()");
                }
                pooler.await("reads use standbys again", () -> later.truth("SELECT pg_is_in_recovery()"));
                assertEquals(List.of(List.of("tent", "3")), later.rows("SELECT * FROM item"));
                assertEquals(
                        "25006",
                        later.failure("SELECT pgraft_pooler_reconnect()").getSQLState());
            }
            open.run("COMMIT");
        } finally {
            primary.rows("REVOKE EXECUTE ON FUNCTION pgraft_pooler_reconnect FROM app");
        }
    }

    private static Output runApplication(TestPooler through) {
        List<String> command = new ArrayList<>(List.of("env"));
        command.addAll(through.environment());
        command.addAll(List.of("/usr/bin/python3", "-c", APPLICATION));
        return through.machine().host().run(command.toArray(String[]::new));
    }

    @Test
    void when_poolers_reconnect_under_load_then_no_client_sees_an_error() throws Exception {
        TableLoad load = TableLoad.through(pooler, 4, 0, running -> {
            for (int i = 0; i < 30; i++) {
                assertEquals(1, primary.number("SELECT pgraft_pooler_reconnect()"));
                running.awaitMore(i % 3);
            }
        });
        assertEquals(List.of(), load.errors(), pooler::log);
        try (Session session = pooler.connect()) {
            assertEquals(
                    "42501", session.failure("SELECT pgraft_pooler_reconnect()").getSQLState());
        }
    }

    /** For the agent, its first route is a new primary. After a start, PgBouncer can have clients a second earlier. */
    @Test
    void when_clients_reach_pgbouncer_before_the_agent_does_then_they_stay_connected() throws Exception {
        try (Session session = pooler.connectForSession();
                Session open = pooler.connect()) {
            open.run("BEGIN; INSERT INTO item VALUES ('tent')");
            pooler.changeState("mkdir hidden && mv .s.PGSQL.*[0-9] hidden && rm *.servers");
            String waiting = "sessions: waiting for PgBouncer to start";
            int before = pooler.logged(waiting);
            pooler.signal("agent", "KILL");
            pooler.await("the agent has its first route", () -> pooler.logged(waiting) > before);
            assertEquals(1, primary.number("SELECT pgraft_pooler_reconnect()"));

            pooler.changeState("mv hidden/.s.PGSQL.* .");
            pooler.await("all PgBouncers reconnect", () -> pooler.logged("RECONNECT command") == 3);
            // When the next call has reached them, the agent has done everything for the first.
            primary.rows("SELECT pgraft_pooler_reconnect()");
            pooler.await("they reconnect again", () -> pooler.logged("RECONNECT command") == 6);

            open.run("COMMIT");
            assertEquals("tent", session.text("SELECT name FROM item"));
        }
    }

    @Test
    void when_reads_are_canceled_then_each_request_reaches_the_standby_of_its_statement() throws Exception {
        try (Session reader = pooler.connectForReads();
                Statement statement = reader.connection().createStatement()) {
            statement.setQueryTimeout(1);
            for (int i = 0; i < 4; i++) {
                SQLException error = assertThrows(SQLException.class, () -> statement.execute("SELECT pg_sleep(30)"));
                assertEquals("57014", error.getSQLState());
            }
        }
    }

    @Test
    void when_an_option_is_refused_then_a_setting_of_the_role_takes_its_place() throws Exception {
        SQLException refused = assertThrows(
                SQLException.class,
                () -> pooler.connectForSession("app", "secret", "postgres?options=-c%20lock_timeout%3D7s"));
        assertTrue(refused.getMessage().contains("unsupported startup parameter"), refused::getMessage);

        try (Session session = pooler.connectForSession()) {
            session.run("ALTER ROLE app SET lock_timeout = '7s'");
        }
        try (Session session = pooler.connectForSession()) {
            assertEquals("7s", session.text("SHOW lock_timeout"));
        }
        primary.rows("SELECT pgraft_pooler_reconnect()");
        try (Session session = pooler.connect()) {
            assertEquals("7s", session.text("SHOW lock_timeout"));
        }
    }

    /** The data exceeds the buffers of the sockets, so each sender sees a closed window. */
    @Test
    @Tag("containers")
    void when_a_server_or_a_client_does_not_read_for_a_while_then_their_copies_continue() throws Exception {
        assumeTrue(pooler.canEndClients(), "PgBouncer is too old");
        String rows = "locked\t\n" + ("\\N\t" + "x".repeat(1000) + "\n").repeat(30_000);
        String large = "COPY (SELECT repeat('x', 1000) FROM generate_series(1, 60000)) TO STDOUT";
        try (Session holder = pooler.connect();
                Session writer = pooler.connect();
                Session sessionWriter = pooler.connectForSession();
                Session reader = pooler.connect();
                Session sessionReader = pooler.connectForSession()) {
            holder.run("ALTER TABLE item ADD filler text");
            holder.run("BEGIN; INSERT INTO item VALUES ('1locked'), ('2locked')");
            Future<Void> first = inBackground(() -> copyIn(writer, "1" + rows));
            Future<Void> second = inBackground(() -> copyIn(sessionWriter, "2" + rows));
            List<CopyOut> dumps = List.of(
                    driver(reader).getCopyAPI().copyOut(large),
                    driver(sessionReader).getCopyAPI().copyOut(large));
            pooler.await("all have waited for longer than a lost server takes", () -> primary.truth("""
                SELECT count(*) = 4 FROM pg_stat_activity
                 WHERE query LIKE 'COPY%' AND state = 'active' AND query_start < now() - interval '9s'
                """));

            holder.run("ROLLBACK");
            first.get();
            second.get();
            for (CopyOut dump : dumps) {
                while (dump.readFromCopy() != null) {
                    assertTrue(dump.isActive());
                }
                assertEquals(60_000, dump.getHandledRowCount());
            }
        }
    }

    private static void copyIn(Session session, String rows) throws SQLException, IOException {
        driver(session).getCopyAPI().copyIn("COPY item FROM STDIN", new StringReader(rows));
    }

    private static PGConnection driver(Session session) throws SQLException {
        return session.connection().unwrap(PGConnection.class);
    }

    /** No other primary appears. The statements are never acknowledged by TCP, so no keepalive is sent. */
    @Test
    @Tag("ci")
    void when_the_servers_are_lost_then_clients_that_have_just_sent_a_statement_get_an_error() throws Exception {
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        try (Session writer = pooler.connect();
                Session reader = pooler.connectForReads();
                Session session = pooler.connectForSession();
                Session idle = pooler.connect()) {
            List<Session> busy = List.of(writer, reader, session);
            for (Session each : busy) {
                each.run("BEGIN; SELECT 1");
            }
            cluster.nodes()
                    .forEach(node ->
                            node.host().dropFrom(List.of(pooler.machine().host())));
            long lost = System.nanoTime();
            List<Future<Void>> statements = busy.stream()
                    .map(each -> inBackground(() -> each.run("SELECT 1")))
                    .toList();
            for (Future<Void> statement : statements) {
                pooler.await("the client has an answer", statement::isDone);
                assertThrows(ExecutionException.class, statement::get);
            }
            System.out.println("clients were released after " + (System.nanoTime() - lost) / 1_000_000 + " ms");

            cluster.nodes().forEach(node -> node.host().heal());
            idle.run("INSERT INTO item VALUES ('later')");
        }
    }

    /** PgBouncer looks up the password on a connection that it already has. */
    @Test
    void when_the_primary_is_lost_during_a_login_then_the_client_does_not_wait_for_the_limit_of_logins()
            throws Exception {
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        pooler.connect().close();
        primary.host().dropFrom(List.of(pooler.machine().host()));
        Future<Void> login = inBackground(() -> pooler.connect().close());
        primary.host()
                .isolateFrom(cluster.standbys().stream().map(TestNode::host).toList());
        cluster.successorOf(primary);

        pooler.await("the client has an answer", login::isDone);
        assertEquals(0, pooler.logged("client_login_timeout"), pooler::log);
        pooler.connect().close();
    }

    @Test
    @Tag("ci")
    void when_a_server_is_frozen_for_a_while_then_its_transactions_continue() throws Exception {
        TestNode standby;
        try (Session reader = pooler.connectForReads()) {
            reader.run("BEGIN");
            String name = reader.text("SHOW cluster_name");
            standby = cluster.nodes().stream()
                    .filter(node -> node.name().equals(name))
                    .findAny()
                    .orElseThrow();
            cluster.pause(standby);
            Future<Void> statement = inBackground(() -> reader.run("SELECT 1"));
            // The agent probes the server before it tries to log in again.
            pooler.await(
                    "the agent has failed twice",
                    () -> pooler.logged(standby.host().clientAddress() + ": The connection attempt failed") > 0);
            assertFalse(statement.isDone(), pooler::log);
            cluster.resume(standby);
            statement.get();
        }
    }

    @Test
    void when_a_transaction_needs_a_second_connection_then_the_switchover_lets_it_finish() throws Exception {
        long ended = primary.logged(NOT_READY);
        long resumed = primary.logged(RESUMED);
        try (Session outer = pooler.connect();
                Session inner = pooler.connect()) {
            outer.run("BEGIN; INSERT INTO item VALUES ('order')");
            primary.rows("SELECT pgraft_switchover()");
            pooler.await("the pooler pauses", () -> pooler.logged(": closing") > 0);
            inner.run("INSERT INTO item VALUES ('audit')");
            outer.run("COMMIT");

            assertNotEquals(primary, cluster.successorOf(primary));
            assertEquals(2, inner.number("SELECT count(*) FROM item"));
        }
        assertTrue(primary.logged(RESUMED) > resumed);
        assertEquals(ended, primary.logged(NOT_READY));
    }

    @Test
    void when_a_report_runs_on_a_standby_then_the_switchover_does_not_wait_for_it() throws Exception {
        long resumed = primary.logged(RESUMED);
        try (Session reader = pooler.connectForReads()) {
            reader.run("BEGIN; SELECT 1");
            primary.rows("SELECT pgraft_pooler_reconnect()");
            cluster.switchOver(primary);
        }
        assertEquals(resumed, primary.logged(RESUMED));
    }

    @Test
    void when_the_primary_is_stopped_then_it_pauses_the_poolers_only_once() throws Exception {
        long ended = primary.logged(NOT_READY);
        long resumed = primary.logged(RESUMED);
        try (Session open = pooler.connect()) {
            open.run("BEGIN; INSERT INTO item VALUES ('open')");
            cluster.stop(primary, "fast");
            assertThrows(SQLException.class, () -> open.run("COMMIT"));
        }
        assertEquals(resumed, primary.logged(RESUMED));
        assertEquals(ended + 1, primary.logged(NOT_READY));
    }
}
