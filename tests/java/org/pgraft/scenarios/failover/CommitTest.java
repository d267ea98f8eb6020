package org.pgraft.scenarios.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.database.health.HandOverWait;
import org.pgraft.harness.Await;
import org.pgraft.harness.LocalFiles;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.PausedProcess;
import org.pgraft.harness.PausedReceivers;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.WaitingCommit;

/**
 * A commit becomes visible, and is acknowledged, only when enough standbys have it and this server is still the
 * primary.
 */
final class CommitTest extends CommitFixture {
    @Test
    @Tag("core")
    void when_standbys_do_not_respond_then_nothing_makes_a_commit_visible_or_acknowledged() throws Exception {
        try (Session session = primary.connect()) {
            session.run("BEGIN");
            session.run("INSERT INTO item VALUES ('prepared')");
            session.run("PREPARE TRANSACTION 'prepared'");
        }
        List<Long> receivers = receivers();
        signalReceivers(receivers, "STOP");
        CompletableFuture<String> canceled =
                result("canceled", "synchronous_commit = on", "INSERT INTO item VALUES ('canceled')");
        CompletableFuture<String> terminated =
                result("terminated", "synchronous_commit = on", "INSERT INTO item VALUES ('terminated')");
        CompletableFuture<String> timedOut =
                result("timed out", "statement_timeout = '1 s'", "INSERT INTO item VALUES ('timed out')");
        CompletableFuture<String> local =
                result("local", "synchronous_commit = off", "INSERT INTO item VALUES ('local')");
        CompletableFuture<String> prepared =
                result("prepared", "synchronous_commit = off", "COMMIT PREPARED 'prepared'");
        CompletableFuture<String> procedure = result("procedure", "statement_timeout = '1 s'", "CALL insert_two()");
        awaitWaitingCommits(6);
        signal("pg_cancel_backend", "canceled");
        signal("pg_cancel_backend", "prepared");
        signal("pg_terminate_backend", "terminated");

        assertEquals(CONNECTION_LOST, terminated.get(), "the client need not wait for the standbys");
        awaitWaitingCommits(6);
        assertEquals(List.of(), items());

        signalReceivers(receivers, "CONT");
        assertEquals(
                List.of(COMMITTED, COMMITTED, COMMITTED, COMMITTED),
                List.of(canceled.get(), timedOut.get(), local.get(), prepared.get()));
        assertEquals(CANCELED, procedure.get(), "the procedure continues after its commit");
        awaitEnd("terminated");
        assertEquals(
                List.of("canceled", "first of procedure", "local", "prepared", "terminated", "timed out"), items());
    }

