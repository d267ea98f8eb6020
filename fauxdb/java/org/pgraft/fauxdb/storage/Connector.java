package org.pgraft.fauxdb.storage;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Base64;
import java.util.Properties;
import org.pgraft.fauxdb.config.Settings;
import org.postgresql.core.v3.ScramAuthenticator;
import org.slf4j.LoggerFactory;

/** Opens sessions in PostgreSQL. */
record Connector(Settings settings) {
    /**
     * Like MongoDB, a query uses an index whenever it has one, with one plan for all values. Otherwise, a plan from the
     * time when the table was small would stay in use until the next ANALYZE.
     */
    private static final String OPTIONS =
            "-c plan_cache_mode=force_generic_plan -c enable_seqscan=off -c jit=off -c search_path=pg_catalog,pg_temp"
                    + " -c default_transaction_isolation=read\\ committed -c role=none"
                    + " -c standard_conforming_strings=on -c array_nulls=on -c random_page_cost=1.1"
                    // Select relies on the order of the branches of a UNION ALL.
                    + " -c enable_parallel_append=off";

    /**
     * A write concern relies on commits that wait for the disk and for the synchronous standbys. pgraft enforces the
     * same.
     */
    private static final String DURABLE_COMMITS = "SELECT set_config('synchronous_commit', CASE"
            + " current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, false)"
            + ", session_user";

    /**
     * @param account null for the role of FauxDB
     * @param timeout after which each call fails
     */
    Connection connect(Account account, Duration timeout) throws SQLException {
        Properties properties = new Properties();
        properties.setProperty("user", account == null ? settings.postgresUser() : account.name());
        properties.setProperty("ApplicationName", "fauxdb");
        properties.setProperty("options", OPTIONS);
        properties.setProperty("prepareThreshold", "2");
        properties.setProperty("tcpKeepAlive", "true");
        properties.setProperty("connectTimeout", "5");
        properties.setProperty("socketTimeout", Long.toString(timeout.toSeconds()));
        if (account == null) {
            properties.setProperty("password", settings.postgresPassword());
            return DriverManager.getConnection(settings.postgresUrl(), properties);
        }
        return ScramAuthenticator.connect(
                settings.postgresUrl(),
                properties,
                Base64.getDecoder().decode(account.clientKey()),
                Base64.getDecoder()
                        .decode(account.secret().substring(account.secret().lastIndexOf(':') + 1)));
    }

    /** A session for commands, without a timeout. */
    Connection session(Account account) throws SQLException {
        Connection connection = connect(account, Duration.ofSeconds(10));
        try (Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery(DURABLE_COMMITS)) {
            row.next();
            if (account != null && !account.name().equals(row.getString(2))) {
                throw new SQLException("postgres_url must not name a user, or lead to a pooler", "28000");
            }
            connection.setNetworkTimeout(Runnable::run, 0);
            return connection;
        } catch (SQLException e) {
            connection.close();
            throw e;
        }
    }

    /** Closes a connection at once. A thread that uses it gets an error. */
    static void abort(Connection connection) {
        try {
            connection.abort(Runnable::run);
        } catch (SQLException e) {
            LoggerFactory.getLogger(Connector.class).warn("could not close a connection", e);
        }
    }
}
