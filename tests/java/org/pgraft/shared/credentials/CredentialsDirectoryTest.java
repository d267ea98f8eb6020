package org.pgraft.shared.credentials;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;

/** The files of a new member. */
final class CredentialsDirectoryTest {
    private CredentialsDirectory credentials;

    @BeforeEach
    void install(@TempDir Path directory) throws Exception {
        credentials = new CredentialsDirectory(directory);
        credentials.install(SharedCredentials.of("orders", Generation.create()), "n1", "10.0.0.1");
    }

    @Test
    void when_members_derive_their_credentials_then_only_the_same_secret_is_accepted(@TempDir Path directory)
            throws Exception {
        Generation own = Generation.derive("one secret");
        credentials.install(SharedCredentials.of("orders", own), "n1", "10.0.0.1");
        for (String secret : List.of("one secret", "another secret")) {
            Generation other = Generation.derive(secret);
            String root = Files.writeString(
                            directory.resolve("other.crt"), other.root().certificate())
                    .toString();
            String chain = credentials.certificate().toString();
            boolean same = secret.startsWith("one");
            assertEquals(
                    same,
                    Command.run(List.of("openssl", "verify", "-CAfile", root, "-untrusted", chain, chain))
                                    .status()
                            == 0);
            assertEquals(same, own.password().equals(other.password()));
            assertEquals(same, own.role().equals(other.role()));
        }
    }

    @Test
    void when_the_secrets_are_incomplete_or_of_another_password_then_they_are_derived_again() throws Exception {
        String secrets = Files.readString(credentials.secrets());
        Files.writeString(credentials.secrets(), secrets.substring(0, secrets.length() - 5));
        credentials.derive(credentials.read());
        assertEquals(secrets, Files.readString(credentials.secrets()));

        Generation old = credentials.read().used();
        Generation next = new Generation(old.root(), old.authority(), old.role(), "other", old.statusToken());
        credentials.derive(SharedCredentials.of("orders", next));
        assertEquals(next.role() + " " + next.scramSecret() + "\n", Files.readString(credentials.secrets()));
    }

    @Test
    void when_a_file_has_a_key_then_only_its_owner_can_read_it() throws Exception {
        for (Path file : List.of(credentials.shared(), credentials.certificate())) {
            assertEquals("rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
        }
    }

    @Test
    void when_the_clock_of_another_machine_is_hours_behind_then_it_accepts_the_certificates() {
        verifyAt(Instant.now().minus(Duration.ofHours(12)));
    }

    @Test
    void when_the_clock_was_years_ahead_at_the_creation_then_the_certificates_are_valid_after_its_correction() {
        verifyAt(Instant.now().minus(Duration.ofDays(10 * 365)));
    }

    @Test
    void when_a_member_renews_its_certificate_after_a_century_then_clients_with_the_first_root_accept_it()
            throws Exception {
        Duration century = Duration.ofDays(36_525);
        CertifiedKey authority = credentials.read().used().renew().authority();
        CertifiedKey own = Certificates.member(authority, "n1", List.of("10.0.0.1"), century.plusDays(1));
        Files.writeString(credentials.certificate(), own.certificate() + authority.certificate());

        verifyAt(Instant.now().plus(century));
    }

    private void verifyAt(Instant time) {
        Command.run(List.of(
                        "openssl",
                        "verify",
                        "-attime",
                        Long.toString(time.getEpochSecond()),
                        "-CAfile",
                        credentials.root().toString(),
                        "-untrusted",
                        credentials.certificate().toString(),
                        credentials.certificate().toString()))
                .orFail("openssl verify");
    }
}
