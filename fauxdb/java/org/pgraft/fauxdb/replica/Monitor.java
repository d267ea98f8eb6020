package org.pgraft.fauxdb.replica;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.pgraft.fauxdb.replica.Status.Role;
import org.pgraft.fauxdb.storage.Postgres;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the role of the PostgreSQL server, and starts and stops the connection pool with it. FauxDB elects nothing:
 * its primary is the instance whose server accepts writes. It is up to pgraft that only one server can commit.
 *
 * <p>Thread-safe. Checks run under the lock of this object; the status is read without it.
 */
public final class Monitor {
    /** The only version of the stored data with which this build works; see sql/migrate.sql. */
    public static final int SCHEMA_VERSION = 1;

    private static final Logger LOG = LoggerFactory.getLogger(Monitor.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    /** A call of the function with the version would fail where it is missing. */
    private static final String QUERY = """
        SELECT CASE WHEN NOT pg_is_in_recovery() THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END,
               CASE WHEN NOT pg_is_in_recovery() THEN now()
                    WHEN pg_last_wal_receive_lsn() <= pg_last_wal_replay_lsn()
                         AND EXISTS (SELECT FROM pg_stat_wal_receiver) THEN now()
                    ELSE coalesce(pg_last_xact_replay_timestamp(), 'epoch') END,
               (SELECT btrim(prosrc, 'SELECT ')::int FROM pg_proc
                 WHERE oid = to_regprocedure('fauxdb.schema_version()'))\
        """;

    private final Postgres postgres;
    private final Set<CompletableFuture<Void>> waiting = ConcurrentHashMap.newKeySet();
    private volatile Status status = new Status(Role.UNAVAILABLE, 0, Instant.EPOCH, "not checked yet", 0);
    private Connection connection;
    private long connectedNanos = System.nanoTime();

    public Monitor(Postgres postgres) {
        this.postgres = postgres;
    }

    public Status status() {
        return status;
    }

    /** Completes when the version is no longer the given one, or after the time. */
    @SuppressWarnings("CollectionUndefinedEquality") // it removes the same object
    public CompletableFuture<Void> awaitChange(long version, long millis) {
        CompletableFuture<Void> change = new CompletableFuture<>();
        waiting.add(change);
        change.completeOnTimeout(null, millis, TimeUnit.MILLISECONDS).thenRun(() -> waiting.remove(change));
        if (status.version() != version) {
            change.complete(null);
        }
        return change;
    }

    /**
     * Checks with a new connection, because a command has lost its own. A driver retries only once, so this instance
     * must not report itself as the primary while the server is shutting down.
     */
    public void verify() {
        long lostNanos = System.nanoTime();
        if (status.role() != Role.UNAVAILABLE) {
            synchronized (this) {
                if (connectedNanos - lostNanos < 0 && status.role() != Role.UNAVAILABLE) {
                    reconnect();
                }
            }
        }
    }

    private void reconnect() {
        connectedNanos = System.nanoTime();
        try {
            Connection next = postgres.connect(TIMEOUT);
            disconnect();
            connection = next;
        } catch (SQLException e) {
            // A server that has too many connections still serves them.
            if (!"53300".equals(e.getSQLState())) {
                fail(e);
                return;
            }
        }
        check();
    }

    public synchronized void check() {
        try {
            if (connection == null) {
                connectedNanos = System.nanoTime();
                connection = postgres.connect(TIMEOUT);
            }
            try (PreparedStatement statement = connection.prepareStatement(QUERY);
                    ResultSet row = statement.executeQuery()) {
                row.next();
                String timeline = row.getString(1);
                int schema = row.getInt(3);
                if (schema == SCHEMA_VERSION) {
                    publish(
                            timeline == null ? Role.SECONDARY : Role.PRIMARY,
                            timeline == null ? 0 : Long.parseLong(timeline, 16),
                            row.getTimestamp(2).toInstant(),
                            "");
                } else {
                    publish(Role.UNAVAILABLE, 0, Instant.EPOCH, mismatch(schema));
                }
            }
        } catch (SQLException e) {
            fail(e);
        }
    }

    private static String mismatch(int schema) {
        return schema < SCHEMA_VERSION
                ? "the schema \"fauxdb\" is missing or outdated; run \"fauxdb setup\""
                : "the schema \"fauxdb\" has version " + schema + ", but this FauxDB supports only version "
                        + SCHEMA_VERSION + "; install a later FauxDB";
    }

    /**
     * Null unless the server is the primary. The session is that of the last check, so the server has not restarted
     * since then.
     */
    synchronized Standbys standbys() {
        if (status.role() != Role.PRIMARY || connection == null) {
            return null;
        }
        try (PreparedStatement statement = connection.prepareStatement("SELECT * FROM fauxdb.standbys()");
                ResultSet row = statement.executeQuery()) {
            row.next();
            return new Standbys(
                    status.version(),
                    row.getLong(1),
                    List.of((Long[]) row.getArray(2).getArray()),
                    row.getInt(3));
        } catch (SQLException e) {
            fail(e);
            return null;
        }
    }

    private void fail(SQLException cause) {
        disconnect();
        publish(Role.UNAVAILABLE, 0, Instant.EPOCH, String.valueOf(cause.getMessage()));
    }

    private void disconnect() {
        try (Connection old = connection) {
            connection = null;
            LOG.debug("closing {}", old);
        } catch (SQLException e) {
            LOG.debug("could not close a connection", e);
        }
    }

    private void publish(Role role, long timeline, Instant lastWrite, String problem) {
        Status old = status;
        boolean changed = role != old.role() || timeline != old.timeline();
        if (role != Role.UNAVAILABLE) {
            postgres.start();
        }
        status = new Status(role, timeline, lastWrite, problem, old.version() + (changed ? 1 : 0));
        if (role == Role.UNAVAILABLE) {
            postgres.stop();
        }
        if (changed) {
            waiting.forEach(change -> change.complete(null));
        }
        if (!problem.equals(old.problem()) && role == Role.UNAVAILABLE) {
            LOG.warn("PostgreSQL is not available: {}", problem);
        } else if (changed) {
            LOG.info(
                    "this instance is now {}{}",
                    role.name().toLowerCase(Locale.ROOT),
                    timeline == 0 ? "" : " on timeline " + timeline);
        }
    }
}
