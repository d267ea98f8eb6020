package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.EngineStatus.Phase;

/** Complete engines with Ratis and LMDB, in one process, connected expired loopback. */
@Tag("slow")
class EngineTest extends EngineFixture {
    private static final int ADD_NODE = 42;
    private static final int HASH = 51;

    /** The first two pages of an LMDB file locate all others. */
    private static final long PAGES_KEPT = 2 * 4096;

    private static final int PUT = 1;
    private static final int LEASE_GRANT = 7;
    private static final int LEASE_KEEP_ALIVE = 30;

    @Test
    void when_a_key_is_put_on_each_node_then_every_node_reads_it() throws Exception {
        startThree();
        for (int writer = 0; writer < 3; writer++) {
            engines.get(writer).put("key" + writer, "value" + writer);
            for (TestEngine reader : engines) {
                assertEquals("value" + writer, reader.get("key" + writer));
            }
        }
        assertNull(engines.get(0).get("nothing"));
    }

    /** The worker then shows the new status to sessions. */
    @Test
    void when_a_key_is_put_then_every_node_reports_progress() throws Exception {
        startThree();
        for (TestEngine engine : engines) {
            final long before = engine.engine().progress();
            leader().put("key", "value");
            TestEngine.await("progress", () -> engine.engine().progress() != before);
        }
    }

    @Test
    void when_an_engine_runs_then_ratis_does_not_look_for_pauses() throws Exception {
        startMembers(1);
        TestEngine.await(
                "the end of the monitor",
                () -> Thread.getAllStackTraces().keySet().stream()
                        .noneMatch(thread -> thread.getName().startsWith("JvmPauseMonitor")));
    }

    @Test
    void when_the_leader_stops_then_another_node_leads_and_no_write_is_lost() throws Exception {
        startThree();
        final TestEngine first = leader();
        first.put("before", "1");
        engines.remove(first);
        first.stop();

        final TestEngine next = leader();
        assertEquals("1", next.get("before"));
        next.put("after", "2");

        first.start();
        engines.add(first);
        assertEquals("2", first.get("after"));
    }

    @Test
    void when_a_read_finds_a_corrupted_store_then_the_engine_stops_without_a_write() throws Exception {
        final TestEngine engine = new TestEngine(temp, 1, "node_id=1", "port=" + TestEngine.freePorts(1)[0]).start();
        engines.add(engine);
        engine.init();
        engine.put("k", "v");
        try (Stream<Path> files = Files.walk(temp)) {
            final Path store =
                    files.filter(file -> file.endsWith("data.mdb")).findFirst().orElseThrow();
            try (FileChannel pages = FileChannel.open(store, StandardOpenOption.WRITE)) {
                pages.write(ByteBuffer.allocate((int) (pages.size() - PAGES_KEPT)), PAGES_KEPT);
            }
        }
        assertThrows(
                PgraftException.class,
                () -> engine.call(TestEngine.request(HASH).i64(0)));
        TestEngine.await("it has failed", () -> engine.engine().failure().isPresent());
    }

    @Test
    void when_an_engine_starts_then_files_of_interrupted_snapshots_are_removed() throws Exception {
        final TestEngine engine = new TestEngine(temp, 1, "node_id=1", "port=" + TestEngine.freePorts(1)[0]).start();
        engine.init();
        engine.put("k", "v");
        engine.snapshot();
        engine.stop();
        final Path data = temp.resolve("pgdata1.pgraft");
        final Path snapshots;
        try (Stream<Path> files = Files.walk(data)) {
            snapshots = files.filter(file -> file.endsWith("sm")).findFirst().orElseThrow();
        }
        final Path transfer =
                Files.createDirectories(snapshots.resolveSibling("tmp").resolve("snapshot-1"));
        Files.writeString(transfer.resolve("snapshot.1_1"), "half of it");
        Files.move(snapshots, snapshots.resolveSibling("sm.tmp20261129_100000"));
        Files.writeString(data.resolve("snapshot").resolve("data.mdb"), "half of it");

        engines.add(engine.start());
        assertEquals("v", engine.get("k"));
        assertFalse(Files.exists(transfer));
        assertTrue(Files.isDirectory(snapshots));
        assertFalse(Files.exists(data.resolve("snapshot").resolve("data.mdb")));
    }

    @Test
    void when_history_exceeds_the_maximum_age_then_it_is_compacted() throws Exception {
        final TestEngine engine = new TestEngine(
                        temp, 1, "node_id=1", "port=" + TestEngine.freePorts(1)[0], "compaction_age=1000")
                .start();
        engines.add(engine);
        engine.init();
        final long first = engine.put("k", "old");
        engine.put("k", "new");
        TestEngine.await("the first revision is compacted", () -> isCompacted(engine, first));
        assertEquals("new", engine.get("k"));
    }

