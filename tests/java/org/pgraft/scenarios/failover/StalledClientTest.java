package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.sql.SQLException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.PooledCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.StalledClient;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.scenarios.Step;

/** Clients that stop reading, and commits that wait for other sessions, prevent no failover and no switchover. */
final class StalledClientTest extends ClusterTest {
    /** PostgreSQL accepts no signal to end a session while it sends an error. */
    private static final String LONG_ERROR = "DO $$ BEGIN RAISE EXCEPTION '%', repeat('x', 8000000); END $$";

    private static final String COMMITTED = "committed";

    @RegisterExtension
    static final PooledCluster CLUSTER = new PooledCluster(Map.of(
            "max_standby_streaming_delay",
            "-1",
            "max_standby_archive_delay",
            "-1",
            "wal_level",
            "logical",
            "hot_standby_feedback",
            "off",
            "wal_sender_timeout",
            "0",
            "pgraft.standby_timeout",
            "1min"));

    /** Creates a table, and a role without privileges that may use it. */
    private static TestNode prepare(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        primary.rows("""
            DO $$ BEGIN CREATE ROLE app LOGIN; EXCEPTION WHEN duplicate_object THEN NULL; END $$;
            ALTER ROLE app SET log_min_messages = fatal;
            CREATE TABLE item AS SELECT generate_series(1, 1000) AS number;
            GRANT ALL ON item TO app\
            """);
        cluster.awaitReplay();
        return primary;
    }

    private static long process(TestNode node, String type) throws SQLException {
        return node.number("SELECT max(pid) FROM pg_stat_activity WHERE backend_type = ?", type);
    }

    /** Kills the primary when all standbys have received its WAL, and expects that one of them takes over. */
    private static void assertFailover(FailoverCluster cluster, TestNode failed) throws Exception {
        failed.rows("CREATE TABLE later AS SELECT 1 AS number");
        String end = failed.text("SELECT pg_current_wal_flush_lsn()");
        Await.until(
                "the standbys have the WAL",
                () -> failed.truth("SELECT count(*) = 2 FROM pg_stat_replication WHERE flush_lsn >= ?::pg_lsn", end));
        cluster.kill(failed);
        assertNotEquals(failed, cluster.primary());
        assertEquals(1, cluster.primary().number("SELECT count(*) FROM later"));
    }

    /** Expects that the primary shuts down normally at the first attempt, and follows its successor. */
    private static void assertSwitchover(FailoverCluster cluster, TestNode old) throws Exception {
        long postponed = old.logged("postponing the switchover");
        long aborted = old.logged("received immediate shutdown request");
        cluster.switchOver(old);
        cluster.awaitStreaming();
        assertEquals(postponed, old.logged("postponing the switchover"));
        assertEquals(aborted, old.logged("received immediate shutdown request"));
    }

    /* ---------- replay ---------- */

    @Test
    void when_clients_of_a_standby_stall_and_block_replay_then_a_standby_takes_over(FailoverCluster cluster)
            throws Exception {
        TestNode failed = prepare(cluster);
        TestNode standby = cluster.standbys().get(0);
        String begin = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM item;";
        try (StalledClient reader = StalledClient.reading(standby, "item");
                StalledClient writer = StalledClient.connect(standby, "app").sendIncompleteAfter(begin);
                StalledClient failing = StalledClient.connect(standby, "app")
                        .send(begin + LONG_ERROR)
                        .await("ClientWrite");
                StalledClient stopped = StalledClient.connect(standby, "app").send(begin + "SELECT pg_sleep(900)");
                Session idle = standby.connect()) {
            standby.signal(stopped.await("PgSleep").pid(), "STOP");
            failed.rows("DELETE FROM item");
            failed.rows("VACUUM item");
            assertFailover(cluster, failed);

            for (StalledClient client : List.of(reader, failing, stopped)) {
                assertEquals(
                        1, standby.logged("terminating process " + client.pid() + ", because it can block replay"));
            }
            // a session without a transaction continues
            assertEquals(0, idle.number("SELECT count(*) FROM pg_stat_activity WHERE pid = ?", writer.pid()));
        }
    }

