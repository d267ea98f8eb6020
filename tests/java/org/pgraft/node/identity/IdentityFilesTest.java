package org.pgraft.node.identity;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.bootstrap.Handshake;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.shared.version.Version;

/** Only the node that owns a data directory may use it. */
class IdentityFilesTest {
    private static final long STEP = 1L << 20;
    private static final long RUN = 7 * STEP;

    @TempDir
    Path temp;

    private Path directory;
    private Path pgdata;

    @BeforeEach
    void makeDirectories() throws IOException {
        directory = Files.createDirectory(temp.resolve("pgdata.pgraft"));
        pgdata = Files.createDirectory(temp.resolve("pgdata"));
    }

    private IdentityFiles claim(String cluster, int node) throws EngineException {
        return IdentityFiles.claim(directory, pgdata, cluster, node, DirectorySync.FSYNC);
    }

    @Test
    void when_the_same_node_restarts_then_its_identity_and_last_run_are_kept() throws Exception {
        final IdentityFiles first = claim("c", 1);
        first.beginRun(RUN);

        assertEquals(first.identity(), claim("c", 1).identity());
        assertEquals(RUN, claim("c", 1).identity().run());
    }

    @Test
    void when_a_directory_is_claimed_without_a_run_then_its_file_does_not_change() throws Exception {
        claim("c", 1).beginRun(RUN);
        final byte[] before = Files.readAllBytes(directory.resolve("identity"));
        claim("c", 1);

        assertArrayEquals(
                before, Files.readAllBytes(directory.resolve("identity")), "a rejected start changed the file");
    }

    @Test
    void when_the_cluster_has_a_later_version_then_the_directory_is_refused_and_does_not_change() throws Exception {
        claim("c", 1).raise(new Version(912));
        final byte[] before = Files.readAllBytes(directory.resolve("identity"));

        final EngineException refused = assertThrows(EngineException.class, () -> claim("c", 1));
        assertTrue(
                refused.getMessage().endsWith("identity\" needs pgraft 9.12, but this is pgraft " + Version.CURRENT));
        assertEquals(LaterVersionException.HINT, refused.hint());
        assertArrayEquals(before, Files.readAllBytes(directory.resolve("identity")));
    }

    @Test
    void when_another_node_uses_the_directory_then_it_is_rejected() throws Exception {
        claim("c", 1).becomeMember();
        final EngineException failure = assertThrows(EngineException.class, () -> claim("c", 2));
        assertTrue(failure.getMessage().contains("belongs to node 1"), failure.getMessage());
    }

    @Test
    void when_the_directory_belongs_to_another_cluster_then_it_is_rejected() throws Exception {
        claim("c", 1).becomeMember();
        final EngineException failure = assertThrows(EngineException.class, () -> claim("d", 1));
        assertTrue(failure.getMessage().contains("belongs to cluster \"c\""), failure.getMessage());
    }

    @Test
    void when_the_node_was_never_a_member_then_its_id_and_cluster_can_be_corrected() throws Exception {
        final Identity wrong = claim("c", 1).identity();
        final Identity corrected = claim("d", 2).identity();

        assertEquals("d", corrected.clusterId());
        assertEquals(2, corrected.nodeId());
        assertNotEquals(wrong.directory(), corrected.directory());
        assertEquals(corrected.directory(), claim("d", 2).identity().directory());
    }

    @Test
    void when_the_directory_contains_a_raft_group_then_another_node_cannot_use_it() throws Exception {
        claim("c", 1);
        Files.createDirectories(directory.resolve("raft").resolve("a-group"));

        assertThrows(EngineException.class, () -> claim("c", 2));
    }

    @Test
    void when_a_write_fails_then_the_next_attempt_writes_again() throws Exception {
        final boolean[] fails = {false};
        final DirectorySync sync = where -> {
            if (fails[0]) {
                throw new IOException("fsync failed");
            }
        };
        final IdentityFiles files = IdentityFiles.claim(directory, pgdata, "c", 1, sync);
        final PresentedDirectory shown = new PresentedDirectory(UUID.randomUUID(), 0, RUN);
        fails[0] = true;
        assertThrows(IOException.class, () -> files.recordPeer(2, shown, true));
        assertThrows(IOException.class, files::becomeMember);
        Files.delete(directory.resolve("identity"));
        fails[0] = false;
        assertTrue(files.recordPeer(2, shown, true).isEmpty());
        files.becomeMember();

        final IdentityFiles again = claim("c", 1);
        assertTrue(again.identity().member());
        assertEquals(Map.of(2, shown.known()), again.identity().peerDirectories());
    }

    @Test
    void when_the_server_stops_between_identity_and_marker_then_it_can_restart() throws Exception {
        claim("c", 1);
        final byte[] marker = Files.readAllBytes(pgdata.resolve("pgraft.identity"));
        final Identity corrected = claim("d", 1).identity();
        Files.write(pgdata.resolve("pgraft.identity"), marker);

        assertEquals(corrected.directory(), claim("d", 1).identity().directory());
    }

