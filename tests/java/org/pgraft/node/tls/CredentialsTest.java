package org.pgraft.node.tls;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.settings.TlsMode;
import org.pgraft.node.settings.TlsSettings;
import org.pgraft.shared.os.ConfigException;

/** Loading and reloading certificates and keys. */
final class CredentialsTest {
    private static final String HOST = "127.0.0.1";

    @TempDir
    private Path root;

    private TestAuthority authority;
    private TestAuthority.Member member;

    @BeforeEach
    void makeCertificates() throws IOException {
        authority = new TestAuthority(root.resolve("ca"));
        member = authority.sign("n1", "IP:127.0.0.1");
    }

    @Test
    void when_tls_is_off_then_no_file_is_read() throws Exception {
        final Credentials credentials =
                Credentials.load(new TlsSettings(TlsMode.OFF, root, root, root.resolve("nowhere"), List.of()), "");
        assertEquals(Optional.empty(), credentials.clientContext());
        assertEquals(Optional.empty(), credentials.expiry());
    }

    @Test
    void when_a_certificate_is_loaded_then_its_expiry_is_known() throws Exception {
        final Instant expiry = Credentials.load(authority.settings(TlsMode.ON, member), HOST)
                .expiry()
                .orElseThrow();
        assertEquals(
                TestAuthority.DAYS,
                Duration.between(Instant.now(), expiry.plusSeconds(3600)).toDays(),
                expiry::toString);
    }

    @Test
    void when_the_mode_is_accept_then_connections_are_made_without_tls() throws Exception {
        assertEquals(
                Optional.empty(),
                Credentials.load(authority.settings(TlsMode.ACCEPT, member), HOST)
                        .clientContext());
        assertTrue(Credentials.load(authority.settings(TlsMode.PREFER, member), HOST)
                .clientContext()
                .isPresent());
        assertTrue(Credentials.load(authority.settings(TlsMode.ON, member), HOST)
                .clientContext()
                .isPresent());
    }

    @Test
    void when_a_file_is_missing_then_the_message_names_it() throws Exception {
        Files.delete(member.key());
        assertEquals(
                "could not read file \"" + member.key() + "\": No such file or directory",
                refused(member).getMessage());
    }

    @Test
    void when_a_file_cannot_be_read_then_the_message_contains_the_reason() throws Exception {
        final Path tooLong = root.resolve("k".repeat(300));
        assertEquals(
                "could not read file \"" + tooLong + "\": File name too long",
                refused(new TestAuthority.Member(member.certificate(), tooLong)).getMessage());
        assertEquals(
                "could not read file \"" + root + "\": Is a directory",
                refused(new TestAuthority.Member(root, member.key())).getMessage());
        // The test may run as root, who can read all files.
        assertEquals("Permission denied", FileErrors.describe(new AccessDeniedException("/a/file")));
    }

    @Test
    void when_others_can_read_the_key_then_it_is_refused() throws Exception {
        Files.setPosixFilePermissions(member.key(), PosixFilePermissions.fromString("rw-r--r--"));
        final ConfigException refused = refused(member);
        assertEquals("private key file \"" + member.key() + "\" has group or world access", refused.getMessage());
        assertTrue(refused.hint().contains("u=rw (0600)"), refused.hint());
    }

    @Test
    void when_key_and_certificate_do_not_match_then_the_message_names_both_files() throws Exception {
        final TestAuthority.Member other = authority.sign("n2", "IP:127.0.0.2");
        final ConfigException refused = refused(new TestAuthority.Member(member.certificate(), other.key()));
        assertEquals(
                "private key file \"" + other.key() + "\" does not match certificate file \"" + member.certificate()
                        + "\"",
                refused.getMessage());
    }

    @Test
    void when_a_file_has_other_contents_then_the_message_names_the_expected_contents() throws Exception {
        Files.writeString(member.certificate(), "no certificate");
        assertTrue(refused(member)
                .getMessage()
                .contains("\"" + member.certificate() + "\" contains no valid certificate"));

        final TestAuthority.Member swapped = new TestAuthority.Member(authority.certificate(), authority.certificate());
        Files.setPosixFilePermissions(authority.certificate(), PosixFilePermissions.fromString("rw-------"));
        assertTrue(refused(swapped).getMessage().contains("contains no valid private key"));
    }

