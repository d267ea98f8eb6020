package org.pgraft.fauxdb.storage;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.SQLExceptionOverride;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.WeakHashMap;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.config.Settings;
import org.postgresql.PGConnection;

/**
 * The pool of connections to the PostgreSQL server of this instance. The pool exists only while the server is known to
 * be up, so that no command waits for a server that is gone. Thread-safe.
 */
public final class Postgres {
    private static final Duration MAX_WAIT = Duration.ofSeconds(30);

    /**
     * Like MongoDB, a query uses an index whenever it has one, with one plan for all values. Otherwise, a plan from the
     * time when the table was small would stay in use until the next ANALYZE.
     */
    private static final String OPTIONS =
            "-c plan_cache_mode=force_generic_plan -c enable_seqscan=off -c jit=off -c search_path=pg_catalog,pg_temp"
                    + " -c default_transaction_isolation=read\\ committed -c role=none"
                    + " -c standard_conforming_strings=on -c array_nulls=on";

    /**
     * A write concern relies on commits that wait for the disk and for the synchronous standbys. pgraft enforces the
     * same.
     */
    private static final String DURABLE_COMMITS = "SELECT set_config('synchronous_commit', CASE"
            + " current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, false)";

    private final Settings settings;
    private final Map<PGConnection, String> roles = Collections.synchronizedMap(new WeakHashMap<>());
    private volatile HikariDataSource pool;

    public Postgres(Settings settings) {
        this.settings = settings;
    }

    private Properties properties() {
        Properties properties = new Properties();
        properties.putAll(Map.of(
                "user",
                settings.postgresUser(),
                "password",
                settings.postgresPassword(),
                "ApplicationName",
                "fauxdb",
                "options",
                OPTIONS,
                "prepareThreshold",
                "2",
                "tcpKeepAlive",
                "true",
                "connectTimeout",
                "5"));
        return properties;
    }

    /** A connection outside the pool, on which each call fails after the timeout. */
    public Connection connect(Duration timeout) throws SQLException {
        Properties properties = properties();
        properties.setProperty("socketTimeout", Long.toString(timeout.toSeconds()));
        return DriverManager.getConnection(settings.postgresUrl(), properties);
    }

    /** Creates the pool, unless it exists. */
    public synchronized void start() {
        if (pool == null) {
            HikariConfig config = new HikariConfig();
            config.setPoolName("fauxdb");
            config.setJdbcUrl(settings.postgresUrl());
            config.setDataSourceProperties(properties());
            config.setConnectionInitSql(DURABLE_COMMITS);
            config.setMaximumPoolSize(settings.maxPostgresConnections());
            config.setMinimumIdle(1);
            config.setConnectionTimeout(250);
            config.setInitializationFailTimeout(-1);
            config.setExceptionOverride(new SQLExceptionOverride() {
                /**
                 * The pool would close the connection after the error "feature not supported", and the client would see
                 * a failover.
                 */
                @java.lang.Override
                public Override adjudicate(SQLException error) {
                    return "0A000".equals(error.getSQLState()) ? Override.DO_NOT_EVICT : Override.CONTINUE_EVICT;
                }
            });
            pool = new HikariDataSource(config);
        }
    }

    /** Closes all connections in the background. Commands that use one fail as after a lost connection. */
    public synchronized void stop() {
        if (pool != null) {
            new Thread(pool::close, "close-pool").start();
            pool = null;
        }
    }

    /** Replaces all connections as soon as they are free. After one was lost, the others may be broken, too. */
    public void renew() {
        HikariDataSource current = pool;
        if (current != null) {
            current.getHikariPoolMXBean().softEvictConnections();
        }
    }

    public int connectionsInUse() {
        HikariDataSource current = pool;
        return current == null ? 0 : current.getHikariPoolMXBean().getActiveConnections();
    }

    /**
     * Takes a connection.
     *
     * @param role the role whose privileges apply; null for the role of FauxDB
     */
    public Work open(String role) {
        Connection connection = take();
        Work work = new Work(connection);
        try {
            PGConnection physical = connection.unwrap(PGConnection.class);
            if (!Objects.equals(roles.get(physical), role)) {
                work.execute(Sql.of(role == null ? "RESET ROLE" : "SET ROLE " + Sql.identifier(role)));
                roles.put(physical, role);
            }
            return work;
        } catch (SQLException | RuntimeException e) {
            work.close();
            throw e instanceof SQLException failure ? new SqlFailure(failure) : (RuntimeException) e;
        }
    }

    private Connection take() {
        long start = System.nanoTime();
        while (true) {
            HikariDataSource current = pool;
            if (current == null) {
                throw Code.NotPrimaryOrSecondary.error(
                        "node is not in primary or recovering state: PostgreSQL is not available");
            }
            try {
                return current.getConnection();
            } catch (SQLTransientConnectionException e) {
                if (System.nanoTime() - start > MAX_WAIT.toNanos()) {
                    throw Code.ExceededTimeLimit.error(
                            "no connection to PostgreSQL became free within " + MAX_WAIT.toSeconds() + " seconds: "
                                    + (e.getCause() == null
                                            ? "check max_postgres_connections"
                                            : e.getCause().getMessage()));
                }
            } catch (SQLException e) {
                throw new SqlFailure(e);
            }
        }
    }
}
