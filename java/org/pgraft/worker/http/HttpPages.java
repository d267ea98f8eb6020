package org.pgraft.worker.http;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Optional;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.ProcessLimits;
import org.pgraft.node.settings.MetricsSettings;
import org.pgraft.node.settings.Reload;
import org.pgraft.node.tls.HttpsCertificate;
import org.pgraft.node.tls.TokenFile;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.worker.engine.Engine;
import org.pgraft.worker.shmem.FailoverPage;
import org.pgraft.worker.shmem.Headers.PgraftMetricsState;
import org.pgraft.worker.shmem.PoolerPage;
import org.pgraft.worker.shmem.StatusPage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the metrics page for Prometheus, the health pages for load balancers and the status page for people, if they
 * are enabled, and collects their contents. If the port cannot be opened, the engine runs without the pages, and the
 * status of the node shows the reason.
 *
 * <p>The worker's main thread calls {@link #open} and {@link #reload}. Any thread may call the other methods.
 */
public final class HttpPages implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HttpPages.class);

    private static final int CONNECTIONS_MAX = 128;
    private static final int DESCRIPTORS_PER_CONNECTION = 8;

    private MetricsSettings settings;
    private final StatusPage sharedStatus;
    private final Engine engine;
    private final FailoverPage failover;
    private final PoolerPage poolers;
    private final CertificateWatch certificates;
    private final BootClock clock;
    private volatile MetricsServer server;
    private volatile String token = "";
    private volatile boolean settingsRefused;
    private HttpsCertificate certificate;
    private boolean tried;

    /** Does not open the port yet. */
    public HttpPages(
            MetricsSettings settings,
            StatusPage sharedStatus,
            Engine engine,
            FailoverPage failover,
            PoolerPage poolers,
            CertificateWatch certificates,
            BootClock clock) {
        this.settings = settings;
        this.sharedStatus = sharedStatus;
        this.engine = engine;
        this.failover = failover;
        this.poolers = poolers;
        this.certificates = certificates;
        this.clock = clock;
    }

    /** Opens the pages, unless that was already tried. */
    public void open() {
        if (tried) {
            return;
        }
        tried = true;
        if (!settings.enabled()) {
            sharedStatus.metrics(PgraftMetricsState.OFF, "");
            return;
        }
        final String where = settings.address() + ":" + settings.port();
        try {
            certificate = settings.isEncrypted()
                    ? new HttpsCertificate(
                            settings.certificate().orElseThrow(), settings.key().orElseThrow())
                    : null;
            certificates.metricsUse(Optional.ofNullable(certificate).map(HttpsCertificate::expiry));
            readToken(settings);
            server = new MetricsServer(
                    new MetricsServer.Access(
                            new InetSocketAddress(settings.address(), settings.port()),
                            Optional.ofNullable(certificate).map(HttpsCertificate::context),
                            () -> token,
                            connectionsMax()),
                    new EngineMetrics(engine, failover, poolers, certificates, clock, () -> settingsRefused),
                    this::health,
                    new StatusData(engine, poolers, failover.queries().doctor())::json,
                    engine.latencies());
            sharedStatus.metrics(
                    PgraftMetricsState.SERVING, (certificate == null ? "http://" : "https://") + where + "/metrics");
        } catch (ConfigException e) {
            LOG.warn("could not open the metrics page: {}; {}", e.getMessage(), e.hint());
            sharedStatus.metrics(PgraftMetricsState.FAILED, e.getMessage());
        } catch (IOException | RuntimeException e) {
            LOG.warn("could not open the metrics page on {}: {}", where, e.toString());
            sharedStatus.metrics(PgraftMetricsState.FAILED, "could not listen on " + where + ": " + e.getMessage());
        }
    }

    /** Connections may use an eighth of the file descriptors. */
    private static int connectionsMax() {
        return ProcessLimits.openFiles()
                .map(most -> (int) Math.min(CONNECTIONS_MAX, most / DESCRIPTORS_PER_CONNECTION))
                .orElse(CONNECTIONS_MAX);
    }

    /**
     * Reloads the certificate and the token. If one of them is invalid, the previous one stays in use. If the pages
     * could not be opened before, or need another port or protocol, the next round opens them.
     */
    public void reload(MetricsSettings changed, Reload reload) {
        if (!changed.hasSamePort(settings)) {
            close();
        }
        settings = changed;
        if (server != null) {
            reload.apply(() -> readCertificate(changed));
        }
        if (server != null) {
            reload.apply(() -> readToken(changed));
        }
        tried = server != null;
    }

    private void readCertificate(MetricsSettings now) throws ConfigException {
        if (now.isEncrypted() != (certificate != null)) {
            close();
        } else if (certificate != null) {
            certificate.reload(now.certificate().orElseThrow(), now.key().orElseThrow());
            certificates.metricsUse(Optional.of(certificate.expiry()));
        }
    }

    /** Sets whether the last reload rejected some settings. */
    public void settingsRefused(boolean rejected) {
        settingsRefused = rejected;
    }

    private void readToken(MetricsSettings now) throws ConfigException {
        token = now.token().isPresent() ? TokenFile.read(now.token().get()) : "";
    }

    private Health health() {
        final EngineStatus status = engine.status();
        final long now = clock.nanos();
        final Optional<ServerHealth> server = engine.serverHealth();
        return new Health(
                status.nodeId(),
                status.phase() == EngineStatus.Phase.RUNNING,
                status.store().isOpen(),
                status.leaderId(),
                engine.leaseRemainingNanos(now) > 0,
                status.term(),
                sharedStatus.acceptsConnections(now)
                        && server.map(ServerHealth::usable).orElse(true),
                server);
    }

    @Override
    public void close() {
        final MetricsServer open = server;
        if (open != null) {
            server = null;
            certificates.metricsUse(Optional.empty());
            open.close();
        }
    }
}