    @Test
    void when_a_member_uses_the_unused_directory_of_another_node_then_it_is_rejected() throws Exception {
        claim("c", 1).becomeMember();
        directory = Files.createDirectory(temp.resolve("prepared.pgraft"));
        IdentityFiles.claim(directory, Files.createDirectory(temp.resolve("pgdata5")), "c", 5, DirectorySync.FSYNC);

        final EngineException failure = assertThrows(EngineException.class, () -> claim("c", 1));
        assertTrue(failure.getMessage().contains("belongs to node 5"), failure.getMessage());
    }

    @Test
    void when_a_members_directory_is_lost_then_the_node_does_not_start_empty() throws Exception {
        claim("c", 1).becomeMember();
        Files.delete(directory.resolve("identity"));

        final EngineException failure = assertThrows(EngineException.class, () -> claim("c", 1));
        assertTrue(failure.getMessage().contains("is lost"), failure.getMessage());
        assertTrue(failure.hint().contains("pgraft_replace_node(1, 1, "), failure.hint());
        assertTrue(failure.hint().contains("without a primary"), "pgraft join needs one: " + failure.hint());
    }

    @Test
    void when_the_directory_was_replaced_then_it_is_rejected() throws Exception {
        claim("c", 1).becomeMember();
        Files.delete(pgdata.resolve("pgraft.identity"));
        Files.move(directory.resolve("identity"), temp.resolve("kept"));
        claim("c", 1).becomeMember();
        Files.move(directory.resolve("identity"), temp.resolve("other"));
        Files.move(temp.resolve("kept"), directory.resolve("identity"));

        final EngineException failure = assertThrows(EngineException.class, () -> claim("c", 1));
        assertTrue(failure.getMessage().contains("not the one"), failure.getMessage());
    }

    @Test
    void when_pgdata_is_a_copy_of_another_nodes_then_its_marker_is_ignored() throws Exception {
        claim("c", 1).becomeMember();
        directory = Files.createDirectory(temp.resolve("copy.pgraft"));
        final Identity second = claim("c", 2).identity();

        assertEquals(2, second.nodeId());
        assertEquals(second.directory(), claim("c", 2).identity().directory());
    }

    @Test
    void when_the_file_is_corrupted_then_the_node_reports_it() throws Exception {
        claim("c", 1);
        Files.writeString(directory.resolve("identity"), "node_id=one\n");

        final EngineException failure = assertThrows(EngineException.class, () -> claim("c", 1));
        assertTrue(failure.getMessage().contains("is corrupted"), failure.getMessage());
    }

    @Test
    void when_a_member_has_recorded_a_later_run_then_the_directory_is_an_old_copy() throws Exception {
        final PresentedDirectory mine =
                new PresentedDirectory(claim("c", 1).identity().directory(), RUN + 3, RUN + STEP + 5);
        for (long known : List.of(mine.previous(), mine.run(), RUN - STEP)) {
            handshake(new KnownDirectory(mine.directory(), known)).check(1, mine, false);
        }
        for (long known : List.of(RUN + 4, RUN + STEP, RUN + STEP + 6, RUN + 2 * STEP)) {
            final Handshake knows = handshake(new KnownDirectory(mine.directory(), known));
            assertTrue(assertThrows(EngineException.class, () -> knows.check(1, mine, false))
                    .getMessage()
                    .contains("old copy"));
        }
    }

    @Test
    void when_a_member_knows_another_directory_or_a_removal_then_the_node_is_rejected() throws Exception {
        final PresentedDirectory mine =
                new PresentedDirectory(claim("c", 1).identity().directory(), 0, RUN);
        final KnownDirectory other = new KnownDirectory(UUID.randomUUID(), 0);

        assertThrows(EngineException.class, () -> handshake(other).check(1, mine, false));
        assertThrows(
                EngineException.class,
                () -> handshake(new KnownDirectory(mine.directory(), 0, true)).check(1, mine, false));
        handshake(new KnownDirectory(other.directory(), 0, true)).check(1, mine, false);
        final Handshake itself = new Handshake(1, true, true, Optional.empty(), Optional.empty());
        assertThrows(EngineException.class, () -> itself.check(1, mine, false));
        assertThrows(EngineException.class, () -> itself.check(1, mine, true));
    }

    @Test
    void when_a_new_node_presents_another_directory_than_the_member_had_then_it_waits_and_creates_no_cluster()
            throws Exception {
        final PresentedDirectory mine = new PresentedDirectory(UUID.randomUUID(), 0, 1);
        final Handshake handshake = handshake(new KnownDirectory(UUID.randomUUID(), 42));
        handshake.check(1, mine, true);
        assertTrue(handshake.excludes(mine));
        assertFalse(handshake(new KnownDirectory(mine.directory(), 0)).excludes(mine));
    }