    private static boolean isCompacted(TestEngine engine, long revision) {
        try {
            engine.call(TestEngine.request(HASH).i64(revision));
            return false;
        } catch (PgraftException e) {
            assertEquals(SqlState.REVISION_NOT_KEPT, e.failure().sqlState());
            return true;
        }
    }

    @Test
    void when_a_ttl_lease_expires_then_its_keys_are_deleted_on_every_node_and_keep_alive_fails() throws Exception {
        startThree();
        final TestEngine follower = engines.stream()
                .filter(engine -> !engine.holdsLease())
                .findFirst()
                .orElseThrow();
        final long lease =
                follower.call(TestEngine.request(LEASE_GRANT).i64(5000)).getLong();
        follower.call(TestEngine.request(PUT).text("k").text("v").i64(lease).u8(0));
        assertEquals(
                5000,
                follower.call(TestEngine.request(LEASE_KEEP_ALIVE).i64(lease)).getLong());
        for (TestEngine engine : engines) {
            TestEngine.await("the key is gone", () -> value(engine, "k") == null);
        }
        final PgraftException expired = assertThrows(
                PgraftException.class,
                () -> follower.call(TestEngine.request(LEASE_KEEP_ALIVE).i64(lease)));
        assertEquals(SqlState.NO_SUCH_OBJECT, expired.failure().sqlState());
    }

