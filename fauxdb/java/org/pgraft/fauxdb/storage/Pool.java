package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import org.apache.commons.pool2.BaseKeyedPooledObjectFactory;
import org.apache.commons.pool2.PooledObject;
import org.apache.commons.pool2.impl.DefaultPooledObject;
import org.apache.commons.pool2.impl.GenericKeyedObjectPool;
import org.apache.commons.pool2.impl.GenericKeyedObjectPoolConfig;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.postgresql.core.BaseConnection;

/**
 * Connections by the name of their user; an empty key stands for the role of FauxDB. So a new password gives a user no
 * further connections. A connection never changes its user. If the pool is full, it closes idle connections of other
 * users. Thread-safe.
 */
final class Pool extends BaseKeyedPooledObjectFactory<Optional<String>, Connection> {
    private static final Duration MAX_WAIT = Duration.ofSeconds(30);

    /** A waiting thread looks again after this time, because the connections of other users do not wake it. */
    private static final Duration STEP = Duration.ofMillis(50);

    /** A connection that was idle for longer is tested before its use. */
    private static final Duration TRUSTED = Duration.ofMillis(500);

    /** A session keeps the plans for all tables that it has used, also after their end. */
    private static final Duration MAX_AGE = Duration.ofMinutes(30);

    private final Connector connector;
    private final Accounts accounts;
    private final GenericKeyedObjectPool<Optional<String>, Connection> connections;
    private final Map<Connection, Optional<Account>> users = new ConcurrentHashMap<>();

    Pool(Connector connector, Accounts accounts, int size, int perUser) {
        this.accounts = accounts;
        this.connector = connector;
        GenericKeyedObjectPoolConfig<Connection> config = new GenericKeyedObjectPoolConfig<>();
        config.setJmxEnabled(false);
        config.setMaxTotal(size);
        config.setMaxTotalPerKey(perUser);
        config.setMaxIdlePerKey(perUser);
        config.setMaxWait(STEP);
        config.setTestOnBorrow(true);
        config.setReuseCapacityOnReturn(false);
        config.setTimeBetweenEvictionRuns(Duration.ofMinutes(1));
        config.setMinEvictableIdleDuration(Duration.ofMinutes(10));
        config.setNumTestsPerEvictionRun(size);
        connections = new GenericKeyedObjectPool<>(this, config);
    }

    static MongoServerError unavailable() {
        return Code.NotPrimaryOrSecondary.error(
                "node is not in primary or recovering state: PostgreSQL is not available");
    }

    Work open(Optional<Account> user) {
        long start = System.nanoTime();
        String reason = "";
        Optional<String> name = user.map(Account::name);
        while (System.nanoTime() - start < MAX_WAIT.toNanos()) {
            Cancellation.check();
            try {
                if (!name.map(accounts::require).equals(user)) {
                    throw Accounts.loggedOut(name.orElseThrow());
                }
                Connection connection = connections.borrowObject(name);
                if (user.equals(users.get(connection))) {
                    return new Work(connection, name.orElse(null), () -> connections.returnObject(name, connection));
                }
                // The password has changed meanwhile.
                connections.invalidateObject(name, connection);
            } catch (MongoServerError e) {
                throw e;
            } catch (NoSuchElementException e) {
                reason = "check max_postgres_connections and max_user_connections";
            } catch (SQLException e) {
                if (new SqlFailure(e).isRefusedLogin()) {
                    throw Code.Unauthorized.error("PostgreSQL has refused the login: " + e.getMessage());
                }
                reason = e.getMessage();
                LockSupport.parkNanos(4 * STEP.toNanos());
            } catch (Exception e) {
                // The library interrupts waiting threads when it closes.
                throw connections.isClosed() ? unavailable() : new IllegalStateException(e);
            }
        }
        throw Code.ExceededTimeLimit.error(
                "no connection to PostgreSQL became free within " + MAX_WAIT.toSeconds() + " seconds: " + reason);
    }

    int inUse() {
        return connections.getNumActive();
    }

    void closeIdle(Optional<Account> user) {
        connections.clear(user.map(Account::name), false);
    }

    /** Also closes the connections that are in use. */
    void close(Account user) {
        users.forEach((connection, owner) -> {
            if (owner.equals(Optional.of(user))) {
                Connector.abort(connection);
            }
        });
        closeIdle(Optional.of(user));
    }

    void close() {
        users.keySet().forEach(Connector::abort);
        connections.close();
    }

    @Override
    public Connection create(Optional<String> user) throws SQLException {
        Optional<Account> account = user.map(accounts::require);
        Connection connection = connector.session(account.orElse(null));
        users.put(connection, account);
        return connection;
    }

    @Override
    public PooledObject<Connection> wrap(Connection connection) {
        return new DefaultPooledObject<>(connection);
    }

    @Override
    public boolean validateObject(Optional<String> user, PooledObject<Connection> pooled) {
        try {
            return pooled.getFullDuration().compareTo(MAX_AGE) < 0
                    && (pooled.getIdleDuration().compareTo(TRUSTED) < 0
                            || pooled.getObject().isValid(5));
        } catch (SQLException e) {
            return false;
        }
    }

    /** This fails for a broken connection, which the pool then discards. */
    @Override
    public void passivateObject(Optional<String> user, PooledObject<Connection> pooled) throws SQLException {
        Connection connection = pooled.getObject();
        if (!connection.getAutoCommit()) {
            connection.rollback();
            connection.setAutoCommit(true);
        }
        connection.clearWarnings();
        // A trigger can run LISTEN, and the driver would keep all notifications.
        connection.unwrap(BaseConnection.class).getQueryExecutor().getNotifications();
    }

    @Override
    public void destroyObject(Optional<String> user, PooledObject<Connection> pooled) throws SQLException {
        users.remove(pooled.getObject());
        pooled.getObject().close();
    }
}