    @Test
    void when_stalled_clients_keep_the_replay_of_all_standbys_far_behind_then_a_switchover_ends_them(
            FailoverCluster cluster) throws Exception {
        TestNode old = prepare(cluster);
        List<TestNode> standbys = cluster.standbys();
        try (StalledClient first = StalledClient.reading(standbys.get(0), "item");
                StalledClient second = StalledClient.reading(standbys.get(1), "item")) {
            old.rows("TRUNCATE item");
            old.rows("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 40000000))");
            Await.until("the standbys have received the WAL, and have not replayed it", () -> old.truth("""
                SELECT count(*) = 2 FROM pg_stat_replication
                 WHERE flush_lsn = pg_current_wal_flush_lsn() AND flush_lsn - replay_lsn > 40000000\
                """));
            // the leader learns a moment later what they have received
            Await.accepted(
                    "the order is accepted",
                    () -> old.text(
                            "SELECT pgraft_switchover(?)", standbys.get(0).name()));

            assertEquals(standbys.get(0), cluster.successorOf(old));
            String log = standbys.get(0).log();
            int ended = log.lastIndexOf("terminating process " + first.pid() + ", because it can block replay");
            assertTrue(
                    ended >= 0 && ended < log.lastIndexOf("replication terminated by primary server"),
                    "before the primary stops");
            Await.until(
                    "the other standby follows",
                    () -> standbys.get(1).logged("terminating process " + second.pid()) == 1);
        }
    }

    /** Each lock in the WAL is another opportunity to block replay. */
    @ParameterizedTest
    @ValueSource(strings = {"0", "-1"})
    void when_new_clients_block_replay_again_and_again_then_a_standby_takes_over(String delay, FailoverCluster cluster)
            throws Exception {
        assertEviction(cluster, delay, "FOR i IN 1..1000 LOOP LOCK item; COMMIT; END LOOP;");
    }

    /** Replay is blocked most of the time, but its position advances fast. */
    @Test
    void when_much_wal_is_between_the_locks_that_clients_block_then_a_standby_takes_over(FailoverCluster cluster)
            throws Exception {
        assertEviction(cluster, "-1", """
            FOR i IN 1..40 LOOP
              LOCK item; COMMIT;
              PERFORM pg_logical_emit_message(true, 'filler', repeat('x', 2000000)); COMMIT;
            END LOOP;\
            """);
    }

    /** Expects a failover, although clients of a standby block the replay of these statements again and again. */
    private static void assertEviction(FailoverCluster cluster, String delay, String statements) throws Exception {
        TestNode failed = prepare(cluster);
        TestNode attacked = cluster.standbys().get(0);
        attacked.set("max_standby_streaming_delay", delay);
        attacked.reload();
        String evicted = "terminating all sessions, because they still block replay";
        long before = attacked.logged(evicted);
        List<StalledClient> reserve = stallAfterCancels(attacked);
        AtomicBoolean stopped = new AtomicBoolean();
        FutureTask<Void> attack = new FutureTask<>(() -> stallUntil(stopped, attacked), null);
        new Thread(attack, "attack").start();
        try {
            Await.until(
                    "a client stalls",
                    () -> attacked.truth("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'ClientWrite'"));
            failed.rows("DO $$ BEGIN " + statements + " END $$");
            assertFailover(cluster, failed);
            assertEquals(before + 1, attacked.logged(evicted));
            Await.until(attacked + " admits clients again", () -> {
                attacked.connect("app").close();
                return true;
            });
        } finally {
            stopped.set(true);
            attack.get();
            for (StalledClient client : reserve) {
                client.close();
            }
            attacked.set("max_standby_streaming_delay", "-1");
            attacked.reload();
        }
    }

