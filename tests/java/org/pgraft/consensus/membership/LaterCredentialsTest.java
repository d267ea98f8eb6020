package org.pgraft.consensus.membership;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.formats.Formats;
import org.pgraft.harness.Await;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.settings.TestSettings;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.os.ConfigException;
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
    }

    @Test
    void when_the_file_has_a_later_version_then_the_engine_does_not_start() throws Exception {
        Files.write(new CredentialsDirectory(temp).shared(), later);
        ConfigException refusal = assertThrows(ConfigException.class, () -> CredentialKeeper.prepare(settings()));
        assertEquals(List.of(MESSAGE, LaterVersionException.HINT), List.of(refusal.getMessage(), refusal.hint()));
    }

    @Test
    void when_a_proposal_has_a_later_version_then_it_stays_unlike_a_malformed_one() throws Exception {
        CredentialsDirectory directory = new CredentialsDirectory(temp);
        directory.install(known, "n1", "127.0.0.1");
        CredentialKeeper keeper = keeper();
        Files.write(directory.proposed(), later);
        keeper.check();
        Await.until("the proposal is refused", () -> keeper.error().endsWith(MESSAGE));
        assertArrayEquals(later, Files.readAllBytes(directory.proposed()));

        Files.writeString(directory.proposed(), "malformed");
        keeper.check();
        Await.until("the next refusal", () -> !keeper.error().endsWith(MESSAGE));
        assertFalse(Files.exists(directory.proposed()));
        assertEquals(known, directory.read());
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
        return new CredentialKeeper(settings(), TestAuthority.none());
    }

    private Settings settings() throws Exception {
        return TestSettings.parse(
                List.of("pgdata=" + temp.resolve("data"), "credentials_dir=" + temp, "allow_insecure=on"));
    }
}
