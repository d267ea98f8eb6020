package org.pgraft.worker.http;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.localserver.UnmanagedServer;
import org.pgraft.node.settings.MetricsSettings;
import org.pgraft.node.settings.Reload;
import org.pgraft.node.settings.TestSettings;
import org.pgraft.node.tls.TestAuthority;
import org.pgraft.worker.engine.Engine;
import org.pgraft.worker.engine.Host;
import org.pgraft.worker.shmem.FailoverPage;
import org.pgraft.worker.shmem.Headers.PgraftMetricsState;
import org.pgraft.worker.shmem.LeaseWord;
import org.pgraft.worker.shmem.PoolerPage;
import org.pgraft.worker.shmem.SharedArea;
import org.pgraft.worker.shmem.StatusPage;

/** Reloads the settings of the metrics page. */
final class HttpPagesTest {
    @TempDir
    private Path root;

    private final SharedArea area = new SharedArea();

    @Test
    void when_certificate_and_token_are_invalid_then_the_reload_reports_both() throws Exception {
        final TestAuthority.Member shown = new TestAuthority(root.resolve("ca")).sign("metrics", "IP:127.0.0.1");
        final Path token = Files.writeString(root.resolve("token"), "secret");
        Files.setPosixFilePermissions(token, Set.of(PosixFilePermission.OWNER_READ));
        final MetricsSettings settings = new MetricsSettings(
                true, "127.0.0.1", 0, Optional.of(shown.certificate()), Optional.of(shown.key()), Optional.of(token));
        final StatusPage status = new StatusPage(area.shared(), area.layout());
        final FailoverPage failover = new FailoverPage(area.shared(), area.layout(), () -> {});
        final PoolerPage poolers = new PoolerPage(area.shared(), area.layout());
        final CertificateWatch certificates = new CertificateWatch(TestAuthority.none(), () -> 0);
        try (HttpPages page = new HttpPages(settings, status, engine(), failover, poolers, certificates, () -> 0)) {
            page.open();
            assertEquals(shown.certificate(), certificates.first().orElseThrow().file());
            assertEquals(
                    PgraftMetricsState.SERVING.ordinal(),
                    area.status("metrics_state"),
                    area.statusText("metrics_message"));
            assertEquals("", errors(page, settings));

            Files.writeString(shown.certificate(), "no certificate");
            Files.delete(token);
            final String errors = errors(page, settings);
            assertTrue(errors.contains("\"" + shown.certificate() + "\" contains no valid certificate"), errors);
            assertTrue(errors.contains("could not read token file \"" + token + "\""), errors);
        }
    }

    private static String errors(HttpPages page, MetricsSettings settings) {
        final Reload reload = new Reload();
        page.reload(settings, reload);
        return reload.errors();
    }

    private Engine engine() throws Exception {
        return new Engine(
                TestSettings.parse(List.of("data_dir=" + root.resolve("pgraft"))),
                TestAuthority.none(),
                new Host(
                        new UnmanagedServer(),
                        new LeaseWord(area.shared(), area.layout(), () -> 0, () -> 0),
                        () -> 0,
                        () -> {},
                        () -> {},
                        (kind, detail) -> {}));
    }
}