    @Test
    void when_a_node_presents_another_directory_then_a_member_rejects_it_even_after_a_restart() throws Exception {
        final PresentedDirectory first = new PresentedDirectory(UUID.randomUUID(), 0, RUN);
        final PresentedDirectory second = new PresentedDirectory(UUID.randomUUID(), 0, STEP);
        final PresentedDirectory older = new PresentedDirectory(first.directory(), RUN - STEP, RUN + 9);
        final PresentedDirectory next = new PresentedDirectory(first.directory(), RUN, RUN + STEP);
        final Optional<KnownDirectory> known = Optional.of(first.known());
        assertEquals(Optional.empty(), claim("c", 1).recordPeer(2, first, true));

        final IdentityFiles again = claim("c", 1);
        assertEquals(known, again.recordPeer(2, second, true));
        assertEquals(known, again.recordPeer(2, older, true));
        assertEquals(known, again.objection(2, older), "the same without recording");
        assertEquals(Optional.empty(), again.objection(2, next));
        assertEquals(known, again.objection(2, older), "a query records nothing");
        assertEquals(Optional.empty(), again.recordPeer(2, next, true));
        assertEquals(Optional.empty(), again.recordPeer(2, second, false), "not binding: replaces the first directory");
        assertEquals(second.known(), again.identity().peerDirectories().get(2));
    }

    @Test
    void when_a_member_was_replaced_then_the_member_table_overrides_the_local_record() throws Exception {
        final IdentityFiles files = claim("c", 1);
        final KnownDirectory gone = new KnownDirectory(UUID.randomUUID(), RUN);
        final KnownDirectory registered = new KnownDirectory(UUID.randomUUID(), STEP);
        files.becomeMember();
        for (int node : List.of(2, 3)) {
            files.recordPeer(node, new PresentedDirectory(gone.directory(), 0, RUN), true);
        }
        final Map<Integer, String> members = Map.of(1, "a:1", 2, "b:1");

        files.rememberMembers(members, id -> Optional.of(new KnownDirectory(registered.directory(), STEP, true)));
        assertEquals(
                gone, claim("c", 1).identity().peerDirectories().get(2), "the record of a removed node is ignored");
        files.rememberMembers(members, id -> Optional.of(new KnownDirectory(gone.directory(), 0)));
        assertEquals(gone, claim("c", 1).identity().peerDirectories().get(2), "the same directory in a newer run");
        files.rememberMembers(members, id -> Optional.of(registered));

        final Identity identity = claim("c", 1).identity();
        assertEquals(members, identity.members());
        assertEquals(registered, identity.peerDirectories().get(2));
        assertEquals(gone, identity.peerDirectories().get(3), "node 3 is not a member");

        files.rememberMembers(Map.of(1, "a:1", 4, "d:1"), id -> Optional.of(registered));
        assertEquals(
                registered, claim("c", 1).identity().peerDirectories().get(4), "node 4 has not performed a handshake");
    }

    @Test
    void when_a_member_missed_a_removal_then_it_accepts_only_the_directory_that_was_added_next() throws Exception {
        final PresentedDirectory old = new PresentedDirectory(UUID.randomUUID(), RUN, RUN + STEP);
        claim("c", 1).becomeMember(Optional.of(old.directory()));
        claim("c", 1).becomeMember();
        final Identity identity = claim("c", 1).identity();
        final PresentedDirectory added = new PresentedDirectory(identity.directory(), 0, STEP, identity.predecessor());

        assertFalse(old.known().forbids(added));
        assertTrue(old.known().forbids(new PresentedDirectory(UUID.randomUUID(), 0, STEP)), "an empty directory");
        assertTrue(old.known()
                .forbids(new PresentedDirectory(UUID.randomUUID(), 0, STEP, Optional.of(added.directory()))));
        assertTrue(added.known().forbids(old), "the removed directory");
        assertTrue(
                new KnownDirectory(added.directory(), 2 * STEP).forbids(added), "an old copy of the added directory");
    }

    private static Handshake handshake(KnownDirectory known) {
        return new Handshake(2, true, true, Optional.of(known), Optional.empty());
    }

    @Test
    void when_a_handshake_is_encoded_then_it_decodes_unchanged() throws Exception {
        final Handshake sent = new Handshake(
                3, true, false, Optional.of(new KnownDirectory(UUID.randomUUID(), 42, true)), Optional.empty());
        assertEquals(sent, Handshake.decode(sent.encode()));
        final Handshake nothing = new Handshake(3, false, false, Optional.empty(), Optional.of(UUID.randomUUID()));
        assertEquals(nothing, Handshake.decode(nothing.encode()));
    }

    @Test
    void when_the_name_of_the_cluster_has_special_characters_then_it_is_read_back() throws Exception {
        final String name = " a=b:\\n #c\n\r\t!größe\\";
        assertEquals(claim(name, 1).identity(), claim(name, 1).identity());
    }
}
