package org.pgraft.consensus.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.ratis.GroupFiles;
import org.pgraft.harness.Await;
import org.pgraft.node.protocol.Fields;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.runtime.EngineStatus.Phase;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.LogPosition;
import org.pgraft.store.Store;
import org.pgraft.store.TestStore;
import org.pgraft.worker.engine.EngineFixture;
import org.pgraft.worker.engine.TestEngine;

/** Backups of running engines, and clusters that are restored from them. */
@Tag("slow")
final class RestoreTest extends EngineFixture {
    private static final int HASH = 51;
    private static final int BACKUP = 52;
    private static final int BACKUP_VERIFY = 53;
    private static final int RESTORE = 54;
    private static final int LOCAL = 1;

    private Path file;
    private int[] ports;

    @BeforeEach
    void backUpACluster() throws Exception {
        file = temp.resolve("backup");
        ports = TestEngine.freePorts(4);
        final TestEngine source =
                new TestEngine(Files.createDirectory(temp.resolve("old")), 1, "node_id=1", "port=" + ports[3]).start();
        try {
            source.init();
            for (int i = 0; i < 20; i++) {
                source.put("k" + i % 7, "v" + i);
            }
            source.call(TestEngine.request(BACKUP).u8(LOCAL).text(file.toString()));
            source.put("k0", "after the backup");
        } finally {
            source.stop();
        }
    }

    private TestEngine fresh(int node) throws Exception {
        final TestEngine engine =
                new TestEngine(temp, node, "node_id=" + node, "port=" + ports[node - 1], "cluster_id=new").start();
        engines.add(engine);
        return engine;
    }

    private static void restore(TestEngine engine, Path from) throws PgraftException {
        engine.call(TestEngine.request(RESTORE).text(from.toString()));
    }

    private static void verify(TestEngine engine, Path what) throws PgraftException {
        engine.call(TestEngine.request(BACKUP_VERIFY).text(what.toString()));
    }

    private static void assertRestored(TestEngine engine) throws PgraftException {
        for (int key = 0; key < 7; key++) {
            assertEquals("v" + (key < 6 ? 14 + key : 13), engine.get("k" + key));
        }
    }

    private static long[] hash(TestEngine engine, long revision) throws PgraftException {
        final ByteBuffer body = engine.call(TestEngine.request(HASH).i64(revision));
        return new long[] {body.getLong(), body.getLong()};
    }

    @Test
    void when_a_backup_is_restored_then_the_keys_exist_and_revisions_are_skipped() throws Exception {
        final TestEngine first = fresh(1);
        restore(first, file);

        assertTrue(first.holdsLease());
        assertRestored(first);
        assertEquals(21 + DetachedStore.REVISIONS_SKIPPED + 1, first.put("k0", "new"));
        assertTrue(first.engine().status().term() > GroupFiles.TERMS_SKIPPED);
        assertEquals(1, first.engine().status().members().size());
    }

    private TestEngine withPlantedConfiguration() throws Exception {
        final Path planted = Files.createDirectory(temp.resolve("planted"));
        Backups.unpack(file, planted, () -> false);
        DetachedStore.prepareNewCluster(planted);
        try (TestStore store = new TestStore(DetachedStore.open(planted))) {
            store.call(ReplaceRecord.config(1, new Fields().encode()).encode());
            assertEquals(1, store.store.configuration().version());
        }
        final DetachedStore.Content content = DetachedStore.check(planted);
        final BackupFacts facts = new BackupFacts("open", 1, content.position(), content.revision(), content.keys(), 0);
        Files.delete(file);
        BackupFile.write(file, facts, DetachedStore.file(planted), () -> false);
        final TestEngine node = fresh(1);
        restore(node, file);
        return node;
    }

    @Test
    void when_a_node_with_a_planted_configuration_gets_tls_then_it_stops_instead_of_passing_it_on() throws Exception {
        withPlantedConfiguration().stop();
        final TestAuthority authority = new TestAuthority(temp.resolve("authority"));
        final TestAuthority.Member own = authority.sign("n1", "IP:127.0.0.1");

        final TestEngine node = new TestEngine(
                temp,
                1,
                "node_id=1",
                "port=" + ports[0],
                "cluster_id=new",
                "tls_enabled=on",
                "tls_cert_file=" + own.certificate(),
                "tls_key_file=" + own.key(),
                "tls_ca_file=" + authority.certificate());
        engines.add(node.start());

        Await.until(
                "it stops",
                () -> node.engine().failure().orElseThrow().getMessage().contains("without TLS"));
    }

    @Test
    void when_a_node_without_failover_has_a_configuration_then_its_backup_omits_it() throws Exception {
        final TestEngine node = withPlantedConfiguration();
        Files.delete(file);

        node.call(TestEngine.request(BACKUP).u8(LOCAL).text(file.toString()));

        final Path saved = Files.createDirectory(temp.resolve("saved"));
        assertEquals(7, Backups.unpack(file, saved, () -> false).facts().keys());
        try (Store store = DetachedStore.open(saved)) {
            assertEquals(0, store.configuration().version());
        }
    }

    @Test
    void when_members_are_added_then_they_have_the_restored_state_and_the_first_member_may_stop() throws Exception {
        final TestEngine first = fresh(1);
        restore(first, file);
        for (int node = 2; node <= 3; node++) {
            fresh(node);
            first.addNode(node, ports[node - 1]);
        }
        first.put("new", "here");
        final long revision = hash(first, 0)[0];
        for (TestEngine engine : engines) {
            TestEngine.await(
                    "the same revision", () -> engine.engine().status().store().revision() >= revision);
            assertEquals(hash(first, revision)[1], hash(engine, revision)[1]);
        }
        engines.remove(first);
        first.stop();

        for (TestEngine engine : engines) {
            assertRestored(engine);
            assertEquals("here", engine.get("new"));
        }
    }

