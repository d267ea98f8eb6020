package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.pgraft.scenarios.Step.inBackground;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.pgraft.harness.Await;
import org.pgraft.harness.DriverLoad;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.TestPooler;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Step;
import org.postgresql.PGConnection;

/** Applications use PgBouncer and its agent, while the primary changes. */
final class PoolerTest extends ClusterTest {
    private static final String NOT_READY = "closing although the pooler";
    private static final String REFUSED = "server login has been failing";
    private static final String PAUSED = "writes: new transactions wait";
    private static final int CLIENTS = 4;

    /** An open transaction keeps the pooler paused for as long as a test needs. */
    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of("pgraft.pooler_timeout", "30s"));

    private FailoverCluster cluster;
    private TestPooler pooler;
    private TestNode old;

    @BeforeEach
    void startPooler(FailoverCluster shared) throws Exception {
        cluster = shared;
        // The pooler must find the primary and the other standby.
        pooler = TestPooler.prepared(cluster).knowing(cluster.standbys().get(0));
        pooler.start("--max-lag", "3");
        old = cluster.primary();
        try (Session session = pooler.connect()) {
            session.run("CREATE TABLE item (name text)");
        }
    }

    @AfterEach
    void stopPooler() {
        if (pooler != null) {
            pooler.close();
        }
    }

    @Test
    void when_the_primary_changes_twice_and_all_servers_restart_then_no_driver_sees_an_error() throws Exception {
        assertEquals(0, pooler.logged("could not") + pooler.logged("ERROR"), pooler::log);
        assertNoErrors(2);
    }

    @Test
    @Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void when_the_primary_changes_twenty_times_and_all_servers_restart_then_no_driver_sees_an_error() throws Exception {
        assertNoErrors(20);
    }

    private void assertNoErrors(int switchovers) throws Exception {
        DriverLoad drivers = DriverLoad.started(pooler);
        TableLoad load = TableLoad.through(pooler, CLIENTS, 10, running -> {
            for (int i = 0; i < switchovers; i++) {
                cluster.awaitRecordedQuorum();
                cluster.switchOver(cluster.primary());
                running.awaitMore(20);
            }
            try (Session reader = pooler.connectForReads()) {
                Future<Void> reads = inBackground(() -> read(reader));
                restartAll(running);
                assertFalse(reads.isDone(), pooler::log);
                reads.cancel(true);
            }
        });
        drivers.stopAndAssertKept();
        assertEquals(Map.of(), drivers.errors(), pooler::log);
        assertEquals(List.of(), load.errors(), pooler::log);
        load.assertKept();
    }

    private static void read(Session reader) throws SQLException {
        while (!Thread.interrupted()) {
            reader.run("SELECT pg_sleep(0.05)");
        }
    }

    private void restartAll(TableLoad load) throws Exception {
        List<TestNode> order = new ArrayList<>(cluster.standbys());
        order.add(cluster.primary());
        for (TestNode node : order) {
            cluster.awaitRecordedQuorum();
            pooler.awaitConnected();
            cluster.stop(node, "fast");
            load.awaitMore(20);
            cluster.start(node);
        }
    }

    /** Otherwise another member could stop too, although the majority needs it. */
    @Test
    void when_a_shutdown_waits_for_a_pooler_then_the_server_no_longer_counts_as_working() throws Exception {
        TestNode standby = cluster.standbys().getFirst();
        String status = "SELECT concat_ws(': ', state, detail) FROM pgraft.failover_status WHERE name = ?";
        try (Session open = begin()) {
            Future<Void> shutdown = inBackground(() -> cluster.stop(old, "fast"));
            Await.value(
                    "the others know", () -> standby.text(status, old.name()), "waiting: waiting to shut down"::equals);
            open.connection().commit();
            shutdown.get();
        }
    }

    @Test
    void when_two_poolers_run_then_a_switchover_waits_for_both_and_no_client_sees_an_error() throws Exception {
        try (TestPooler second = pooler.startSecond();
                Session idle = second.connect()) {
            try (Session open = begin()) {
                pauseForSwitchover(pooler, second);
                Future<Void> waiting = insert(idle, "waited");
                awaitReport(old, "waiting_clients = 1");
                open.connection().commit();
                waiting.get();
            }
            DriverLoad drivers = DriverLoad.started(second);
            TableLoad load = TableLoad.through(pooler, CLIENTS, 10, running -> {
                for (int i = 0; i < 3; i++) {
                    cluster.awaitRecordedQuorum();
                    cluster.switchOver(cluster.primary());
                    drivers.awaitCommits();
                    running.awaitMore(20);
                }
            });
            drivers.stopAndAssertKept();
            assertEquals(Map.of(), drivers.errors(), second::log);
            assertEquals(List.of(), load.errors(), pooler::log);
            load.assertKept();
        }
    }

    @Test
    @Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void when_the_primary_crashes_ten_times_then_only_transactions_in_flight_fail() throws Exception {
        DriverLoad drivers = DriverLoad.started(pooler);
        TableLoad load = TableLoad.through(pooler, CLIENTS, 0, running -> {
            for (int i = 0; i < 10; i++) {
                running.awaitMore(100);
                TestNode primary = cluster.primary();
                int pauses = pooler.logged(PAUSED);
                cluster.kill(primary);
                // Until the agent knows of the crash, new transactions can fail, too. On a busy machine, the processes
                // take long to end.
                pooler.await("the agent pauses", () -> pooler.logged(PAUSED) > pauses);
                int refused = pooler.logged(REFUSED);
                int before = running.errors().size();
                Map<String, List<String>> earlier = drivers.errors();
                cluster.primary();
                running.awaitMore(100);
                drivers.awaitCommits();
                assertEquals(refused, pooler.logged(REFUSED), pooler::log);
                // Each client had at most one transaction in flight at the pause.
                assertTrue(running.errors().size() - before <= CLIENTS, () -> running.errors() + "\n" + pooler.log());
                drivers.errors()
                        .forEach((driver, errors) -> assertTrue(
                                errors.size()
                                        <= earlier.getOrDefault(driver, List.of())
                                                        .size()
                                                + 1,
                                () -> errors + "\n" + pooler.log()));
                cluster.start(primary);
                cluster.awaitRecordedQuorum();
                pooler.awaitConnected();
            }
        });
        System.out.println(
                "JDBC: " + load.count() + " commits, " + load.errors().size() + " errors");
        System.out.println("refused before a pause: " + pooler.logged(REFUSED));
        drivers.stopAndAssertKept();
        load.assertKept();
        assertTrue(load.errors().stream().noneMatch(error -> error.startsWith("23505")), "a row was inserted twice");
    }

    /**
     * After a failed login, PgBouncer refuses the clients of a pool until a login succeeds. Here that takes a second.
     */
    @Test
    void when_a_login_to_the_crashed_primary_has_failed_then_no_client_is_refused_after_the_failover()
            throws Exception {
        pooler.configure("log_disconnections = 1");
        try (Session early = pooler.connect();
                Session late = pooler.connect()) {
            delayLogins("1");
            pooler.signal("agent", "STOP");
            cluster.kill(old);
            Future<Void> waiting = insert(early, "early");
            pooler.await("PgBouncer tries to log in", () -> pooler.logged("connect failed") > 0);
            int resumed = pooler.loggedForWrites("RESUME command");
            pooler.signal("agent", "CONT");
            pooler.await("the pause ends", () -> pooler.loggedForWrites("RESUME command") > resumed);
            late.run("INSERT INTO item VALUES ('late')");
            waiting.get();
        } finally {
            delayLogins("0");
        }
    }

    @Test
    void when_the_primary_hands_over_then_sessions_with_state_end_and_do_not_delay_it() throws Exception {
        long waits = old.logged(NOT_READY);
        try (Session session = pooler.connectForSession()) {
            session.run("LISTEN orders");
            session.run("CREATE TEMPORARY TABLE draft (name text)");
            try (Session other = pooler.connectForSession()) {
                assertEquals(0, other.number("SELECT count(*) FROM pg_listening_channels()"));
            }
            assertEquals("orders", session.text("SELECT pg_listening_channels()"));
            session.run("BEGIN; INSERT INTO draft VALUES ('open')");

            // Not even a PgBouncer that hangs matters.
            pooler.signal("sessions", "STOP");
            old.text("SELECT pgraft_switchover()");
            Await.until("another server is the primary", () -> !old.equals(cluster.primary()));
            pooler.signal("sessions", "CONT");

            assertEquals(waits, old.logged(NOT_READY));
            assertThrows(SQLException.class, () -> session.run("COMMIT"));
        }
        pooler.await("a new session writes", () -> {
            try (Session session = pooler.connectForSession()) {
                session.run("INSERT INTO item VALUES ('later')");
                return true;
            }
        });
    }

    @Test
    void when_the_primary_freezes_then_a_session_that_listens_ends_after_the_failover() throws Exception {
        try (Session session = pooler.connectForSession()) {
            session.run("LISTEN orders");
            cluster.pause(old);
            // A listener sends nothing, so it has no timeout.
            assertThrows(
                    SQLException.class,
                    () -> session.connection().unwrap(PGConnection.class).getNotifications(60_000));
        }
        pooler.await("a new session works", () -> {
            try (Session session = pooler.connectForSession()) {
                return !session.truth("SELECT pg_is_in_recovery()");
            }
        });
    }

    private void delayLogins(String seconds) {
        for (TestNode node : cluster.nodes()) {
            if (node != old) {
                node.set("pre_auth_delay", seconds);
                node.reload();
            }
        }
    }

    @Test
    @Tag("containers")
    void when_a_frozen_primary_holds_all_connections_then_only_their_transactions_fail() throws Exception {
        assumeTrue(pooler.canEndClients(), "PgBouncer is too old");
        pooler.configure("default_pool_size = 2");
        try (Session idle = pooler.connect();
                Session first = begin();
                Session second = begin()) {
            cluster.pause(old);
            Future<Void> hanging = insert(first, "hangs");
            assertNotEquals(old.name(), idle.text("SHOW cluster_name"));
            assertThrows(ExecutionException.class, hanging::get);
            assertThrows(SQLException.class, second.connection()::commit);
        } finally {
            cluster.resume(old);
        }
    }

    @Test
    void when_the_primary_crashes_then_only_open_transactions_fail_and_others_wait() throws Exception {
        TestNode standby = cluster.standbys().get(0);
        old.rows("SELECT pgraft_failover_pause()");
        try (Session open = begin();
                Session idle = pooler.connect()) {
            cluster.kill(old);
            awaitReport(standby, "paused");
            Future<Void> waiting = insert(idle, "waited");
            awaitReport(standby, "waiting_clients = 1");
            Await.until("failover is resumed", () -> standby.text("SELECT pgraft_failover_resume()") != null);
            waiting.get();
            assertThrows(SQLException.class, open.connection()::commit);
            assertEquals("waited", idle.text("SELECT name FROM item"));
        }
    }

    @Test
    void when_a_transaction_stays_open_beyond_the_limit_then_it_fails_in_the_fourth_pause() throws Exception {
        long logged = old.logged(NOT_READY);
        long resumed = old.logged("letting the poolers resume");
        try (Session open = begin();
                Session idle = pooler.connect()) {
            Future<Void> waiting = pauseAndInsert(idle);
            withTimeout("1s", () -> cluster.successorOf(old));
            waiting.get();
            assertThrows(SQLException.class, open.connection()::commit);
            assertEquals("waited", idle.text("SELECT name FROM item"));
        }
        assertEquals(logged + 1, old.logged(NOT_READY));
        assertEquals(resumed + 3, old.logged("letting the poolers resume"));
    }

    @Test
    @Tag("ci")
    void when_the_agent_is_killed_during_a_pause_then_clients_continue_on_the_new_primary() throws Exception {
        try (Session open = begin();
                Session idle = pooler.connect()) {
            Future<Void> waiting = pauseAndInsert(idle);
            pooler.signal("agent", "STOP");
            open.connection().commit();
            pooler.signal("agent", "KILL");
            waiting.get();
            assertNotEquals(old.name(), idle.text("SHOW cluster_name"));
            assertEquals(2, idle.number("SELECT count(*) FROM item"));
        }
    }

    /** A second agent keeps the primary waiting. */
    @Test
    void when_pgbouncer_restarts_during_a_pause_then_it_is_paused_again() throws Exception {
        try (Session otherAgent = old.connect()) {
            otherAgent.run("SELECT pgraft_pooler_poll('other')");
            pauseForSwitchover(pooler);
            pooler.signal("writes", "KILL");
            pooler.await(
                    "PgBouncer is paused again",
                    () -> pooler.log().matches("(?s).*writes has ended.*writes: new transactions wait.*"));
            Future<Void> waiting = inBackground(() -> {
                try (Session session = pooler.connect()) {
                    assertNotEquals(old.name(), session.text("SHOW cluster_name"));
                }
            });
            assertEquals("closing", otherAgent.text("SELECT state FROM pgraft_pooler_poll('other')"));
            otherAgent.run("SELECT pgraft_pooler_poll('other', drained => true)");
            waiting.get();
        }
    }

    @Test
    void when_a_switchover_is_canceled_then_clients_continue_on_the_same_primary() throws Exception {
        try (Session open = begin();
                Session idle = pooler.connect()) {
            Future<Void> waiting = pauseAndInsert(idle);
            old.rows("SELECT pgraft_failover_pause()");
            waiting.get();
            open.connection().commit();
            assertEquals(old.name(), idle.text("SHOW cluster_name"));
        }
        assertEquals(
                List.of(List.of("server_reopened"), List.of("server_closing")),
                old.rows("SELECT kind FROM pgraft.events WHERE kind IN ('server_closing', 'server_reopened') ORDER BY"
                        + " id DESC LIMIT 2"));
        old.rows("SELECT pgraft_failover_resume()");
    }

    /** The primary could not complete its shutdown, and no other server could take over. */
    @Test
    void when_the_standbys_stop_receiving_during_a_pause_then_the_switchover_is_postponed() throws Exception {
        long postponed = old.logged("postponing the switchover");
        PausedReceivers receivers;
        try (Session open = begin()) {
            pauseForSwitchover(pooler);
            receivers = PausedReceivers.of(cluster);
            open.connection().rollback();
        }
        try (Session session = pooler.connect()) {
            assertEquals(old.name(), session.text("SHOW cluster_name"));
            assertTrue(old.logged("postponing the switchover") > postponed);
            receivers.resume();
            pooler.await("another server is the primary", () -> !old.name().equals(session.text("SHOW cluster_name")));
        }
    }

    /** An agent that is too old for the state "closing" never reports that it is ready, either. */
    @Test
    void when_the_machine_of_a_pooler_is_lost_then_a_switchover_waits_only_for_the_limit() throws Exception {
        assumeTrue(cluster.cluster().isolationObstacle().isEmpty(), "the network cannot be cut");
        pooler.machine()
                .host()
                .isolateFrom(cluster.nodes().stream().map(TestNode::host).toList());
        try (Session oldAgent = old.connect()) {
            oldAgent.run("SELECT pgraft_pooler_poll('old')");
            withTimeout("500ms", () -> cluster.switchOver(old));
        }
        Await.until(
                "the servers forget the pooler",
                () -> cluster.primary().number("SELECT count(*) FROM pgraft.poolers") == 0);
        pooler.machine().host().heal();
        pooler.awaitConnected();
    }

    @Test
    void when_all_standbys_lag_then_the_primary_answers_reads_until_they_have_caught_up() throws Exception {
        List<TestNode> standbys = cluster.standbys();
        for (TestNode standby : standbys) {
            standby.rows("SELECT pg_wal_replay_pause()");
            Await.until(
                    "replay is paused",
                    () -> standby.text("SELECT pg_get_wal_replay_pause_state()").equals("paused"));
        }
        try (Session writer = pooler.connect();
                Session reader = pooler.connectForReads()) {
            insert(writer, "new").get();
            pooler.await("the row is read", () -> reader.number("SELECT count(*) FROM item") == 1);
            assertEquals(old.name(), reader.text("SHOW cluster_name"));
            standbys.get(0).rows("SELECT pg_wal_replay_resume()");
            pooler.await(
                    "the standby answers",
                    () -> reader.text("SHOW cluster_name")
                            .equals(standbys.get(0).name()));
            standbys.get(1).rows("SELECT pg_wal_replay_resume()");
        }
    }

    /** PgBouncer logs in to servers with the keys from the last login of a client, which no longer match. */
    @Test
    void when_a_password_has_changed_then_its_clients_get_an_error_after_a_switchover() throws Exception {
        old.rows("CREATE ROLE rotated LOGIN PASSWORD 'before' IN ROLE app");
        for (TestNode node : cluster.nodes()) {
            node.host()
                    .run("sed", "-i", "1i host all rotated all scram-sha-256", node.data() + "/pg_hba.conf")
                    .orFail("sed");
            node.reload();
        }
        try (Session stale = pooler.connect("rotated", "before", "postgres");
                Session other = pooler.connect();
                Session open = begin()) {
            old.rows("ALTER ROLE rotated PASSWORD 'after'");
            Future<Void> continues = pauseAndInsert(other);
            Future<Void> fails = inBackground(() -> stale.run("SELECT 1"));
            awaitReport(old, "waiting_clients = 2");
            open.connection().commit();
            pooler.await("the client with the old password has an answer", fails::isDone);
            assertThrows(ExecutionException.class, fails::get);
            // PgBouncer 1.24 sends the error by itself. With older versions, the wait must not simply time out.
            assertTrue(
                    pooler.canEndClients() || pooler.logged("fail, so waiting clients get an error") > 0, pooler::log);
            continues.get();
            other.run("SELECT 1");
        }
        pooler.await("the new password works", () -> {
            try (Session fresh = pooler.connect("rotated", "after", "postgres")) {
                return fresh.truth("SELECT NOT pg_is_in_recovery()");
            }
        });
    }

    private static Future<Void> insert(Session session, String name) {
        return inBackground(() -> session.run("INSERT INTO item VALUES (?)", name));
    }

    /** Returns a session with an open transaction. */
    private Session begin() throws SQLException {
        Session session = pooler.connect();
        session.connection().setAutoCommit(false);
        session.run("INSERT INTO item VALUES ('open')");
        return session;
    }

    /**
     * Orders a switchover, for which an open transaction must be in the way. Returns when another transaction waits.
     */
    private Future<Void> pauseAndInsert(Session idle) throws Exception {
        pauseForSwitchover(pooler);
        Future<Void> waiting = insert(idle, "waited");
        awaitReport(old, "waiting_clients = 1");
        return waiting;
    }

    /**
     * Orders a switchover, and returns when the poolers have paused for it. A pause alone does not show this. On a busy
     * machine, the primary lease can expire during the transfer of the Raft leadership, which causes a short pause
     * before.
     */
    private void pauseForSwitchover(TestPooler... poolers) throws Exception {
        old.rows("SELECT pgraft_switchover()");
        for (TestPooler each : poolers) {
            each.await("the agent sees that the primary closes", () -> each.logged(": closing") > 0);
        }
        pooler.await(
                "all are paused",
                () -> old.number("SELECT count(*) FROM pgraft.poolers WHERE paused") == poolers.length);
    }

    private void awaitReport(TestNode node, String condition) throws InterruptedException {
        pooler.await(
                "the agent reports " + condition,
                () -> node.truth("SELECT count(*) = 1 FROM pgraft.poolers WHERE " + condition));
    }

    private void withTimeout(String timeout, Step step) throws Exception {
        old.set("pgraft.pooler_timeout", timeout);
        old.reload();
        step.run();
        old.set("pgraft.pooler_timeout", "30s");
        Await.until("the old primary is a standby", () -> old.truth("SELECT pg_is_in_recovery()"));
        old.reload();
    }
}
