package org.pgraft.scenarios.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Grants on keys take effect on all nodes at once. */
@Tag("ci")
final class KeyGrantTest extends ClusterTest {
    private static final String DENIED = "42501";

    @Test
    void when_a_grant_is_changed_on_one_node_then_all_nodes_enforce_it_at_once() throws Exception {
        TestCluster cluster = cluster(3);
        List<TestNode> nodes = List.of(cluster.node(1), cluster.node(2), cluster.node(3));
        List<Session> app = new ArrayList<>();
        try {
            for (TestNode node : nodes) {
                node.rows("CREATE ROLE app");
                node.rows("GRANT EXECUTE ON FUNCTION pgraft_kv_get(text, text), pgraft_kv_list(text, bigint, text,"
                        + " bigint, text), pgraft_kv_put_revision(text, text), pgraft_kv_revision(text),"
                        + " pgraft_kv_watch(text, bigint, interval, integer) TO app");
                Session session = node.connect();
                session.run("SET ROLE app");
                app.add(session);
            }
            nodes.get(0).put("app/k", "v");
            nodes.get(1).text("SELECT pgraft_kv_enforce_grants(true)");
            for (Session session : app) {
                assertDenied(session);
            }

            for (TestNode node : nodes) {
                node.text("SELECT pgraft_kv_grant('app', 'app/', 'read, write')");
                for (Session session : app) {
                    assertEquals("v", session.text("SELECT pgraft_kv_get('app/k')"));
                    assertEquals("1", session.text("SELECT count(*) FROM pgraft_kv_list('app/k')"));
                    session.text("SELECT pgraft_kv_put_revision('app/k', 'v')");
                }
                node.text("SELECT pgraft_kv_revoke('app', 'app/')");
                for (Session session : app) {
                    assertDenied(session);
                }
            }
            nodes.get(2).text("SELECT pgraft_kv_grant('app', 'app/', 'read, write')");
            assertWatchFails(nodes.get(2), app.get(2), nodes.get(0));
            assertNoLateWrite(cluster, app);
        } finally {
            for (Session session : app) {
                session.close();
            }
        }
    }

    @Test
    void when_a_node_has_outdated_grants_then_its_writes_are_rejected() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode leader = cluster.leader();
        TestNode frozen = cluster.others(leader).get(0);
        frozen.rows("CREATE ROLE app");
        frozen.rows("GRANT EXECUTE ON FUNCTION pgraft_kv_get(text, text), pgraft_kv_put(text, text) TO app");
        frozen.text("SELECT pgraft_kv_grant('app', 'app/', 'read, write')");
        frozen.text("SELECT pgraft_kv_enforce_grants(true)");
        try (Session app = frozen.connect()) {
            app.run("SET pgraft.command_timeout = '1h'");
            app.run("SET ROLE app");
            assertTrue(app.truth("SELECT pgraft_kv_put('app/k', 'in time')"));
            CompletableFuture<SQLException> late;
            long worker = frozen.worker();
            frozen.signal(worker, "STOP");
            try {
                assertTrue(leader.truth("SELECT pgraft_kv_revoke('app', 'app/', 'write')"));
                late = CompletableFuture.supplyAsync(() -> app.failure("SELECT pgraft_kv_put('app/k', 'late')"));
                // The session allowed the write: a denied write never gets into the queue.
                Await.until(
                        "the write is queued",
                        () -> frozen.number(
                                        "SELECT count(*) FROM pgraft_get_queue_status() WHERE log_data LIKE '%app/k%'")
                                == 1);
            } finally {
                frozen.signal(worker, "CONT");
            }
            assertEquals(DENIED, late.get().getSQLState(), late.get().getMessage());
            assertEquals("in time", app.text("SELECT pgraft_kv_get('app/k')"));
            assertEquals("in time", leader.get("app/k"));
        }
    }

    private static void assertDenied(Session app) throws SQLException {
        long past = app.number("SELECT pgraft_kv_revision('local')");
        for (String read : List.of(
                "SELECT pgraft_kv_get('app/k')",
                "SELECT * FROM pgraft_kv_list('app/')",
                "SELECT * FROM pgraft_kv_list('app/', at_revision => " + past + ")",
                "SELECT pgraft_kv_put_revision('app/k', 'late')")) {
            SQLException failure = app.failure(read);
            assertEquals(DENIED, failure.getSQLState(), failure.getMessage());
        }
    }

    /** A waiting watch fails when another node revokes the right to read. */
    private static void assertWatchFails(TestNode node, Session app, TestNode other) throws Exception {
        CompletableFuture<SQLException> ended =
                CompletableFuture.supplyAsync(() -> app.failure("SELECT * FROM pgraft_kv_watch('app/', 0, '600 s')"));
        Await.until(
                "the watch waits",
                () -> node.number("SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%kv_watch%' AND"
                                + " wait_event_type = 'Extension' AND pid <> pg_backend_pid()")
                        == 1);
        other.text("SELECT pgraft_kv_revoke('app', 'app/', 'read')");
        assertEquals(DENIED, ended.get().getSQLState());
    }

    /** Revokes the right to write while sessions on all nodes write continuously. No later write may be applied. */
    private static void assertNoLateWrite(TestCluster cluster, List<Session> app) throws Exception {
        AtomicLong newest = new AtomicLong();
        AtomicBoolean revoked = new AtomicBoolean();
        List<CompletableFuture<Void>> writers = new ArrayList<>();
        for (Session session : app) {
            writers.add(CompletableFuture.runAsync(() -> writeUntilDenied(session, newest, revoked)));
        }
        Await.until("sessions write", () -> newest.get() > 0);
        TestNode follower = cluster.others(cluster.leader()).get(0);
        follower.text("SELECT pgraft_kv_revoke('app', 'app/', 'write')");
        long last = follower.number("SELECT pgraft_kv_revision('linearizable')");
        revoked.set(true);
        for (CompletableFuture<Void> writer : writers) {
            writer.get();
        }
        assertTrue(newest.get() <= last, newest + " was written after " + last);
        assertEquals(last, follower.number("SELECT pgraft_kv_revision('linearizable')"));
    }

    private static void writeUntilDenied(Session session, AtomicLong newest, AtomicBoolean revoked) {
        for (int i = 0; ; i++) {
            try {
                long revision = session.number("SELECT pgraft_kv_put_revision('app/k', ?)", "v" + i);
                newest.accumulateAndGet(revision, Math::max);
            } catch (SQLException e) {
                if (DENIED.equals(e.getSQLState())) {
                    return;
                }
                throw new CompletionException(e);
            }
            if (revoked.get() && i > 10_000) {
                throw new CompletionException(new AssertionError("writes are still allowed"));
            }
        }
    }
}
