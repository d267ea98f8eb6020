package org.pgraft.monitoring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.config.TestSettings;
import org.pgraft.config.TlsMode;
import org.pgraft.config.TlsSettings;
import org.pgraft.failover.condition.Obstacle;
import org.pgraft.tls.Credentials;
import org.pgraft.tls.TestAuthority;

/** Each certificate that a server uses causes a warning 30 days before it expires. */
final class CertificateWatchTest {
    private static final String HOST = "127.0.0.1";

    @TempDir
    Path root;

    private static String cause(CertificateWatch watch, int daysLater) {
        return watch.warning(Instant.now().plus(Duration.ofDays(daysLater)))
                .cause()
                .replaceFirst(" at .*", "");
    }

    private Path joined(Path first, Path second) throws Exception {
        return Files.writeString(root.resolve("both files.pem"), Files.readString(first) + Files.readString(second));
    }

    @Test
    void when_the_authority_expires_first_then_it_is_named() throws Exception {
        final TestAuthority authority = new TestAuthority(root.resolve("ca"), 40);
        final TlsSettings settings = authority.settings(TlsMode.ON, authority.sign("n1", "IP:" + HOST));
        final CertificateWatch watch = new CertificateWatch(Credentials.load(settings, HOST));
        assertEquals("", cause(watch, 9));
        assertEquals("the certificate in pgraft.tls_ca_file expires", cause(watch, 11));
        assertEquals("the certificate in pgraft.tls_ca_file has expired", cause(watch, 41));
    }

    @Test
    void when_a_former_authority_expires_then_there_is_no_warning() throws Exception {
        final TestAuthority former = new TestAuthority(root.resolve("former"), 1);
        final TestAuthority authority = new TestAuthority(root.resolve("ca"));
        final TestAuthority.Member member = authority.sign("n1", "IP:" + HOST);
        final Path both = joined(former.certificate(), authority.certificate());
        final TlsSettings settings = new TlsSettings(TlsMode.ON, member.certificate(), member.key(), both, List.of());
        assertEquals(Obstacle.NONE, new CertificateWatch(Credentials.load(settings, HOST)).warning(Instant.now()));
    }

    @Test
    void when_replication_uses_certificates_then_their_files_are_named() throws Exception {
        final TestAuthority authority = new TestAuthority(root.resolve("ca"), 20);
        final TestAuthority.Member valid = authority.sign("valid", "IP:" + HOST);
        final TestAuthority.Member expired = authority.signExpired("expired");
        final Path withKey = joined(expired.key(), expired.certificate());

        assertEquals(
                "the certificate in sslcert of pgraft.replication_options has expired",
                causeWith("replication_options=user=postgres sslcert = '" + withKey + "'"));
        assertEquals(
                "the certificate in sslrootcert of pgraft.replication_options expires",
                causeWith(
                        "server_certificate=" + valid.certificate(),
                        "replication_options=sslrootcert=" + authority.certificate()));
        assertEquals(
                "the certificate in ssl_ca_file expires",
                causeWith(
                        "server_authorities=" + authority.certificate(),
                        "replication_options=sslcert=" + valid.certificate()));
        assertEquals("", causeWith("server_certificate=" + valid.certificate(), "replication_options=sslcert=missing"));
    }

    private static String causeWith(String... settings) throws Exception {
        final List<String> all = new ArrayList<>(List.of("failover=on"));
        all.addAll(List.of(settings));
        final CertificateWatch watch = new CertificateWatch(TestAuthority.none());
        watch.read(TestSettings.parse(all));
        return cause(watch, 0);
    }
}
