package org.pgraft.consensus.membership;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.formats.Formats;
import org.pgraft.harness.Await;
import org.pgraft.node.settings.TestSettings;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.version.LaterVersionException;

/** Shared credentials of a later version are refused. They would lose their new fields if they were written again. */
final class LaterCredentialsTest {
    private static final String MESSAGE = Formats.needsLater("the file with the shared credentials");

    @TempDir
    Path temp;

    private SharedCredentials known;
    private byte[] later;

    @BeforeEach
    void createCredentials() throws IOException {
        known = SharedCredentials.of("pgraft", Generation.create());
        later = new String(known.encode(), StandardCharsets.ISO_8859_1)
                .replaceFirst("(?m)^version=.*", "version=" + Formats.LATER)
                .getBytes(StandardCharsets.ISO_8859_1);
    }

    @Test
    void when_the_file_has_a_later_version_then_an_offer_does_not_replace_it() throws Exception {
        CredentialsDirectory directory = new CredentialsDirectory(temp);
        directory.write(known);
        CredentialKeeper keeper = keeper();
        Files.write(directory.shared(), later);
        assertEquals(
                MESSAGE,
                assertThrows(LaterVersionException.class, directory::read).getMessage());
        keeper.offer(known.next(known.used()));
        Await.until("the offer is refused", () -> keeper.error().endsWith(MESSAGE));
        assertArrayEquals(later, Files.readAllBytes(directory.shared()));
        assertEquals(Optional.empty(), keeper().used());
    }

    @Test
    void when_a_member_sends_a_later_version_then_it_receives_the_reason() throws Exception {
        CredentialsDirectory directory = new CredentialsDirectory(temp);
        directory.write(known);
        Answer answer = new CredentialExchange(1, null, keeper(), null, null, null).receive(ByteBuffer.wrap(later));
        assertEquals(Verdict.REFUSED, answer.verdict());
        assertEquals(MESSAGE, answer.reason());
        assertEquals(known, directory.read());
    }

    private CredentialKeeper keeper() throws Exception {
        return new CredentialKeeper(
                TestSettings.parse(
                        List.of("pgdata=" + temp.resolve("data"), "credentials_dir=" + temp, "allow_insecure=on")),
                TestAuthority.none());
    }
}
