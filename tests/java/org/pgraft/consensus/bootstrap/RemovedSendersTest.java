package org.pgraft.consensus.bootstrap;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.database.rules.Rules;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.proto.PeerProtos.GenerationProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.os.DirectorySync;

/** Node 4 reports a recovery to members whose member table is closed. */
final class RemovedSendersTest {
    private static final UUID REMOVED = UUID.randomUUID();

    private final PeerClients clients = new PeerClients(Optional.empty());

    @TempDir
    Path temp;

    @AfterEach
    void close() {
        clients.close();
    }

    private IdentityFiles start(int node) throws Exception {
        final Path directory = Files.createDirectories(temp.resolve("n" + node));
        return IdentityFiles.claim(directory, directory, "pgraft", node, DirectorySync.FSYNC);
    }

    private RemovedSenders senders(IdentityFiles identity) {
        return new RemovedSenders(
                TestPort.CLUSTER,
                identity,
                node -> Optional.empty(),
                new Rules()::mayFence,
                () -> false,
                clients,
                System::nanoTime);
    }

    private static GenerationProto notice(UUID directory) {
        return GenerationProto.newBuilder()
                .setGeneration(7)
                .setSender(4)
                .setSenderDirectory(Messages.directory(directory))
                .build();
    }

    @Test
    void when_a_member_restarts_then_it_ignores_only_the_removed_directory_and_only_in_this_generation()
            throws Exception {
        start(1).rememberRemoved(Map.of(4, REMOVED));
        final IdentityFiles identity = start(1);
        final RemovedSenders senders = senders(identity);

        assertTrue(senders.accepts(notice(UUID.randomUUID())));
        assertEquals(Optional.empty(), senders.report());
        assertFalse(senders.accepts(notice(REMOVED)));
        assertEquals("node 4", senders.report().orElseThrow().member());

        identity.enter(5);
        assertTrue(senders.accepts(notice(REMOVED)));
    }

    @Test
    void when_a_member_has_missed_the_removal_then_it_believes_a_voter_but_not_its_silence() throws Exception {
        start(2).rememberRemoved(Map.of(4, REMOVED));
        final RemovedSenders voter = senders(start(2));
        final IdentityFiles identity = start(1);
        final RemovedSenders late = senders(identity);
        try (TestPort port = TestPort.open((request, timeout) -> {
            try {
                return CompletableFuture.completedFuture(
                        voter.answer(PeerMessage.decode(request).body()).encode());
            } catch (PgraftException e) {
                return CompletableFuture.failedFuture(e);
            }
        })) {
            identity.rememberMembers(Map.of(2, "127.0.0.1:" + port.number()), node -> Optional.empty());
            assertTrue(late.accepts(notice(UUID.randomUUID())));
            assertFalse(late.accepts(notice(REMOVED)));
        }
        assertFalse(late.accepts(notice(REMOVED)), "it remembers the answer");
        assertTrue(late.accepts(notice(UUID.randomUUID())), "silence prevents nothing");
    }
}
