package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;

/** Sessions that wait for events receive each event once and in order, also when the engine crashes. */
final class EventsTest extends ClusterTest {
    private static final String WAITING = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pgraft_wait_event%'"
            + " AND wait_event_type = 'Extension' AND backend_xmin IS NULL AND pid <> pg_backend_pid()";

    @Test
    void when_the_leader_changes_then_waiting_sessions_on_all_nodes_receive_leader_and_term() throws Exception {
        TestCluster cluster = cluster(3);
        TestNode before = cluster.leader();
        TestNode after = cluster.follower();
        List<CompletableFuture<List<String>>> received = new ArrayList<>();
        for (TestNode node : cluster.nodes()) {
            long since = node.number("SELECT max(id) FROM pgraft.events");
            received.add(CompletableFuture.supplyAsync(() -> await(node, since, after.name() + " leads in term ")));
            Await.until("a session of " + node + " waits", () -> node.number(WAITING) == 1);
        }
        assertTrue(before.truth("SELECT pgraft_transfer_leadership(?)", after.number()));
        Await.until(after + " leads", after::leads);
        long term = after.number("SELECT max(term) FROM pgraft_leader_lease_history()");

        for (CompletableFuture<List<String>> node : received) {
            List<String> details = node.get();
            assertEquals(after.name() + " leads in term " + term, details.getLast());
        }
        assertEquals(
                List.of(List.of("leader_lease_released", last(before, "leader_lease_acquired"))),
                before.rows("SELECT kind, detail FROM pgraft.events WHERE kind LIKE 'leader_lease%'"
                        + " ORDER BY id DESC LIMIT 1"));
        Await.until(
                "an event reports the lease", () -> ("in term " + term).equals(last(after, "leader_lease_acquired")));

        // A worker that crashes does not release its lease.
        after.signal(after.worker(), "ABRT");
        Await.until("the lost lease is reported", () -> "the worker stopped".equals(last(after, "leader_lease_lost")));
        Await.until("the crash is reported", () -> last(after, "worker_crashed") != null);
        assertEquals("a library of the worker aborted", last(after, "worker_crashed"));
        for (TestNode node : cluster.nodes()) {
            // the next leader may just have acquired its lease
            Await.until(
                    node + ": the events match the lease history",
                    () -> node.number("SELECT count(*) FROM pgraft_leader_lease_history() l FULL JOIN pgraft.events e"
                                    + " ON e.kind = 'leader_lease_acquired' AND e.detail = 'in term ' || l.term"
                                    + " WHERE (e.kind = 'leader_lease_acquired' OR e.kind IS NULL)"
                                    + " AND (l.term IS NULL OR e.id IS NULL)")
                            == 0);
        }
    }

    @Test
    void when_the_worker_of_a_standby_crashes_then_a_waiting_session_misses_no_event() throws Exception {
        TestNode node = cluster(1).node(1);
        node.stop("fast");
        node.write(node.data() + "/standby.signal", "");
        node.startServer();
        Await.until("the node leads, and all events about it exist", () -> last(node, "leader_lease_acquired") != null);
        assertTrue(node.truth("SELECT pg_is_in_recovery()"));
        assertEquals("worker_started", node.text("SELECT kind FROM pgraft_wait_event(0) LIMIT 1"));

        long since = node.number("SELECT max(id) FROM pgraft.events");
        CompletableFuture<List<String>> received = CompletableFuture.supplyAsync(() -> await(node, since, "in term "));
        Await.until("the session waits", () -> node.number(WAITING) == 1);
        node.signal(node.worker(), "ABRT");

        assertTrue(received.get().contains("a library of the worker aborted"), received.get()::toString);
        assertFalse(
                node.log().contains("terminating any other active server processes"), "other sessions were terminated");
    }

    @Test
    void when_old_events_are_dropped_then_readers_see_a_gap_in_the_ids() throws Exception {
        TestNode node = cluster(1, Map.of("pgraft.command_timeout", "60s")).node(1);
        CompletableFuture<Void> writes = CompletableFuture.runAsync(() -> {
            try (Session session = node.connect()) {
                // Longer than the timeout of a snapshot, because a late timeout must not end a later snapshot.
                session.run(
                        "DO $$ DECLARE i int := 0; BEGIN WHILE i < 1100 OR clock_timestamp() < now() + interval '35 s'"
                                + " LOOP i := i + 1; PERFORM pgraft_kv_put('key', i::text); PERFORM pgraft_snapshot();"
                                + " END LOOP; END $$");
            } catch (SQLException e) {
                throw new CompletionException(e);
            }
        });
        Map<Long, String> all = new TreeMap<>();
        try (Session session = node.connect()) {
            while (!writes.isDone()) {
                long entry = 0;
                List<List<String>> rows = session.rows("SELECT id, detail, kind FROM pgraft_events()");
                assertTrue(rows.size() <= 512);
                for (List<String> row : rows) {
                    String before = all.put(Long.parseLong(row.get(0)), row.get(1));
                    assertTrue(before == null || before.equals(row.get(1)), () -> "event " + row + " was " + before);
                    if (row.get(2).equals("snapshot_taken")) {
                        assertTrue(row.get(1).matches("up to entry \\d+ of term \\d+"), row::toString);
                        long next = Long.parseLong(row.get(1).split(" ")[3]);
                        assertTrue(next > entry, "events are in order");
                        entry = next;
                    }
                }
            }
            writes.get();
            long last = session.number("SELECT max(id) FROM pgraft.events");
            assertTrue(last >= 1100);
            assertEquals(512, session.number("SELECT count(*) FROM pgraft.events"));
            assertEquals(last - 511, session.number("SELECT min(id) FROM pgraft_wait_event(1)"), "a gap after event 1");
        }
        assertTrue(all.size() > 512, "events were read while others were written");
    }

    private static String last(TestNode node, String kind) throws SQLException {
        List<List<String>> rows =
                node.rows("SELECT detail FROM pgraft.events WHERE kind = ? ORDER BY id DESC LIMIT 1", kind);
        return rows.isEmpty() ? null : rows.get(0).get(0);
    }

    /** Reads events as an application does: each call continues after the last event, until the awaited one arrives. */
    private static List<String> await(TestNode node, long since, String awaited) {
        List<String> details = new ArrayList<>();
        long seen = since;
        try (Session session = node.connect()) {
            while (details.stream().noneMatch(detail -> detail.startsWith(awaited))) {
                List<List<String>> rows = session.rows("SELECT id, detail FROM pgraft_wait_event(?, '1 hour')", seen);
                assertFalse(rows.isEmpty(), "the session was not woken");
                for (List<String> row : rows) {
                    assertEquals(++seen, Long.parseLong(row.get(0)), "ids have no gaps");
                    details.add(row.get(1));
                    if (row.get(1).startsWith(awaited)) {
                        return details;
                    }
                }
            }
        } catch (SQLException e) {
            throw new CompletionException(e);
        }
        return details;
    }
}
