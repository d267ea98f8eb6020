package org.pgraft.scenarios.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** TTL leases and locks, also when leaders crash. */
final class TtlLeaseTest extends ClusterTest {
    private static final String MISSING = "42704";

    @Test
    void when_the_leader_crashes_then_leases_are_extended_and_expire_without_keep_alive() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode leader = cluster.leader();
        TestNode follower = cluster.others(leader).get(0);
        long kept = follower.number("SELECT pgraft_lease_grant('4 s')");
        long expiring = follower.number("SELECT pgraft_lease_grant('4 s')");
        follower.text("SELECT pgraft_kv_put('kept', 'v', " + kept + ")");
        follower.text("SELECT pgraft_kv_put('expiring', 'v', " + expiring + ")");
        leader.kill();

        // A new leader restarts the time of all leases, so both keys still exist.
        Await.until("there is a new leader", () -> "v".equals(follower.text("SELECT pgraft_kv_get('expiring')")));
        Await.until("the lease without keep-alive has expired", () -> {
            follower.text("SELECT pgraft_lease_keep_alive(" + kept + ")");
            return follower.text("SELECT pgraft_kv_get('expiring')") == null;
        });
        assertEquals("v", follower.text("SELECT pgraft_kv_get('kept')"));
        SQLException error = assertThrows(
                SQLException.class, () -> follower.text("SELECT pgraft_lease_keep_alive(" + expiring + ")"));
        assertEquals(MISSING, error.getSQLState());