    @Test
    void when_the_certificate_has_expired_then_it_is_refused() throws Exception {
        final TestAuthority.Member expired = authority.signExpired("old");
        assertTrue(
                refused(expired).getMessage().contains("NotAfter"),
                () -> refused(expired).getMessage());
    }

    @Test
    void when_a_reload_fails_then_the_previous_certificates_stay_in_use() throws Exception {
        final Credentials credentials = Credentials.load(authority.settings(TlsMode.ON, member), HOST);
        final SslContext before = credentials.serverContext();
        final TlsSettings settings = authority.settings(TlsMode.ON, member);
        Files.writeString(member.certificate(), "half a certif");
        assertThrows(ConfigException.class, () -> credentials.reload(settings, HOST));
        assertSame(before, credentials.serverContext());

        credentials.reload(authority.settings(TlsMode.ON, authority.sign("n1", "IP:127.0.0.1")), HOST);
        assertNotSame(before, credentials.serverContext(), "earlier sessions must not be resumed");
    }

    @Test
    void when_the_files_are_unchanged_then_a_reload_checks_only_their_permissions() throws Exception {
        final TlsSettings settings = authority.settings(TlsMode.ON, member);
        final Credentials credentials = Credentials.load(settings, HOST);
        credentials.reload(settings, HOST);
        assertEquals(1, credentials.loads());

        Files.writeString(member.certificate(), "\n", StandardOpenOption.APPEND);
        credentials.reload(settings, HOST);
        assertEquals(2, credentials.loads());

        Files.setPosixFilePermissions(member.key(), PosixFilePermissions.fromString("rw-r--r--"));
        assertThrows(ConfigException.class, () -> credentials.reload(settings, HOST));
    }

    @Test
    void when_a_key_is_truncated_then_the_message_names_the_file() throws Exception {
        final String whole = Files.readString(member.key());
        Files.writeString(member.key(), whole.replaceFirst("\n(\\S{5})\\S+\n", "\n$1\n"));
        assertTrue(
                refused(member).getMessage().contains("\"" + member.key() + "\""),
                () -> refused(member).getMessage());
    }

    @Test
    void when_the_other_members_would_reject_the_certificate_then_it_is_refused() throws Exception {
        final TestAuthority elsewhere = new TestAuthority(root.resolve("elsewhere"));
        final TestAuthority.Member foreign = elsewhere.sign("n1", "IP:127.0.0.1");
        assertTrue(
                refused(foreign).getMessage().contains("would reject"),
                () -> refused(foreign).getMessage());

        final TestAuthority.Member misnamed = authority.sign("n2", "IP:10.0.0.2", "DNS:n2.example");
        assertTrue(
                refused(misnamed).getMessage().contains("is not valid for 127.0.0.1"),
                () -> refused(misnamed).getMessage());
        final TestAuthority.Member wrongKind = authority.sign("n4", "DNS:10.0.0.4");
        assertThrows(
                ConfigException.class, () -> Credentials.load(authority.settings(TlsMode.ON, wrongKind), "10.0.0.4"));
        for (String host : List.of("10.0.0.2", "N2.example")) {
            Credentials.load(authority.settings(TlsMode.ON, misnamed), host);
        }
        Credentials.load(authority.settings(TlsMode.ON, authority.sign("n3", "DNS:*.example", "IP:::1")), "n3.example");
        Credentials.load(authority.settings(TlsMode.ON, authority.sign("n3", "IP:::1")), "0:0:0:0:0:0:0:1");

        final ConfigException unlisted = assertThrows(
                ConfigException.class,
                () -> Credentials.load(authority.settings(TlsMode.ON, member, "n7", "10.0.0.7"), HOST));
        assertTrue(unlisted.getMessage().contains("none of the names"), unlisted::getMessage);
    }

    private ConfigException refused(TestAuthority.Member shown) {
        return assertThrows(ConfigException.class, () -> Credentials.load(authority.settings(TlsMode.ON, shown), HOST));
    }
}
