package org.pgraft.worker.http;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.Expiry;
import org.pgraft.node.tls.ReplicationCertificates;

/**
 * Warns before a certificate or a revocation list of this server expires. Open connections continue after that, so
 * nothing else would show the expiry before the next failover.
 *
 * <p>The certificates in use count, not the files: a new file has no effect before a reload that accepts it.
 *
 * <p>Threads: the worker's main thread calls {@link #read} and {@link #warning}; any thread calls the others.
 */
public final class CertificateWatch {
    /** The view {@code pgraft.alarm_list} and the alert for Prometheus use the same time. */
    private static final Duration NOTICE = Duration.ofDays(30);

    private static final Duration READ_INTERVAL = Duration.ofMinutes(1);
    private static final int VERSIONS_MAX = 64;

    private final Credentials credentials;
    private final LongSupplier reloadInUse;

    /** The dates in the files of PostgreSQL, by the reload at which they have changed. */
    private final NavigableMap<Long, List<Expiry>> versions = new ConcurrentSkipListMap<>();

    private volatile List<Expiry> connections = List.of();
    private volatile List<Expiry> metrics = List.of();
    private long lastReload = -1;
    private Instant nextRead = Instant.MIN;

    /** Null without failover. */
    private Settings settings;

    /**
     * @param credentials the certificates of the peer port
     * @param reloadInUse the time of the reload whose files PostgreSQL uses. It returns to the previous value when
     *     PostgreSQL rejects the files, before or after the call of {@link #read}.
     */
    public CertificateWatch(Credentials credentials, LongSupplier reloadInUse) {
        this.credentials = credentials;
        this.reloadInUse = reloadInUse;
    }

    /** Reads the certificates of PostgreSQL. Called at the start and at each reload, when PostgreSQL reads them too. */
    public void read(Settings current) {
        if (!current.failover().enabled()) {
            return;
        }
        settings = current;
        connections = ReplicationCertificates.loadedAtConnection(settings);
        final long reload = reloadInUse.getAsLong();
        if (reload <= lastReload) {
            return;
        }
        final List<Expiry> found = ReplicationCertificates.loadedAtReload(settings);
        if (!found.equals(versionAt(reload))) {
            // The engine can start during a reload that PostgreSQL then rejects.
            versions.put(lastReload < 0 ? 0 : reload, found);
        }
        lastReload = reload;
        if (versions.size() > VERSIONS_MAX) {
            versions.pollFirstEntry();
        }
    }

    private List<Expiry> versionAt(long reload) {
        final Map.Entry<Long, List<Expiry>> version = versions.floorEntry(reload);
        return version == null ? List.of() : version.getValue();
    }

    /** The metrics port uses this certificate from now on, or none. */
    void metricsUse(Optional<Expiry> expiry) {
        metrics = expiry.stream().toList();
    }

    /** The certificate or revocation list that expires first; empty without TLS. */
    public Optional<Expiry> first() {
        return first(Instant.now());
    }

    private Optional<Expiry> first(Instant now) {
        return Stream.of(credentials.expiries(), versionAt(reloadInUse.getAsLong()), connections, metrics)
                .flatMap(List::stream)
                .filter(expiry -> expiry.relevantFrom().isBefore(now))
                .min(Comparator.comparing(Expiry::time));
    }

    /** Returns {@link Obstacle#NONE} if all certificates are valid for long enough. */
    public Obstacle warning(Instant now) {
        // These files can be renewed without a reload.
        if (now.isAfter(nextRead) && connections.stream().anyMatch(expiry -> isDue(expiry, now))) {
            connections = ReplicationCertificates.loadedAtConnection(settings);
            nextRead = now.plus(READ_INTERVAL);
        }
        return first(now)
                .filter(first -> isDue(first, now))
                .map(first -> describe(first, now))
                .orElse(Obstacle.NONE);
    }

    private static boolean isDue(Expiry expiry, Instant now) {
        return expiry.relevantFrom().isBefore(now) && expiry.time().isBefore(now.plus(NOTICE));
    }

    private static Obstacle describe(Expiry expiry, Instant now) {
        final String tense = expiry.time().isAfter(now) ? "expires" : "has expired";

        return new Obstacle(
                "the " + expiry.kind() + " in " + expiry.setting() + " " + tense + " at "
                        + expiry.time().truncatedTo(ChronoUnit.SECONDS),
                "On {server}, renew \"" + expiry.file() + "\", and run SELECT pg_reload_conf()."
                        + " If this warning stays, check the server log. New connections fail with an expired "
                        + expiry.kind() + ".");
    }
}