    @Test
    void when_the_first_member_restarts_then_it_is_leader_again_with_the_restored_state() throws Exception {
        final TestEngine first = fresh(1);
        restore(first, file);
        first.put("new", "here");
        for (int i = 0; i < 2; i++) {
            first.stop();
            first.start();
            assertRestored(first);
            assertEquals("here", first.get("new"));
        }
    }

    @Test
    void when_the_restore_is_interrupted_after_the_rename_then_the_node_starts_as_the_first_member() throws Exception {
        final TestEngine first = fresh(1);
        restore(first, file);
        first.stop();
        // The state between the rename and the start of the group: no store, no log, and no identity of a member.
        final Path data = temp.resolve("pgdata1.pgraft");
        final Path group;
        try (var groups = Files.list(data.resolve("raft"))) {
            group = groups.findFirst().orElseThrow();
        }
        final Path kept = Files.move(group, temp.resolve("kept"));
        DurableFile.deleteContent(data);
        Files.delete(temp.resolve("pgdata1").resolve("pgraft.identity"));
        try (var segments = Files.newDirectoryStream(kept.resolve("current"), "log_*")) {
            for (Path segment : segments) {
                Files.delete(segment);
            }
        }
        Files.createDirectories(data.resolve("raft"));
        Files.move(kept, data.resolve("raft").resolve(group.getFileName()));
        first.start();

        assertRestored(first);
        TestEngine.await(
                "the node to be a member", () -> first.engine().status().phase() == Phase.RUNNING);
    }

    @Test
    void when_the_restore_is_interrupted_before_the_rename_then_its_files_are_deleted() throws Exception {
        final Path staging = Files.createDirectories(
                temp.resolve("pgdata1.pgraft").resolve("staging").resolve("group"));
        Files.writeString(staging.resolve("half"), "of it");
        final TestEngine node = fresh(1);

        assertFalse(Files.exists(staging));
        assertEquals(Phase.WAITING, node.engine().status().phase());
        restore(node, file);
        assertRestored(node);
    }

    @Test
    void when_the_cluster_has_the_same_name_as_the_backup_then_the_restore_is_rejected() throws Exception {
        final TestEngine node = new TestEngine(temp, 1, "node_id=1", "port=" + ports[0]).start();
        engines.add(node);

        final PgraftException rejected = assertThrows(PgraftException.class, () -> restore(node, file));
        assertEquals("55000", rejected.failure().sqlState());
        assertTrue(
                rejected.failure().message().contains("pgraft.cluster_id"),
                rejected.failure().message());
        assertEquals(Phase.WAITING, node.engine().status().phase());
    }

    @Test
    void when_the_node_is_a_member_then_the_restore_is_rejected_and_nothing_changes() throws Exception {
        final TestEngine node = fresh(1);
        node.init();
        node.put("mine", "1");

        assertEquals(
                "55000",
                assertThrows(PgraftException.class, () -> restore(node, file))
                        .failure()
                        .sqlState());
        assertEquals("1", node.get("mine"));
    }

    @Test
    void when_the_backup_is_corrupted_then_the_node_is_unchanged_and_another_backup_can_be_restored() throws Exception {
        final byte[] bytes = Files.readAllBytes(file);
        bytes[bytes.length / 2] ^= 1;
        final Path corrupted = Files.write(temp.resolve("corrupted"), bytes);
        final TestEngine node = fresh(1);

        assertEquals(
                "XX001",
                assertThrows(PgraftException.class, () -> restore(node, corrupted))
                        .failure()
                        .sqlState());
        assertEquals(Phase.WAITING, node.engine().status().phase());
        restore(node, file);
        assertRestored(node);
    }

    @Test
    void when_the_digest_matches_but_the_store_is_invalid_then_the_restore_is_rejected() throws Exception {
        final BackupFacts facts = new BackupFacts("pgraft", 1, new LogPosition(1, 1), 1, 0, 0);
        final Path none = Files.write(temp.resolve("none"), new byte[100_000]);
        final Path forged = temp.resolve("forged");
        BackupFile.write(forged, facts, none, () -> false);
        final TestEngine node = fresh(1);

        assertEquals(
                "XX001",
                assertThrows(PgraftException.class, () -> restore(node, forged))
                        .failure()
                        .sqlState());
        assertEquals(
                "XX001",
                assertThrows(PgraftException.class, () -> verify(node, forged))
                        .failure()
                        .sqlState());
    }

    @Test
    void when_the_header_does_not_match_the_store_then_verification_fails() throws Exception {
        final Path store = Files.createDirectory(temp.resolve("unpacked"));
        final BackupFacts facts =
                BackupFile.extract(file, DetachedStore.file(store), () -> false).facts();
        final BackupFacts other = new BackupFacts(
                facts.clusterId(),
                facts.node(),
                facts.position(),
                facts.revision() + 1,
                facts.keys(),
                facts.createdMillis());
        final Path forged = temp.resolve("forged");
        BackupFile.write(forged, other, DetachedStore.file(store), () -> false);
        final TestEngine node = fresh(1);

        verify(node, file);
        final PgraftException found = assertThrows(PgraftException.class, () -> verify(node, forged));
        assertEquals("XX001", found.failure().sqlState());
        assertTrue(found.failure().detail().contains("header"), found.failure().detail());
    }
}
