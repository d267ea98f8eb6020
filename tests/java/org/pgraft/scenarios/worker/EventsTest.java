package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.SQLException;
import java.sql.Statement;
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
import org.postgresql.PGConnection;
import org.postgresql.PGNotification;

/** Sessions that wait for events receive each event once and in order, also when the engine crashes. */
final class EventsTest extends ClusterTest {
    private static final String WAITING = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pgraft_wait_event%'"
            + " AND wait_event_type = 'Extension' AND backend_xmin IS NULL AND pid <> pg_backend_pid()";
    private static final String NOTIFIER = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pgraft notifier'";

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
            assertEquals(after.name() + " leads in term " + term, details.get(details.size() - 1));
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
    void when_the_worker_crashes_or_the_server_is_promoted_then_listeners_miss_no_event() throws Exception {
        TestNode node = cluster(1, Map.of("pgraft.notify_database", "events", "pgraft.notify_keys", "orders/"))
                .node(1);
        Await.until(
                "the missing database is logged",
                () -> node.log().matches("(?s).*database \"events\" does not exist.*HINT: .*pgraft.notify_database.*"));
        try (Session session = node.connect()) {
            session.run("CREATE DATABASE events");
        }

        // A standby has no notifications, but sessions can wait for events.
        node.stop("fast");
        node.write(node.data() + "/standby.signal", "");
        node.startServer();
        Await.until("the node leads, and all events about it exist", () -> last(node, "leader_lease_acquired") != null);
        assertTrue(node.truth("SELECT pg_is_in_recovery()"));
        assertEquals("worker_started", node.text("SELECT kind FROM pgraft_wait_event(0) LIMIT 1"));
        assertEquals(List.of(), node.rows(NOTIFIER));
        assertTrue(node.truth("SELECT pg_promote()"));
        long notifier = Await.value(
                "the notifier starts",
                () -> node.number("SELECT coalesce(max(pid), 0) FROM (" + NOTIFIER + ") n"),
                pid -> pid > 0);

        try (Session listener = node.connectTo("events");
                Session other = node.connect()) {
            assertKeyNotifications(listener, other);
            listener.run("LISTEN pgraft_events");
            long before = other.number("SELECT max(id) FROM pgraft.events");
            node.signal(node.worker(), "ABRT");
            List<String> payloads = new ArrayList<>();
            receive(listener, payloads, "leader_lease_acquired", 1);
            assertTrue(
                    payloads.stream().anyMatch(payload -> payload.contains("a library of the worker aborted")),
                    payloads::toString);

            // Events that happen while the notifier is down are sent later.
            assertTrue(other.truth("SELECT pg_terminate_backend(?::integer)", notifier));
            Await.until("the notifier has ended", () -> other.rows(NOTIFIER).isEmpty());
            other.run("SELECT pgraft_snapshot()");
            other.run("SELECT pgraft_snapshot()");
            receive(listener, payloads, "snapshot_taken", 2);
            assertEquals(
                    other.rows("SELECT id, happened_at, kind, detail, run FROM pgraft_events(?) ORDER BY id", before),
                    other.rows(
                            "SELECT (p->>'id')::bigint, (p->>'happened_at')::timestamptz, p->>'kind', p->>'detail',"
                                    + " (p->>'run')::timestamptz FROM unnest(?::json[]) WITH ORDINALITY AS t(p, n)"
                                    + " WHERE (p->>'id')::bigint > ? ORDER BY n",
                            other.connection().createArrayOf("json", payloads.toArray()),
                            before));
            assertEquals("1", other.text("SELECT (?::json)->>'node_id'", payloads.get(payloads.size() - 1)));
        }
        assertFalse(
                node.log().contains("terminating any other active server processes"), "other sessions were terminated");
    }

