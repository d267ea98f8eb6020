package org.pgraft.monitoring;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.pgraft.config.Settings;
import org.pgraft.failover.condition.Obstacle;
import org.pgraft.tls.Credentials;
import org.pgraft.tls.Expiry;
import org.pgraft.tls.ReplicationCertificates;

/**
 * Warns before a certificate of this server expires. Open connections continue after that, so nothing else would show
 * the expiry before the next failover.
 *
 * <p>The certificates in use count, not the files: a new file has no effect before a reload.
 *
 * <p>Thread-safe.
 */
public final class CertificateWatch {
    /** The view {@code pgraft.alarm_list} and the alert for Prometheus use the same time. */
    private static final Duration NOTICE = Duration.ofDays(30);

    private final Credentials credentials;
    private volatile List<Expiry> replication = List.of();
    private volatile List<Expiry> metrics = List.of();

    /** @param credentials the certificates of the peer port */
    public CertificateWatch(Credentials credentials) {
        this.credentials = credentials;
    }

    /** Reads the certificates of PostgreSQL. Called at the start and at each reload, when PostgreSQL reads them too. */
    public void read(Settings settings) {
        replication = ReplicationCertificates.expiries(settings);
    }

    /** The metrics port uses this certificate from now on. */
    void metricsUse(Expiry expiry) {
        metrics = List.of(expiry);
    }

    /** The certificate that expires first; empty without TLS. */
    public Optional<Expiry> first() {
        return Stream.of(credentials.expiries(), replication, metrics)
                .flatMap(List::stream)
                .min(Comparator.comparing(Expiry::time));
    }

    /** Returns {@link Obstacle#NONE} if all certificates are valid for long enough. */
    public Obstacle warning(Instant now) {
        return first().filter(first -> first.time().isBefore(now.plus(NOTICE)))
                .map(first -> describe(first, now))
                .orElse(Obstacle.NONE);
    }

    private static Obstacle describe(Expiry expiry, Instant now) {
        final String tense = expiry.time().isAfter(now) ? "expires" : "has expired";
        final String setup = expiry.setting().equals("pgraft.tls_cert_file")
                ? " If pgraft_cluster setup has created it, repeat that."
                : "";
        return new Obstacle(
                "the certificate in " + expiry.setting() + " " + tense + " at "
                        + expiry.time().truncatedTo(ChronoUnit.SECONDS),
                "On {server}, renew \"" + expiry.file() + "\", and run SELECT pg_reload_conf()." + setup
                        + " New connections fail with an expired certificate.");
    }
}
