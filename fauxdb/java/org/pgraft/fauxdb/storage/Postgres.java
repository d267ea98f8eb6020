package org.pgraft.fauxdb.storage;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.pgraft.fauxdb.config.Settings;
import org.postgresql.PGConnection;
import org.slf4j.LoggerFactory;

/**
 * The connections to the PostgreSQL server of this instance. The commands of a user run in sessions that are logged in
 * as that user. The pools exist only while the server is known to be up, so that no command waits for a server that is
 * gone. Thread-safe.
 */
public final class Postgres {
    /** For logins, and for the two tasks of change streams. */
    private static final int OWN_CONNECTIONS = 3;

    private record Pools(Pool clients, Pool own) {}

    private final Settings settings;
    private final Connector connector;
    private final Accounts accounts;

    /** The running tasks that users have caused, with their names. The result false terminates a task. */
    @SuppressWarnings("UndefinedEquals") // a CompletableFuture equals only itself
    private final Map<CompletableFuture<Boolean>, String> tasks = new ConcurrentHashMap<>();

    private volatile Pools pools;

    public Postgres(Settings settings) {
        this.settings = settings;
        connector = new Connector(settings);
        accounts = new Accounts(connector, this::closeSessions);
    }

    private void closeSessions(Account ended) {
        running().ifPresent(both -> both.clients.close(ended));
        tasks.forEach((finished, user) -> {
            if (user.equals(ended.name())) {
                finished.complete(false);
            }
        });
    }

    private Optional<Pools> running() {
        return Optional.ofNullable(pools);
    }

    public Accounts accounts() {
        return accounts;
    }

    /** A connection outside the pools, on which each call fails after the timeout. */
    public Connection connect(Duration timeout) throws SQLException {
        return connector.connect(null, timeout);
    }

    /** Creates the pools, unless they exist. */
    public synchronized void start() {
        if (pools == null) {
            pools = new Pools(
                    new Pool(connector, accounts, settings.maxPostgresConnections(), settings.maxUserConnections()),
                    new Pool(connector, accounts, OWN_CONNECTIONS, OWN_CONNECTIONS));
        }
    }

    /** Closes all connections in the background. Commands that use one fail as after a lost connection. */
    public synchronized void stop() {
        running()
                .ifPresent(both ->
                        new Thread(() -> List.of(both.clients, both.own).forEach(Pool::close), "close-pool").start());
        pools = null;
    }

    /** Closes the idle connections of a user. After one was lost, the others may be broken, too. */
    public void renew(Account account) {
        running().ifPresent(both -> both.clients.closeIdle(Optional.ofNullable(account)));
    }

    public int connectionsInUse() {
        return running().map(both -> both.clients.inUse()).orElse(0);
    }

    /**
     * Takes a connection for a command.
     *
     * @param user null for a client without a login, which has the role of FauxDB
     */
    public Work open(String user) {
        return running()
                .orElseThrow(Pool::unavailable)
                .clients
                .open(Optional.ofNullable(user).map(accounts::require));
    }

    /**
     * Takes a connection that clients cannot occupy. It must not use collections, because these can run code of users.
     */
    public Work openOwn() {
        return running().orElseThrow(Pool::unavailable).own.open(Optional.empty());
    }

    /**
     * Opens a connection for the functions of sql/tasks.sql, for one owner. Its session is terminated after the limit,
     * because code of the owner can ignore a cancel. Nobody uses the session afterwards.
     *
     * @param user if not null, the session also ends with the login of this user
     */
    @SuppressWarnings("CollectionUndefinedEquality") // a CompletableFuture equals only itself
    public Work openForTask(Duration limit, String user) {
        try {
            Connection connection = connector.session(null);
            int pid = connection.unwrap(PGConnection.class).getBackendPID();
            CompletableFuture<Boolean> finished = new CompletableFuture<>();
            if (user != null) {
                tasks.put(finished, user);
                finished.thenRun(() -> tasks.remove(finished));
            }
            // Ending a task can block, and the common pool has only one thread on two processors.
            finished.completeOnTimeout(false, limit.toMillis(), TimeUnit.MILLISECONDS)
                    .thenAcceptAsync(inTime -> endTask(connection, pid, inTime), Thread::startVirtualThread);
            return new Work(connection, null, () -> finished.complete(true));
        } catch (SQLException e) {
            throw new SqlFailure(e);
        }
    }

    private void endTask(Connection connection, int pid, boolean inTime) {
        try (connection) {
            // The driver also gives up after a message that it cannot accept, while the task continues.
            if (!inTime || connection.isClosed()) {
                try (Work work = openOwn()) {
                    work.execute(Sql.of(
                            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                                    + " WHERE pid = ? AND query ~ '^SELECT fauxdb.(expire_documents|allow_arrays)'",
                            pid));
                } finally {
                    Connector.abort(connection);
                }
            }
        } catch (SQLException | RuntimeException e) {
            LoggerFactory.getLogger(Postgres.class).warn("could not end session {}: {}", pid, e.getMessage());
        }
    }
}
