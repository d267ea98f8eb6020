package org.pgraft.worker.http;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.settings.TestSettings;
import org.pgraft.node.settings.TlsMode;
import org.pgraft.node.settings.TlsSettings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.TestAuthority;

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
        final CertificateWatch watch = new CertificateWatch(Credentials.load(settings, HOST), () -> 0);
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
        assertEquals(
                Obstacle.NONE, new CertificateWatch(Credentials.load(settings, HOST), () -> 0).warning(Instant.now()));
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

    @Test
    void when_a_revocation_list_is_in_the_last_quarter_of_its_validity_then_it_is_named() throws Exception {
        final TestAuthority authority = new TestAuthority(root);
        final String list = "server_crl_file=" + authority.revocationList("root.crl", 7);
        final CertificateWatch watch = watchWith("server_authorities=" + authority.certificate(), list);
        assertEquals("", cause(watch, 5));
        assertEquals("the revocation list in ssl_crl_file expires", cause(watch, 6));
        assertEquals("the revocation list in ssl_crl_file has expired", cause(watch, 8));
        assertEquals("", cause(watchWith(list), 8), "without authorities, no certificate is verified");
    }

    @Test
    void when_a_directory_gets_a_newer_revocation_list_then_the_warning_ends_without_a_reload() throws Exception {
        final TestAuthority authority = new TestAuthority(root);
        authority.revocationList("0123abcd.r0", 1);
        final CertificateWatch watch =
                watchWith("replication_options=sslrootcert=" + authority.certificate() + " sslcrldir=" + root);
        assertEquals("the revocation list in sslcrldir of pgraft.replication_options has expired", cause(watch, 2));
        authority.revocationList("0123abcd.r1", 7);
        assertEquals("", cause(watch, 3));
    }

    @Test
    void when_postgresql_rejects_new_files_before_or_after_they_are_read_then_the_warning_stays() throws Exception {
        final TestAuthority authority = new TestAuthority(root);
        final Path file = authority.sign("n1", 20, "IP:" + HOST).certificate();
        final Settings settings =
                TestSettings.parse(List.of("failover=on", "allow_insecure=on", "server_certificate=" + file));
        final AtomicLong reloadInUse = new AtomicLong();
        final CertificateWatch watch = new CertificateWatch(TestAuthority.none(), reloadInUse::get);
        watch.read(settings);
        authority.sign("n1", "IP:" + HOST);

        for (long seen : new long[] {0, 1, 2, 0}) {
            reloadInUse.set(seen);
            watch.read(settings);
            reloadInUse.set(0);
            assertEquals("the certificate in ssl_cert_file expires", cause(watch, 0));
        }
        reloadInUse.set(3);
        watch.read(settings);
        assertEquals("", cause(watch, 0));
    }

    @Test
    void when_the_engine_starts_during_a_reload_that_is_rejected_then_it_still_knows_a_certificate() throws Exception {
        final Path file = new TestAuthority(root).sign("n1", 20, "IP:" + HOST).certificate();
        final AtomicLong reloadInUse = new AtomicLong(2);
        final CertificateWatch watch = new CertificateWatch(TestAuthority.none(), reloadInUse::get);
        watch.read(TestSettings.parse(List.of("failover=on", "allow_insecure=on", "server_certificate=" + file)));
        reloadInUse.set(1);
        assertEquals("the certificate in ssl_cert_file expires", cause(watch, 0));
    }

    private static String causeWith(String... settings) throws Exception {
        return cause(watchWith(settings), 0);
    }

    private static CertificateWatch watchWith(String... settings) throws Exception {
        final List<String> all = new ArrayList<>(List.of("failover=on", "allow_insecure=on"));
        all.addAll(List.of(settings));
        final CertificateWatch watch = new CertificateWatch(TestAuthority.none(), () -> 0);
        watch.read(TestSettings.parse(all));
        return watch;
    }
}
