package org.pgraft.scenarios.standby;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.Standby;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Sessions on a streaming standby use the cluster, also during a promotion. */
final class StandbyTest extends ClusterTest {
    private static final String READ_ONLY = "25006";
    private static final String CONFLICT = "40001";
    private static final String WAITING =
            "FROM pg_stat_activity WHERE wait_event_type = 'Extension' AND query LIKE '%/* waits */'";

    @Test
    void when_the_primary_vacuums_then_waiting_sessions_on_a_standby_are_not_canceled() throws Exception {
        TestCluster cluster = cluster(2, Map.of("max_standby_streaming_delay", "0", "pgraft.command_timeout", "60s"));
        TestNode primary = cluster.node(1);
        TestNode standby = cluster.node(2);
        Standby.follow(standby, primary);
        cluster.leader();
        List<String> calls = List.of(
                "SELECT token FROM pgraft_lock('job', ttl => '10 minutes') /* waits */",
                "SELECT token FROM pgraft_campaign('office', 'standby', ttl => '10 minutes') /* waits */",
                "SELECT revision FROM pgraft_kv_watch('watched', 0, '3600 s') /* waits */");
        try (Session owner = primary.connect();
                Session reader = standby.connect()) {
            owner.run("CREATE TABLE removed AS SELECT generate_series(1, 1000) AS id");
            long lock = owner.number("SELECT lease FROM pgraft_lock('job', ttl => '1 hour')");
            long office = owner.number("SELECT lease FROM pgraft_campaign('office', 'primary', ttl => '1 hour')");
            List<CompletableFuture<List<List<String>>>> waits = new ArrayList<>();
            for (String call : calls) {
                waits.add(CompletableFuture.supplyAsync(() -> call(standby, "simple", call)));
                waits.add(CompletableFuture.supplyAsync(() -> call(standby, "extended", call)));
            }
            // the short requests before the wait keep their snapshot
            Await.value(
                    "all sessions wait without a snapshot",
                    () -> standby.number("SELECT count(*) " + WAITING + " AND backend_xmin IS NULL"),
                    count -> count == waits.size());
            CompletableFuture<SQLException> conflict =
                    CompletableFuture.supplyAsync(() -> reader.failure("SELECT pg_sleep(3600)"));
            Await.until(
                    "another session has a snapshot",
                    () -> standby.number("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == 1);

            owner.run("DELETE FROM removed");
            owner.run("VACUUM removed");
            Standby.awaitReplay(standby, primary);
            assertEquals(CONFLICT, conflict.get().getSQLState(), "the standby cancels sessions with an old snapshot");
            // each session wakes up once per second
            Await.value(
                    "all sessions still wait without a snapshot",
                    () -> standby.number("SELECT count(*) " + WAITING + " AND backend_xmin IS NULL"),
                    count -> count == waits.size());

            assertTrue(owner.truth("SELECT pgraft_unlock(?)", lock));
            assertTrue(owner.truth("SELECT pgraft_resign(?)", office));
            owner.run("SELECT pgraft_kv_put('watched', 'changed')");
            for (CompletableFuture<List<List<String>>> wait : waits) {
                assertEquals(1, wait.get().size());
            }
        }
    }

    /** Runs a statement in a new session with the simple or the extended query protocol. */
    private static List<List<String>> call(TestNode node, String mode, String sql) {
        String url =
                "jdbc:postgresql://" + node.host().clientAddress() + "/postgres?user=postgres&preferQueryMode=" + mode;
        try (Session session = new Session(DriverManager.getConnection(url))) {
            return session.rows(sql);
        } catch (SQLException e) {
            throw new CompletionException(e);
        }
    }

    @Test
    void when_a_standby_is_promoted_then_open_transactions_can_still_write_keys() throws Exception {
        TestCluster cluster = cluster(2, Map.of("pgraft.command_timeout", "60s"));
        TestNode standby = cluster.node(2);
        Standby.follow(standby, cluster.node(1));
        cluster.leader();
        try (Session writer = standby.connect();
                Session reader = standby.connect();
                Session readOnly = standby.connect()) {
            // On a standby, PostgreSQL makes all transactions read-only. pgraft rejects writes only if the user made
            // them read-only.
            readOnly.run("SET default_transaction_read_only = on");
            assertEquals(
                    READ_ONLY,
                    readOnly.failure("SELECT pgraft_kv_put('began', 'read only')")
                            .getSQLState());
            readOnly.run("BEGIN");
            reader.run("BEGIN READ ONLY");
            reader.run("SAVEPOINT before");
            assertEquals(
                    READ_ONLY,
                    reader.failure("SELECT pgraft_kv_put('began', 'read only')").getSQLState());
            reader.run("ROLLBACK TO before");
            writer.run("BEGIN");
            assertTrue(writer.truth("SELECT pgraft_kv_put('began', 'in recovery')"));

            assertTrue(standby.truth("SELECT pg_promote()"));
            assertTrue(writer.truth("SELECT pgraft_kv_put('began', 'before the promotion')"));
            writer.run("SAVEPOINT inner_one");
            assertTrue(writer.truth("SELECT pgraft_kv_put('began', 'before the promotion')"));
            assertEquals(
                    READ_ONLY,
                    reader.failure("SELECT pgraft_kv_put('began', 'read only')").getSQLState());
            assertEquals(
                    READ_ONLY,
                    readOnly.failure("SELECT pgraft_kv_put('began', 'read only')")
                            .getSQLState());
            writer.run("SET TRANSACTION READ ONLY");
            assertEquals(
                    READ_ONLY,
                    writer.failure("SELECT pgraft_kv_put('began', 'read only')").getSQLState());
        }
        assertEquals("before the promotion", standby.get("began"));
    }
}