    @Test
    void when_the_notifier_waits_for_a_lock_then_listeners_still_receive_all_events() throws Exception {
        TestNode node = cluster(
                        1,
                        Map.of(
                                "pgraft.notify_database",
                                "postgres",
                                "log_lock_waits",
                                "on",
                                "deadlock_timeout",
                                "10ms"))
                .node(1);
        Await.until("the notifier starts", () -> !node.rows(NOTIFIER).isEmpty());
        try (Session listener = node.connect();
                Session blocker = node.connect();
                Session other = node.connect()) {
            listener.run("LISTEN pgraft_events");
            // A commit with notifications that waits for a standby holds the lock that orders notifications.
            node.set("synchronous_standby_names", "missing");
            node.reload();
            CompletableFuture<Void> commit = CompletableFuture.runAsync(() -> notifyUntilCancelled(blocker));
            long pid = Await.value(
                    "a session waits for a standby",
                    () -> other.number(
                            "SELECT coalesce(max(pid), 0) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"),
                    found -> found > 0);
            other.run("SELECT pgraft_snapshot()");
            // This is logged after the deadlock check, whose timer would otherwise wake the notifier later.
            Await.until(
                    "the notifier waits for the lock",
                    () -> node.log()
                            .contains("process " + other.text(NOTIFIER) + " still waiting for AccessExclusiveLock"));
            long before = other.number("SELECT max(id) FROM pgraft.events");
            other.run("SELECT pgraft_snapshot()");
            assertTrue(other.number("SELECT count(*) FROM pgraft_wait_event(?, '1 minute')", before) > 0);
            assertTrue(other.truth("SELECT pg_cancel_backend(?::integer)", pid));
            commit.get();
            receive(listener, new ArrayList<>(), "snapshot_taken", 2);
        }
    }

    /**
     * Commits notifications until a commit waits for the standby and is canceled. The new setting takes effect with a
     * delay.
     */
    private static void notifyUntilCancelled(Session session) {
        try (Statement statement = session.connection().createStatement()) {
            while (statement.getWarnings() == null) {
                statement.execute("BEGIN; SELECT pg_logical_emit_message(true, 'some', 'WAL'); NOTIFY held; COMMIT");
            }
        } catch (SQLException e) {
            throw new CompletionException(e);
        }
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

    /** Changes of keys with the configured prefix are sent in revision order. Changes of other keys are not sent. */
    private static void assertKeyNotifications(Session listener, Session other) throws Exception {
        listener.run("LISTEN pgraft_keys");
        List<String> expected = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            String key = "orders/" + i % 7;
            expected.add(other.text("SELECT pgraft_kv_put_revision(?, 'v')", key) + " put " + key);
            other.run("SELECT pgraft_kv_put('elsewhere', 'v')");
        }
        other.run("SELECT pgraft_kv_delete('orders/3')");
        expected.add(other.text("SELECT pgraft_kv_revision()") + " delete orders/3");
        expected.add(other.text("SELECT pgraft_kv_put_revision('orders/'::bytea || '\\xff'::bytea, 'v')")
                + " put b3JkZXJzL/8=");

        List<String> payloads = new ArrayList<>();
        receive(listener, "pgraft_keys", payloads, "put", 21);
        assertEquals(
                expected,
                other
                        .rows(
                                "SELECT format('%s %s %s', p->>'revision', p->>'event', coalesce(p->>'key',"
                                        + " p->>'key_base64')) FROM unnest(?::json[]) WITH ORDINALITY AS t(p, n) ORDER"
                                        + " BY n",
                                other.connection().createArrayOf("json", payloads.toArray()))
                        .stream()
                        .map(row -> row.get(0))
                        .toList());
        listener.run("UNLISTEN pgraft_keys");
    }

    private static void receive(Session listener, List<String> payloads, String kind, int count) throws Exception {
        receive(listener, "pgraft_events", payloads, kind, count);
    }

    /** Adds the notifications of a channel to {@code payloads} until it has {@code count} of that kind. */
    private static void receive(Session listener, String channel, List<String> payloads, String kind, int count)
            throws Exception {
        PGConnection connection = listener.connection().unwrap(PGConnection.class);
        Await.until("a listener receives " + kind, () -> {
            PGNotification[] notifications = connection.getNotifications(100);
            for (PGNotification notification : notifications == null ? new PGNotification[0] : notifications) {
                assertEquals(channel, notification.getName());
                payloads.add(notification.getParameter());
            }
            return payloads.stream()
                            .filter(payload -> payload.contains("\"" + kind + "\""))
                            .count()
                    == count;
        });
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