        // in the background, because the other lease needs keep-alives meanwhile
        CompletableFuture<Void> start = CompletableFuture.runAsync(() -> start(leader));
        Await.until("the lease has also expired on the restarted node", () -> {
            follower.text("SELECT pgraft_lease_keep_alive(" + kept + ")");
            return "kept"
                    .equals(leader.text("SELECT string_agg(key, ' ') FROM pgraft_kv_list(consistency => 'local')"));
        });
        start.get();
        Await.until("the other lease expires", () -> leader.number("SELECT count(*) FROM pgraft_leases()") == 0);
        assertEquals(0, leader.number("SELECT count(*) FROM pgraft_kv_list()"));
    }

    private static void start(TestNode node) {
        try {
            node.start();
        } catch (SQLException | InterruptedException e) {
            throw new CompletionException(e);
        }
    }

    @Test
    void when_the_lease_of_a_lock_expires_then_the_next_waiter_gets_a_greater_token() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode first = cluster.node(1);
        // long enough for the others to enter the queue on a busy machine
        long token = first.number("SELECT token FROM pgraft_lock('job', ttl => '8 s', session_bound => false)");
        List<CompletableFuture<Long>> waiting = new ArrayList<>();
        for (int i = 2; i <= 3; i++) {
            TestNode node = cluster.node(i);
            waiting.add(CompletableFuture.supplyAsync(() -> lockAndUnlock(node)));
            int places = i;
            Await.until(
                    "node " + i + " is in the queue",
                    () -> first.number("SELECT count(*) FROM pgraft.locks") == places);
        }
        assertEquals("t", first.text("SELECT pgraft_lock_holds('job', " + token + ")"));

        long second = waiting.get(0).get();
        long third = waiting.get(1).get();
        assertTrue(token < second && second < third, token + " " + second + " " + third);
        assertEquals("f", first.text("SELECT pgraft_lock_holds('job', " + token + ")"));
        assertEquals(0, first.number("SELECT count(*) FROM pgraft.locks"));
    }

    private static long lockAndUnlock(TestNode node) {
        try (Session session = node.connect()) {
            List<String> row = session.rows("SELECT token, lease FROM pgraft_lock('job', ttl => '30 s')")
                    .get(0);
            session.rows("SELECT pgraft_unlock(?)", Long.parseLong(row.get(1)));
            return Long.parseLong(row.get(0));
        } catch (SQLException e) {
            throw new CompletionException(e);
        }
    }

    @Test
    void when_a_session_ends_then_its_lock_and_its_queue_entry_are_released() throws Exception {
        TestCluster cluster = cluster(1);
        TestNode node = cluster.node(1);
        Session closed = node.connect();
        long held = closed.number("SELECT token FROM pgraft_lock('job', ttl => '1 hour')");
        Session aborted = node.connect();
        CompletableFuture<SQLException> broken = CompletableFuture.supplyAsync(
                () -> aborted.failure("SELECT token FROM pgraft_lock('job', ttl => '1 hour')"));
        Await.until("another session waits", () -> node.number("SELECT count(*) FROM pgraft.locks") == 2);
        aborted.connection().abort(Runnable::run);
        broken.get();
        Await.until("its queue entry is removed", () -> node.number("SELECT count(*) FROM pgraft.locks") == 1);
        assertTrue(node.truth("SELECT pgraft_lock_holds('job', ?)", held), "the lock owner is not affected");

        closed.close();
        Session terminated = node.connect();
        terminated.run("SELECT token FROM pgraft_lock('job', ttl => '1 hour')");
        assertTrue(node.truth("SELECT pg_terminate_backend(?::integer)", terminated.number("SELECT pg_backend_pid()")));
        assertEquals(1, node.rows("SELECT token FROM pgraft_lock('job')").size());
        Await.until(
                "the lease of the last session is revoked",
                () -> node.number("SELECT count(*) FROM pgraft_leases()") == 0);
    }

    @Test
    void when_leaders_crash_while_clients_increment_under_a_lock_then_no_increment_is_lost() throws Exception {
        final int rounds = 15;
        final int each = 6;
        TestCluster cluster = cluster(3);
        cluster.node(1).put("count", "0");
        List<CompletableFuture<Void>> workers = new ArrayList<>();
        for (int i = 0; i < each; i++) {
            TestNode node = cluster.node(i % 3 + 1);
            String share = "share/" + i;
            workers.add(CompletableFuture.runAsync(() -> increment(node, share, rounds)));
        }
        for (int i = 0; i < 4; i++) {
            TestNode leader = cluster.leader();
            leader.kill();
            leader.start();
            leader.awaitState("RUNNING");
        }
        for (CompletableFuture<Void> worker : workers) {
            worker.get();
        }
        assertEquals(each * rounds, cluster.node(1).number("SELECT pgraft_kv_get('count')"));
    }

    /**
     * Increments the counter under the lock. Each write compares the key of the lock, so that a late write has no
     * effect. It also stores the number of this worker's increments, so that a write with unknown outcome is not
     * repeated.
     */
    private static void increment(TestNode node, String share, int rounds) {
        long done = 0;
        while (done < rounds) {
            try (Session session = node.connect()) {
                List<String> lock = session.rows("SELECT token, lease FROM pgraft_lock('count', ttl => '3 s')")
                        .get(0);
                for (int i = 0; i < 3; i++) {
                    long count = session.number("SELECT pgraft_kv_get('count')");
                    done = session.number("SELECT coalesce(pgraft_kv_get(?), '0')", share);
                    if (done < rounds) {
                        session.rows(
                                "SELECT pgraft_kv_txn(jsonb_build_array(jsonb_build_object('key', ?, 'target',"
                                        + " 'create', 'op', '=', 'value', ?::bigint)),"
                                        + " jsonb_build_array(jsonb_build_object('op', 'put', 'key', 'count', 'value',"
                                        + " ?::text), jsonb_build_object('op', 'put', 'key', ?, 'value', ?::text)))",
                                "/pgraft/lock/count/" + String.format("%016x", Long.parseLong(lock.get(1))),
                                Long.parseLong(lock.get(0)),
                                Long.toString(count + 1),
                                share,
                                Long.toString(done + 1));
                    }
                }
                session.rows("SELECT pgraft_unlock(?)", Long.parseLong(lock.get(1)));
            } catch (SQLException e) {
                // Expected: the server is down, there is no leader, or the outcome is unknown.
                if (!e.getSQLState().matches("08...|57...|PGR01|55000")) {
                    throw new CompletionException(e);
                }
            }
        }
    }
}