    private static String value(TestEngine engine, String key) {
        try {
            return engine.get(key);
        } catch (PgraftException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void when_every_node_restarts_then_every_key_is_there() throws Exception {
        startThree();
        for (int i = 0; i < 50; i++) {
            engines.get(i % 3).put("k" + i, "v" + i);
        }
        for (TestEngine engine : engines) {
            engine.stop();
        }
        for (TestEngine engine : engines) {
            engine.start();
        }
        for (int i = 0; i < 50; i++) {
            assertEquals("v" + i, engines.get((i + 1) % 3).get("k" + i));
        }
    }

    @Test
    void when_one_node_inits_and_adds_two_then_all_three_are_members_of_one_cluster() throws Exception {
        final int[] ports = TestEngine.freePorts(3);
        startWithoutCluster(ports);
        assertEquals(Phase.WAITING, engines.get(1).engine().status().phase());
        assertThrows(PgraftException.class, () -> engines.get(1).put("too", "early"));

        final TestEngine first = engines.get(0);
        first.init();
        assertTrue(first.holdsLease());
        first.put("a", "1");
        first.addNode(2, ports[1]);
        first.addNode(3, ports[2]);

        for (TestEngine engine : engines) {
            TestEngine.await(
                    "three members", () -> engine.engine().status().members().size() == 3);
            assertEquals("1", engine.get("a"));
        }
        engines.get(2).put("b", "2");

        engines.get(1).removeNode(3);
        TestEngine.await("two members", () -> first.engine().status().members().size() == 2);
        assertEquals("2", first.get("b"));
    }

    @Test
    void when_a_removed_node_is_added_again_with_an_empty_directory_then_any_two_members_can_start() throws Exception {
        final int[] ports = startThree();
        final TestEngine first = engines.get(0);
        first.put("a", "1");
        engines.remove(2).stop();
        first.removeNode(3);
        final TestEngine returned =
                new TestEngine(Files.createDirectory(temp.resolve("new")), 3, "node_id=3", "port=" + ports[2]).start();
        engines.add(returned);
        final PgraftException failure = assertThrows(
                PgraftException.class,
                () -> first.call(
                        TestEngine.request(ADD_NODE).i32(3).text("localhost").i32(ports[2])));
        assertTrue(
                failure.failure().message().startsWith("node 3 has the address 127.0.0.1:" + ports[2]),
                failure::getMessage);
        first.addNode(3, ports[2]);
        assertEquals("1", returned.get("a"));
        returned.put("b", "2");

        stopAll();
        engines.remove(1);
        // Node 1 knows the old directory, and took part in no handshake with the new one.
        first.start();
        returned.start();
        leader();
        assertEquals("2", first.get("b"));
    }

    /** Nodes 1, 3 and 5 are the last majority, and node 3 only knows the old directory of node 1. */
    @Test
    void when_a_member_missed_the_replacement_of_another_then_both_can_start_together() throws Exception {
        final int[] ports = startMembers(5);
        final TestEngine behind = engines.get(2);
        final TestEngine last = engines.get(4);
        engines.remove(behind);
        behind.stop();
        engines.remove(0).stop();
        leader().removeNode(1);
        final TestEngine replaced =
                new TestEngine(Files.createDirectory(temp.resolve("new")), 1, "node_id=1", "port=" + ports[0]).start();
        engines.add(replaced);
        leader().addNode(1, ports[0]);
        leader().put("a", "1");
        assertEquals("1", replaced.get("a"));
        assertEquals("1", last.get("a"));

        stopAll();
        engines.clear();
        for (TestEngine left : List.of(behind, last, replaced)) {
            engines.add(left.start());
        }
        leader();
        assertEquals("1", behind.get("a"));
    }

    /** Node 1 knows nodes 2 to 5. Only node 5 is left when it returns. */
    @Test
    void when_a_majority_was_replaced_meanwhile_then_a_returning_node_learns_the_members_from_the_leader()
            throws Exception {
        startMembers(5);
        final TestEngine behind = engines.remove(0);
        behind.stop();
        final int[] ports = TestEngine.freePorts(3);
        for (int i = 0; i < ports.length; i++) {
            final int added = 6 + i;
            engines.add(new TestEngine(temp, added, "node_id=" + added, "port=" + ports[i]).start());
            leader().addNode(added, ports[i]);
            leader().removeNode(2 + i);
            engines.remove(0).stop();
        }
        leader().put("a", "1");
        engines.add(behind.start());
        TestEngine.await("the returned member has caught up", () -> "1".equals(read(behind, "a")));
    }

    private static String read(TestEngine engine, String key) {
        try {
            return engine.get(key);
        } catch (PgraftException e) {
            return e.getMessage();
        }
    }

    @Test
    void when_added_members_restart_empty_as_initial_members_then_they_do_not_take_part() throws Exception {
        final int[] ports = TestEngine.freePorts(3);
        startWithoutCluster(ports);
        final TestEngine first = engines.get(0);
        first.init();
        first.addNode(2, ports[1]);
        first.addNode(3, ports[2]);
        stopAll();
        engines.clear();

        final Path root = Files.createDirectory(temp.resolve("new"));
        final String members = "n1=127.0.0.1:" + ports[0] + ",n2=127.0.0.1:" + ports[1] + ",n3=127.0.0.1:" + ports[2];
        engines.add(first.start());
        for (int node = 2; node <= 3; node++) {
            engines.add(new TestEngine(root, node, "name=n" + node, "initial_cluster=" + members).start());
        }
        for (TestEngine returned : engines.subList(1, 3)) {
            TestEngine.await(
                    "the cluster is known",
                    () -> returned.engine()
                            .waitReason()
                            .filter(why -> why.contains("already exists"))
                            .isPresent());
        }
    }

    @Test
    void when_initial_members_stop_before_they_apply_the_first_configuration_then_they_can_restart() throws Exception {
        startThree();
        engines.get(0).put("a", "1");
        stopAll();
        for (int node = 1; node <= 3; node++) {
            final IdentityFiles files = IdentityFiles.claim(
                    temp.resolve("pgdata" + node + ".pgraft"),
                    temp.resolve("pgdata" + node),
                    "pgraft",
                    node,
                    where -> {});
            assertEquals(3, files.identity().members().size());
            files.rememberMembers(Map.of(), id -> Optional.empty());
        }
        for (TestEngine engine : engines) {
            engine.start();
        }
        assertEquals("1", leader().get("a"));
    }

    @Test
    void when_the_leader_has_purged_entries_that_a_node_needs_then_the_node_catches_up_by_snapshot() throws Exception {
        startThree("max_log_entries=0");
        final TestEngine leader = leader();
        final TestEngine absent =
                engines.stream().filter(engine -> engine != leader).findFirst().orElseThrow();
        engines.remove(absent);
        absent.stop();
        final String padding = "x".repeat(100_000);
        for (int i = 0; i < 120; i++) {
            leader.put("k" + i % 10, i + padding);
        }
        leader.snapshot();
        TestEngine.await("a purged log", () -> leader.engine().status().firstLogIndex() > 20);

        absent.start();
        engines.add(absent);
        TestEngine.await(
                "the absent node to catch up",
                () -> absent.engine().status().appliedIndex()
                        >= leader.engine().status().snapshot().index());
        assertEquals(119 + padding, absent.get("k9"));
        absent.put("back", "again");
        final long revision = hash(leader, 0)[0];
        TestEngine.await(
                "the same revision", () -> absent.engine().status().store().revision() >= revision);
        assertEquals(hash(leader, revision)[1], hash(absent, revision)[1]);
    }

    private static long[] hash(TestEngine engine, long revision) throws PgraftException {
        final java.nio.ByteBuffer body = engine.call(TestEngine.request(HASH).i64(revision));
        return new long[] {body.getLong(), body.getLong()};
    }

    @Test
    void when_a_majority_is_down_then_writes_are_not_acknowledged() throws Exception {
        startThree();
        final TestEngine left = leader();
        for (TestEngine engine : List.copyOf(engines)) {
            if (engine != left) {
                engines.remove(engine);
                engine.stop();
            }
        }
        final PgraftException failure = assertThrows(PgraftException.class, () -> left.put("k", "v"));
        assertTrue(
                List.of("PGR01", "08007").contains(failure.failure().sqlState()),
                failure.failure().toString());
        assertTrue(!left.holdsLease(), "a minority holds the lease");
    }
}