    /** The publisher forgets changes that a subscription has confirmed. So no election may lose them. */
    @Test
    @Tag("ci")
    void when_standbys_do_not_respond_then_a_subscription_neither_shows_nor_confirms_changes() throws Exception {
        TestNode publisher = cluster.cluster()
                .addServer("publisher", Map.of("wal_level", "logical", "max_prepared_transactions", "10"));
        publisher.rows("CREATE TABLE item (name text PRIMARY KEY)");
        publisher.rows("CREATE PUBLICATION items FOR TABLE item");
        primary.rows("CREATE SUBSCRIPTION items CONNECTION 'host="
                + publisher.host().address() + " port=" + publisher.host().serverPort()
                + " user=postgres dbname=postgres' PUBLICATION items WITH (two_phase = true)");
        Await.until("the table is copied", () -> primary.truth("SELECT subtwophasestate = 'e' FROM pg_subscription"));
        try (Session session = publisher.connect()) {
            session.run("BEGIN");
            session.run("INSERT INTO item VALUES ('prepared')");
            session.run("PREPARE TRANSACTION 'prepared'");
        }
        Await.until(
                "the subscription has prepared the transaction",
                () -> primary.truth("SELECT count(*) = 1 FROM pg_prepared_xacts"));

        for (String statement : List.of("COMMIT PREPARED 'prepared'", "INSERT INTO item VALUES ('simple')")) {
            List<String> before = items();
            // the primary ends connections of standbys that were stopped for long
            cluster.awaitStreaming();
            List<Long> receivers = receivers();
            signalReceivers(receivers, "STOP");
            publisher.rows(statement);
            String written = publisher.text("SELECT pg_current_wal_flush_lsn()");
            awaitWaitingCommits(1);
            for (String function : List.of("pg_cancel_backend", "pg_terminate_backend")) {
                primary.rows("SELECT " + function + "(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
            }
            CompletableFuture<String> later = result("later", "synchronous_commit = on", "CREATE TABLE later ()");
            awaitWaitingCommits(2);
            assertEquals(before, items());
            String confirmed = "SELECT confirmed_flush_lsn >= '" + written + "' FROM pg_replication_slots";
            assertFalse(publisher.truth(confirmed));

            signalReceivers(receivers, "CONT");
            assertEquals(COMMITTED, later.get());
            primary.rows("DROP TABLE later");
            Await.until("the subscription has confirmed the change", () -> publisher.truth(confirmed));
        }
        assertEquals(List.of("prepared", "simple"), items());
        primary.rows("DROP SUBSCRIPTION items");
    }

    /**
     * Starts background workers that insert a row, and returns when their commits wait. The second one has changed its
     * signal handlers.
     *
     * @return the stopped WAL receivers
     */
    private static List<Long> startWorkers() throws Exception {
        String library = LocalFiles.compileEverywhere(cluster, "tests/workers/writer.c", "writer.so");
        primary.rows("CREATE OR REPLACE FUNCTION start_writer(text, bool, text) RETURNS bool LANGUAGE c AS '" + library
                + "'");
        List<Long> receivers = receivers();
        signalReceivers(receivers, "STOP");
        for (boolean late : List.of(false, true)) {
            primary.rows(
                    "SELECT start_writer(?, ?, ?)", "INSERT INTO item VALUES ('worker " + late + "')", late, library);
        }
        awaitWaitingCommits(2);
        return receivers;
    }

    /** For example those of pg_cron. A signal would end their wait, or even the server. */
    @Test
    @Tag("core")
    void when_standbys_do_not_respond_then_a_background_worker_does_not_show_its_changes() throws Exception {
        List<Long> receivers = startWorkers();
        for (String function : List.of("pg_cancel_backend", "pg_terminate_backend")) {
            primary.rows("SELECT " + function + "(pid) FROM pg_stat_activity WHERE backend_type = 'writer'");
        }
        CompletableFuture<String> later =
                result("later", "synchronous_commit = on", "INSERT INTO item VALUES ('later')");
        awaitWaitingCommits(3);
        assertEquals(List.of(), items());

        signalReceivers(receivers, "CONT");
        assertEquals(COMMITTED, later.get());
        Await.until(
                "the workers end",
                () -> primary.truth("SELECT count(*) = 0 FROM pg_stat_activity WHERE backend_type = 'writer'"));
        assertEquals(List.of("later", "worker false", "worker true"), items());
    }

    /** A worker that missed the signal would sleep for ever, and the server would wait for it. */
    @Test
    void when_the_server_is_stopped_while_a_background_worker_commits_then_the_worker_ends() throws Exception {
        TestNode stopped = primary;
        List<Long> receivers = startWorkers();
        long requests = stopped.logged("received fast shutdown request");
        CompletableFuture<Void> stop = CompletableFuture.runAsync(() -> cluster.stop(stopped, "fast"));
        Await.until("the server stops", () -> stopped.logged("received fast shutdown request") > requests);
        signalReceivers(receivers, "CONT");
        stop.get();
        cluster.start(stopped);
    }

    /**
     * It cannot stream before its files are rewound, so the next primary does not wait for it until
     * pgraft.standby_timeout.
     */
    @Test
    void when_a_killed_primary_has_a_commit_that_no_standby_has_then_it_returns_at_once() throws Exception {
        TestNode killed = primary;
        PausedReceivers receivers = PausedReceivers.of(cluster);
        WaitingCommit.begin(killed, "INSERT INTO item VALUES ('waiting')");
        cluster.kill(killed);
        receivers.end();
        assertNotEquals(killed, cluster.primary());
        cluster.start(killed);
        cluster.awaitStreaming();
    }

    /** PL/v8 does this during each call, and some foreign-data wrappers from their first connection on. */
    @Test
    void when_an_extension_replaces_the_signal_handlers_then_its_session_can_still_be_canceled_and_ended()
            throws Exception {
        String library = LocalFiles.compileEverywhere(cluster, "tests/workers/handlers.c", "handlers.so");
        primary.rows("CREATE OR REPLACE PROCEDURE run_with_handlers(text) LANGUAGE c AS '" + library + "'");
        primary.rows("CREATE OR REPLACE FUNCTION cancels() RETURNS int LANGUAGE c AS '" + library + "'");
        try (Session session = primary.connect()) {
            session.run("SET application_name = 'open'");
            // the first commit of the session is within the procedure
            for (String name : List.of("first", "second")) {
                session.run("CALL run_with_handlers('INSERT INTO item VALUES (''" + name + "'')')");
                session.run("INSERT INTO item VALUES ('after " + name + "')");
            }
            assertEquals(0, session.number("SELECT cancels()"));
            session.run("INSERT INTO item VALUES ('last')");
            CompletableFuture<String> sleep = CompletableFuture.supplyAsync(
                    () -> session.failure("SELECT pg_sleep(3600)").getSQLState());
            Await.until(
                    "the statement runs",
                    () -> primary.truth(
                            "SELECT count(*) = 1 FROM pg_stat_activity WHERE application_name = 'open' AND wait_event"
                                    + " = 'PgSleep'"));
            signal("pg_cancel_backend", "open");
            assertEquals(CANCELED, sleep.get());
            assertEquals(1, session.number("SELECT cancels()"));
            signal("pg_terminate_backend", "open");
            awaitEnd("open");
        }

        List<Long> receivers = receivers();
        signalReceivers(receivers, "STOP");
        CompletableFuture<String> call = result(
                "waiting",
                "synchronous_commit = on",
                "CALL run_with_handlers('INSERT INTO item VALUES (''waiting'')')");
        awaitWaitingCommits(1);
        signal("pg_cancel_backend", "waiting");
        signal("pg_terminate_backend", "waiting");
        assertEquals(CONNECTION_LOST, call.get());
        assertEquals(List.of("after first", "after second", "first", "last", "second"), items());
        signalReceivers(receivers, "CONT");
        awaitEnd("waiting");
        assertEquals(6, items().size());
    }

    /** pg_receivewal confirms WAL as pg_basebackup does during a backup, under the name that pgraft uses for copies. */
    @Test
    void when_only_a_running_base_backup_has_a_commit_then_it_is_not_acknowledged() throws Exception {
        String name = "pgraft copy";
        NodeHost host = primary.host();
        host.run(
                        "sh",
                        "-c",
                        """
                        mkdir -p "$2"
                        "$1/pg_receivewal" --directory="$2" --synchronous --no-loop --dbname="$3" >/dev/null 2>&1 &
                        """,
                        "sh",
                        host.binaries(),
                        host.directory() + "/backup",
                        "user=postgres host=" + host.address() + " port=" + host.serverPort() + " application_name='"
                                + name + "'")
                .orFail("pg_receivewal");
        Await.until(
                "the backup receives WAL",
                () -> primary.truth(
                        "SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = ? AND state ="
                                + " 'streaming'",
                        name));
        List<Long> receivers = receivers();
        signalReceivers(receivers, "STOP");
        CompletableFuture<String> commit =
                result("waiting", "synchronous_commit = on", "INSERT INTO item VALUES ('waiting')");
        awaitWaitingCommits(1);
        String written = primary.text("SELECT pg_current_wal_flush_lsn()");
        Await.until(
                "the backup has confirmed " + written,
                () -> primary.truth(
                        "SELECT count(*) = 1 FROM pg_stat_replication WHERE application_name = ? AND flush_lsn >="
                                + " ?::pg_lsn",
                        name,
                        written));
        assertEquals(List.of(), items());

        signalReceivers(receivers, "CONT");
        assertEquals(COMMITTED, commit.get());
        signal("pg_terminate_backend", name);
    }

    @Test
    @Tag("core")
    void when_the_primary_lease_expires_during_a_commit_then_the_client_receives_no_acknowledgement() throws Exception {
        long worker = primary.worker();
        // otherwise another server takes over while the client waits
        primary.rows("SELECT pgraft_failover_pause()");
        try (Session other = primary.connect()) {
            List<Long> receivers = receivers();
            signalReceivers(receivers, "STOP");
            CompletableFuture<String> commit =
                    result("late", "synchronous_commit = on", "INSERT INTO item VALUES ('late')");
            awaitWaitingCommits(1);
            long backend = primary.number("SELECT pid FROM pg_stat_activity WHERE application_name = 'late'");
            primary.signal(backend, "STOP");
            signalReceivers(receivers, "CONT");
            primary.signal(worker, "STOP");
            awaitFence(other);
            primary.signal(backend, "CONT");
            assertEquals(CONNECTION_LOST, commit.get());
            primary.signal(worker, "CONT");
            assertEquals(primary, cluster.primary());
            assertEquals(List.of("late"), items());
        }
        primary.rows("SELECT pgraft_failover_resume()");
    }

    @Test
    void when_the_engine_crashes_and_returns_in_time_then_statements_and_commits_have_only_waited() throws Exception {
        long worker = primary.worker();
        try (Session writer = primary.connect();
                Session reader = primary.connect();
                Session other = primary.connect()) {
            writer.run("BEGIN");
            writer.run("INSERT INTO item VALUES ('before')");
            primary.signal(worker, "STOP");
            awaitFence(other);
            CompletableFuture<Void> commit = CompletableFuture.runAsync(() -> run(writer, "COMMIT"));
            CompletableFuture<Void> read = CompletableFuture.runAsync(() -> run(reader, "SELECT * FROM item"));
            awaitFence(other);
            assertFalse(commit.isDone() || read.isDone());
            primary.signal(worker, "ABRT");
            primary.signal(worker, "CONT");
            commit.get();
            read.get();
            writer.run("INSERT INTO item VALUES ('after')");
            assertEquals(List.of("after", "before"), items());
            assertEquals(primary, cluster.primary());
        }
    }

    @Test
    @Tag("core")
    void when_the_primary_hands_over_then_transactions_fail_with_a_retryable_error_until_their_commit_has_begun()
            throws Exception {
        PausedProcess checkpointer = PausedProcess.switchover(primary);
        assertEquals(COMMITTED, handOver(old -> checkpointer.resume()));
    }

    @Test
    void when_the_standbys_do_not_confirm_a_commit_then_a_switchover_is_postponed() throws Exception {
        TestNode old = primary;
        String message = "postponing the switchover";
        long postponed = old.logged(message);
        PausedProcess checkpointer = PausedProcess.switchover(old);
        awaitDetail(old, HandOverWait.CHECKPOINT);
        List<Long> receivers = receivers();
        signalReceivers(receivers, "STOP");
        CompletableFuture<String> commit =
                result("waiting", "synchronous_commit = on", "INSERT INTO item VALUES ('waiting')");
        awaitWaitingCommits(1);
        checkpointer.resume();
        Await.until("the log explains it", () -> old.logged(message) > postponed);
        awaitDetail(old, HandOverWait.POSTPONED);
        signalReceivers(receivers, "CONT");
        assertEquals(COMMITTED, commit.get());
        primary = Await.value("another server is the primary", cluster::primary, found -> !found.equals(old));
    }

    private static void awaitDetail(TestNode node, HandOverWait wait) throws InterruptedException {
        Await.value(
                "the status shows what the switchover waits for",
                () -> node.text("SELECT detail FROM pgraft.failover_status WHERE name = ?", node.name()),
                wait.condition().obstacle().cause()::equals);
    }

    @Test
    void when_the_primary_is_stopped_then_it_hands_over_in_the_same_way() throws Exception {
        TestNode stopped = primary;
        // a smart shutdown would otherwise wait for the open sessions
        handOver(old -> new Thread(() -> cluster.stop(old, "smart")).start());
        Await.until("the server has stopped", () -> !stopped.hasProcesses());
        cluster.start(stopped);
    }

    /**
     * Hands over while a commit waits for the standbys, and returns its result.
     *
     * @param order makes the primary hand over, and returns before it has done so
     */
    private static String handOver(Order order) throws Exception {
        TestNode old = primary;
        CompletableFuture<String> commit;
        List<Long> receivers = receivers();
        try (Session open = primary.connect()) {
            open.run("BEGIN");
            open.run("INSERT INTO item VALUES ('open')");
            signalReceivers(receivers, "STOP");
            commit = result("committing", "synchronous_commit = on", "INSERT INTO item VALUES ('committing')");
            awaitWaitingCommits(1);
            // the server waits some time for this commit
            order.accept(old);
            SQLException error = Await.value(
                    "the transaction fails",
                    () -> {
                        try {
                            open.run("SELECT 1");
                            return null;
                        } catch (SQLException e) {
                            return e;
                        }
                    },
                    found -> true);
            assertEquals(RETRY, error.getSQLState(), error.getMessage());
            signalReceivers(receivers, "CONT");
            commit.get();
        }
        primary = Await.value("another server is the primary", cluster::primary, found -> !found.equals(old));
        assertEquals(List.of("committing"), items());
        return commit.get();
    }

    @Test
    void when_the_primary_restarts_then_a_commit_that_no_standby_has_remains_invisible() throws Exception {
        List<Long> receivers = receivers();
        signalReceivers(receivers, "STOP");
        CompletableFuture<String> commit =
                result("restarted", "synchronous_commit = on", "INSERT INTO item VALUES ('restarted')");
        awaitWaitingCommits(1);
        // all processes of the server restart
        primary.signal(primary.number("SELECT pid FROM pg_stat_activity WHERE application_name = 'restarted'"), "KILL");
        assertEquals(CONNECTION_LOST, commit.get());
        Await.until("the election waits only for the standbys", () -> primary.truth("""
            SELECT count(*) > 0 FROM pgraft_failover_status()
            WHERE detail ~ 'no primary: waiting for [^ ]+, [^ ;]+(;|$)'\
            """));
        try (Session reader = primary.connect()) {
            signalReceivers(receivers, "TERM");
            signalReceivers(receivers, "CONT");
            assertEquals(
                    "restarted false",
                    reader.text("SELECT name || ' ' || pg_is_in_recovery() FROM item"),
                    "the row is not visible during the promotion");
        }
    }

    private interface Order {
        void accept(TestNode primary) throws SQLException;
    }
}