    /**
     * Each cancel lets another of these sessions stall. So the attack has no gap if clients cannot connect for a
     * moment.
     */
    private static List<StalledClient> stallAfterCancels(TestNode node) throws IOException {
        List<StalledClient> clients = new ArrayList<>();
        for (int cancels = 1; cancels <= 30; cancels++) {
            StalledClient client = StalledClient.connect(node, "app");
            clients.add(client);
            for (int i = 0; i < cancels + 50; i++) {
                client.send(i < cancels ? "SELECT pg_sleep(900)" : "SELECT repeat('x', 10000) FROM item");
            }
        }
        return clients;
    }

    /** Opens a session five times per second. Each sends many queries, and reads no result. */
    private static void stallUntil(AtomicBoolean stopped, TestNode node) {
        Deque<StalledClient> clients = new ArrayDeque<>();
        while (!stopped.get() || !clients.isEmpty()) {
            try {
                if (stopped.get() || clients.size() > 60) {
                    clients.removeFirst().close();
                    continue;
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
                clients.add(StalledClient.connect(node, "app"));
                for (int i = 0; i < 50; i++) {
                    clients.getLast().send("SELECT repeat('x', 10000) FROM item");
                }
            } catch (IOException refused) {
                // the standby has ended the session, or admits none
            }
        }
    }

    /** The function compares for hours, and does not look for signals. */
    @Test
    void when_a_function_that_cannot_be_interrupted_blocks_replay_then_the_standby_restarts(FailoverCluster cluster)
            throws Exception {
        TestNode failed = prepare(cluster);
        TestNode standby = cluster.standbys().get(0);
        try (StalledClient client = StalledClient.connect(standby, "app")) {
            client.send("SELECT ltrim(repeat('a', 10000000 * number), repeat('b', 1000000) || 'a') FROM item");
            awaitLongQuery(standby, client);
            failed.rows("TRUNCATE item");
            assertFailover(cluster, failed);
            assertEquals(1, standby.logged("restarting, because process " + client.pid() + " does not end"));
        }
    }

    /** A scan locks a page of the index while it compares its entries. That must not look like a bug in replay. */
    @Test
    void when_scans_keep_a_page_locked_on_all_standbys_then_one_of_them_takes_over(FailoverCluster cluster)
            throws Exception {
        TestNode failed = prepare(cluster);
        failed.rows("""
            CREATE TABLE place AS SELECT point(i, i) AS spot FROM generate_series(1, 100) i;
            CREATE INDEX ON place USING gist (spot);
            GRANT SELECT ON place TO app\
            """);
        cluster.awaitReplay();
        for (TestNode standby : cluster.standbys()) {
            try (StalledClient client = StalledClient.connect(standby, "app")) {
                client.send("SET enable_seqscan = off; SELECT (SELECT count(*) FROM place WHERE true"
                        + " AND spot <@ area".repeat(1000)
                        + ") FROM (SELECT polygon(1000000, '<(0,0),1000>') AS area OFFSET 0) a");
                awaitLongQuery(standby, client);
                // This only saves CPU time. The scan would take many minutes.
                standby.signal(client.pid(), "STOP");
            }
        }
        failed.rows("INSERT INTO place VALUES (point(0, 0))");
        Await.until("both standbys report that replay waits", () -> failed.truth("""
            SELECT count(*) = 2 FROM pgraft.failover_status WHERE detail LIKE '%replay has made no progress%'\
            """));

        assertFailover(cluster, failed);
    }

    private static void awaitLongQuery(TestNode node, StalledClient client) throws InterruptedException {
        Await.until(
                "the query has run for a while",
                () -> node.truth(
                        "SELECT now() - query_start > '2s' FROM pg_stat_activity WHERE pid = ? AND state = 'active'",
                        client.pid()));
    }

    /** Replay waits until all processes have closed the files of the database, also those without a transaction. */
    @Test
    void when_a_stalled_backup_blocks_the_replay_of_drop_database_then_a_standby_takes_over(FailoverCluster cluster)
            throws Exception {
        TestNode failed = prepare(cluster);
        failed.rows("CREATE DATABASE dropped");
        cluster.awaitReplay();
        try (StalledClient backup =
                StalledClient.connectForReplication(cluster.standbys().get(0))) {
            backup.send("BASE_BACKUP (CHECKPOINT 'fast')").await("ClientWrite");
            failed.rows("DROP DATABASE dropped");
            assertFailover(cluster, failed);
        }
    }

    @Test
    void when_a_process_delays_an_election_then_it_is_named_and_nobody_is_told_to_lose_data(FailoverCluster cluster)
            throws Exception {
        TestNode failed = prepare(cluster);
        TestNode delayed = cluster.standbys().get(0);
        TestNode other = cluster.standbys().get(1);
        long receiver = process(delayed, "walreceiver");
        long startup = process(delayed, "startup");
        delayed.signal(receiver, "STOP");
        delayed.signal(startup, "STOP");
        cluster.kill(failed);

        for (long pid : List.of(receiver, startup)) {
            String problem = Await.value(
                    "the process is named", () -> other.text("SHOW pgraft.problem"), text -> text.contains(" " + pid));
            assertTrue(problem.contains(delayed.name() + ": "), problem);
            assertFalse(problem.contains("accept_data_loss"), problem);
            delayed.signal(pid, "CONT");
        }
        assertNotEquals(failed, cluster.primary());
    }

    /* ---------- commits ---------- */

    /** Each commit of the session then empties a temporary partition, and needs the lock that the holder has. */
    private static void lockTemporaryTable(Session session, Session holder) throws SQLException {
        session.run("CREATE TEMPORARY TABLE whole (number int) PARTITION BY LIST (number)");
        session.run("CREATE TEMPORARY TABLE part PARTITION OF whole DEFAULT ON COMMIT DELETE ROWS");
        session.run("BEGIN");
        session.run("INSERT INTO item VALUES (0)");
        session.run("SELECT count(*) FROM whole");
        holder.run("BEGIN");
        holder.run("SELECT * FROM pg_partition_tree(?::oid)", session.number("SELECT 'whole'::regclass::oid"));
    }

    /** Starts a statement and returns when it waits for this event. The result is its SQLSTATE, or "committed". */
    private static FutureTask<String> failure(TestNode node, Session session, String statement, String event)
            throws Exception {
        long pid = session.number("SELECT pg_backend_pid()");
        FutureTask<String> task = new FutureTask<>(() -> {
            try {
                session.run(statement);
                return COMMITTED;
            } catch (SQLException e) {
                return e.getSQLState();
            }
        });
        new Thread(task, "commit").start();
        Await.until(
                "the commit waits",
                () -> event.equals(node.text("SELECT wait_event FROM pg_stat_activity WHERE pid = ?", pid)));
        return task;
    }

    @Test
    void when_a_commit_waits_for_a_lock_then_it_can_be_canceled_and_terminated(FailoverCluster cluster)
            throws Exception {
        TestNode primary = prepare(cluster);
        for (String function : List.of("pg_terminate_backend", "pg_cancel_backend")) {
            try (Session session = primary.connect("app");
                    Session holder = primary.connect("app")) {
                long pid = session.number("SELECT pg_backend_pid()");
                lockTemporaryTable(session, holder);
                String transaction = session.text("SELECT pg_current_xact_id()");
                FutureTask<String> commit = failure(primary, session, "COMMIT", "relation");
                primary.rows("SELECT " + function + "(?::int)", pid);

                // as without pgraft, a terminated process then needs the same lock to drop its temporary tables
                Await.value(
                        "the transaction is aborted",
                        () -> primary.text("SELECT pg_xact_status(?::xid8)", transaction),
                        "aborted"::equals);
                assertEquals(function.equals("pg_cancel_backend") ? "57014" : "08006", commit.get());
            }
        }
        assertEquals(0, primary.number("SELECT count(*) FROM item WHERE number = 0"));
    }

    @Test
    void when_a_commit_waits_for_a_lock_then_a_switchover_ends_it(FailoverCluster cluster) throws Exception {
        TestNode old = prepare(cluster);
        try (Session session = old.connect("app");
                Session holder = old.connect("app")) {
            lockTemporaryTable(session, holder);
            FutureTask<String> commit = failure(old, session, "COMMIT", "relation");
            assertSwitchover(cluster, old);
            assertEquals("08006", commit.get());
        }
        assertEquals(0, cluster.primary().number("SELECT count(*) FROM item WHERE number = 0"));
    }

    @Test
    void when_a_role_blocks_the_replay_for_which_its_commit_waits_then_a_switchover_ends_the_block(
            FailoverCluster cluster) throws Exception {
        TestNode old = prepare(cluster);
        assertEquals(COMMITTED, blockCommit(cluster, old, () -> assertSwitchover(cluster, old)));
    }

    @Test
    void when_a_role_blocks_the_replay_for_which_its_commit_waits_then_a_shutdown_ends_its_session(
            FailoverCluster cluster) throws Exception {
        TestNode old = prepare(cluster);
        assertEquals("08006", blockCommit(cluster, old, () -> cluster.stop(old, "fast")));
    }

    /** Returns the result of a commit that waits for replay while the primary hands over. */
    private static String blockCommit(FailoverCluster cluster, TestNode old, Step handOver) throws Exception {
        List<TestNode> standbys = cluster.standbys();
        try (Session first = standbys.get(0).connect("app");
                Session second = standbys.get(1).connect("app");
                Session session = old.connect("app")) {
            first.run("BEGIN; LOCK item IN ACCESS SHARE MODE");
            second.run("BEGIN; LOCK item IN ACCESS SHARE MODE");
            session.run("SET synchronous_commit = remote_apply");
            FutureTask<String> commit = failure(old, session, "TRUNCATE item", "SyncRep");
            handOver.run();
            return commit.get();
        }
    }

    /** The server sends a message for each constraint of the table that it drops in the commit. */
    @Test
    void when_a_client_does_not_read_the_messages_of_its_commit_then_a_switchover_ends_it(FailoverCluster cluster)
            throws Exception {
        TestNode old = prepare(cluster);
        try (StalledClient client = StalledClient.connect(old, "app")) {
            client.send("""
                DO $$ BEGIN
                  LOOP
                    INSERT INTO item VALUES (0);
                    EXECUTE 'CREATE TEMPORARY TABLE dropped (n int' || repeat(', CHECK (n > 0)', 50)
                      || ') ON COMMIT DROP';
                    SET LOCAL client_min_messages = debug2;
                    COMMIT;
                  END LOOP;
                END $$\
                """).await("ClientWrite");
            assertSwitchover(cluster, old);
        }
    }

    /* ---------- shutdown ---------- */

    @Test
    void when_clients_of_the_primary_stall_then_it_shuts_down_normally_for_a_switchover(FailoverCluster cluster)
            throws Exception {
        TestNode old = prepare(cluster);
        try (StalledClient failing = StalledClient.connect(old, "app");
                StalledClient backup = StalledClient.connectForReplication(old);
                StalledClient physical = StalledClient.connectForReplication(old);
                StalledClient logical = StalledClient.connectForReplication(old)) {
            old.rows("CREATE PUBLICATION everything FOR ALL TABLES");
            logical.send("CREATE_REPLICATION_SLOT stalled TEMPORARY LOGICAL pgoutput")
                    .send("START_REPLICATION SLOT stalled LOGICAL 0/0 (proto_version '1', publication_names"
                            + " 'everything')")
                    .await("WalSenderWaitForWAL", "WalSenderWaitForWal");
            physical.send("START_REPLICATION " + old.text("SELECT pg_current_wal_flush_lsn()"))
                    .await("WalSenderMain");
            backup.send("BASE_BACKUP (CHECKPOINT 'fast')").await("ClientWrite");
            failing.send(LONG_ERROR).await("ClientWrite");
            old.rows("INSERT INTO item VALUES (0)");
            assertSwitchover(cluster, old);
        }
        cluster.primary().rows("DROP PUBLICATION everything");
    }
}
