package org.pgraft.fauxdb.storage;

import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.postgresql.core.BaseConnection;
import org.postgresql.core.TransactionState;

/**
 * A connection to PostgreSQL for the time of a command, a cursor or a transaction. It starts in autocommit mode. All
 * methods throw {@link SqlFailure}. A {@link Cancellation} ends each statement except a commit and a rollback. One
 * thread at a time may use it.
 *
 * <p>A command with a single write can defer it. The write, the record of its reply and the commit are then one
 * statement.
 */
public final class Work implements AutoCloseable {
    /** Converts the current row. */
    public interface Reader<T> {
        T read(ResultSet row) throws SQLException;
    }

    private interface Call<T> {
        T call() throws SQLException;
    }

    private static final int FETCH_SIZE = 128;

    private final Connection connection;
    private final String user;
    private final Runnable release;
    private final CancelRequests cancelRequests;
    private final AtomicInteger owners = new AtomicInteger(1);
    private boolean inTransaction;
    private boolean snapshot;
    private boolean privateSchema;
    private final Map<Namespace, Definition> definitions = new HashMap<>();
    private final Set<Namespace> compared = new HashSet<>();
    private ReadAhead readAhead = ReadAhead.NONE;
    private boolean deferring;
    private Sql deferred;
    private Duration lockWait;

    Work(Connection connection, String user, Runnable release) {
        this.connection = connection;
        this.user = user;
        this.release = release;
        cancelRequests = new CancelRequests(connection);
    }

    /** Null for the role of FauxDB. */
    String user() {
        return user;
    }

    private <T> T call(Call<T> call) {
        if (owners.get() == 0) {
            throw new IllegalStateException("the connection is back in the pool");
        }
        try {
            return call.call();
        } catch (SQLException e) {
            SqlFailure failure = new SqlFailure(e);
            if (failure.lostConnection()) {
                Connector.abort(connection);
            }
            throw failure;
        } catch (VirtualMachineError e) {
            // The driver may have stopped in the middle of a message. The next user of the connection would get the
            // rest.
            Connector.abort(connection);
            throw e;
        }
    }

    /** Runs a statement. It fails if the command is canceled before its end, whatever PostgreSQL has answered. */
    private <T> T cancelable(Call<T> statement) {
        Cancellation.check();
        cancelRequests.begin();
        try {
            return call(statement);
        } finally {
            cancelRequests.end();
            Cancellation.check();
        }
    }

    /** Limits each wait for a lock in the open transaction, or else in the deferred write. */
    public void limitLockWait(Duration limit) {
        if (inTransaction) {
            run("SET LOCAL lock_timeout = " + limit.toMillis());
        } else {
            lockWait = limit;
        }
    }

    private PreparedStatement prepare(Sql sql) throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql.text());
        bind(statement, sql);
        return statement;
    }

    private static void bind(PreparedStatement statement, Sql sql) throws SQLException {
        for (int i = 0; i < sql.parameters().size(); i++) {
            statement.setObject(i + 1, sql.parameters().get(i));
        }
    }

    /** Sends statements with the same text at once, and returns their numbers of changed rows. */
    int[] executeAll(List<Sql> statements) {
        return cancelable(() -> {
            try (PreparedStatement batch =
                    connection.prepareStatement(statements.get(0).text())) {
                for (Sql sql : statements) {
                    bind(batch, sql);
                    batch.addBatch();
                }
                return batch.executeBatch();
            } catch (BatchUpdateException e) {
                throw Objects.requireNonNullElse(e.getNextException(), e);
            }
        });
    }

    /** Returns the number of changed rows. */
    public long execute(Sql sql) {
        return cancelable(() -> {
            try (PreparedStatement statement = prepare(sql)) {
                statement.execute();
                return statement.getLargeUpdateCount();
            }
        });
    }

    /** Executes a statement without parameters. */
    void run(String statement) {
        execute(Sql.of(statement));
    }

    /** Whether a query returns a row. */
    boolean exists(String query, Object... parameters) {
        return !query(Sql.of(query, parameters), row -> true).isEmpty();
    }

    public <T> List<T> query(Sql sql, Reader<T> reader) {
        return cancelable(() -> {
            try (PreparedStatement statement = prepare(sql);
                    ResultSet rows = statement.executeQuery()) {
                List<T> result = new ArrayList<>();
                while (rows.next()) {
                    result.add(reader.read(rows));
                }
                return result;
            }
        });
    }

    /** Reads rows on demand, from a cursor of PostgreSQL. This needs a transaction, and starts one if necessary. */
    <T> Stream<T> stream(Sql sql, Reader<T> reader) {
        if (!inTransaction && deferring) {
            begin();
        } else if (!inTransaction) {
            beginSnapshot();
        }
        PreparedStatement statement = call(() -> prepare(sql));
        ResultSet rows = cancelable(() -> {
            statement.setFetchSize(FETCH_SIZE);
            return statement.executeQuery();
        });
        return StreamSupport.stream(
                        new Spliterators.AbstractSpliterator<T>(Long.MAX_VALUE, Spliterator.ORDERED) {
                            @Override
                            public boolean tryAdvance(Consumer<? super T> action) {
                                boolean found = cancelable(rows::next);
                                if (found) {
                                    action.accept(call(() -> reader.read(rows)));
                                }
                                return found;
                            }
                        },
                        false)
                .onClose(() -> call(() -> {
                    statement.close();
                    return null;
                }));
    }

    /** Starts a transaction with READ COMMITTED. */
    public void begin() {
        setTransaction(true);
    }

    /** Starts a transaction whose commit cannot wait for a lock or violate a constraint. */
    public void beginPart(Duration lockLimit) {
        begin();
        run("SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL lock_timeout = " + lockLimit.toMillis());
    }

    /** Starts a transaction with REPEATABLE READ. */
    public void beginSnapshot() {
        begin();
        snapshot = true;
        privateSchema = true;
        execute(Sql.of("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
    }

    /** Makes queries fail if row security could hide rows, as in pg_dump. Starts a transaction if necessary. */
    public void refuseRowSecurity() {
        if (!inTransaction) {
            beginSnapshot();
        }
        run("SET LOCAL row_security = off");
    }

    private void setTransaction(boolean open) {
        call(() -> {
            connection.setAutoCommit(!open);
            return null;
        });
        inTransaction = open;
        snapshot = false;
        privateSchema = false;
        definitions.clear();
        compared.clear();
    }

    /** Runs a change of the schema in the open transaction, or else in its own. */
    <T> T changeSchema(Supplier<T> change) {
        boolean own = !inTransaction;
        if (own) {
            begin();
        }
        privateSchema = true;
        definitions.clear();
        T result = change.get();
        definitions.clear();
        if (own) {
            Cancellation.ignoring(() -> execute(Sql.of("COMMIT")));
            setTransaction(false);
        }
        return result;
    }

    /** Whether this transaction may see other tables and indexes than other sessions do. */
    boolean hasPrivateSchema() {
        return privateSchema;
    }

    /** The cache of {@link Catalog} for a transaction with a private schema. */
    Map<Namespace, Definition> definitions() {
        return definitions;
    }

    /** Whether the transaction has the isolation level REPEATABLE READ. */
    boolean hasSnapshot() {
        return snapshot;
    }

    /** The collections that {@link TriggerChecks} has locked and compared in this transaction. */
    Set<Namespace> compared() {
        return compared;
    }

    /** Undoes the changes of the body if it fails, so that the transaction can continue. */
    public <T> T undoOnError(Supplier<T> body) {
        execute(Sql.of("SAVEPOINT statement"));
        try {
            T result = body.get();
            execute(Sql.of("RELEASE statement"));
            return result;
        } catch (RuntimeException e) {
            if (!(e instanceof SqlFailure failure && failure.lostConnection())) {
                definitions.clear();
                compared.clear();
                execute(Sql.of("ROLLBACK TO statement; RELEASE statement"));
            }
            throw e;
        }
    }

    /** Lets the next {@link #write} wait for {@link #commit}. There must be no second one. */
    public void deferWrite() {
        deferring = true;
        deferred = null;
    }

    /** Ends {@link #deferWrite}, and returns the statement; null if there was none. */
    Sql takeDeferred() {
        Sql write = deferred;
        deferred = null;
        deferring = false;
        return write;
    }

    ReadAhead readAhead() {
        return readAhead;
    }

    void keep(ReadAhead rows) {
        readAhead = rows;
    }

    /** Runs INSERT, UPDATE or DELETE, and returns whether it changed a row. A deferred write returns true. */
    boolean write(Sql sql) {
        if (!deferring) {
            return execute(sql) > 0;
        }
        if (deferred != null) {
            throw new IllegalStateException("second deferred write");
        }
        deferred = sql;
        return true;
    }

    /**
     * Commits, also if the command is canceled meanwhile. A cancel request would only end the wait for the standbys,
     * and the commit would then count as durable.
     *
     * @param record a function call that must commit together with the changes; may be null
     * @return false if the deferred write found no row; nothing was changed then
     */
    public boolean commit(Sql record) {
        return Cancellation.ignoring(() -> sendCommit(record));
    }

    private boolean sendCommit(Sql record) {
        Sql write = takeDeferred();
        boolean written = true;
        if (write != null) {
            written = writeAtOnce(
                    record == null
                            ? write
                            : Sql.concat("WITH w AS (", write, " RETURNING 1) SELECT ", record, " FROM w LIMIT 1"));
        } else if (record != null) {
            execute(Sql.concat("SELECT ", record, inTransaction ? "; COMMIT" : ""));
        }
        if (inTransaction) {
            if (call(() -> connection.unwrap(BaseConnection.class).getTransactionState()) == TransactionState.FAILED) {
                // PostgreSQL would roll back without an error.
                throw Code.Interrupted.error("operation was interrupted");
            }
            // The driver sends nothing if the transaction has already ended.
            setTransaction(false);
        }
        return written;
    }

    /** Sends the limit for locks and a statement in one message. Returns whether it has changed or returned a row. */
    private boolean writeAtOnce(Sql write) {
        String limit = lockWait == null ? "0" : Long.toString(lockWait.toMillis());
        Sql both = Sql.concat(Sql.of("SELECT set_config('lock_timeout', ?, true); ", limit), write);
        return call(() -> {
            try (PreparedStatement statement = prepare(both)) {
                statement.execute();
                return statement.getMoreResults()
                        ? statement.getResultSet().next()
                        : statement.getLargeUpdateCount() > 0;
            }
        });
    }

    public void rollback() {
        deferred = null;
        deferring = false;
        if (inTransaction) {
            call(() -> {
                connection.rollback();
                return null;
            });
            setTransaction(false);
        }
    }

    /** Keeps the connection until one more call of {@link #close}. */
    public void retain() {
        owners.incrementAndGet();
    }

    /** Rolls back, and returns the connection to the pool. */
    @Override
    public void close() {
        if (owners.decrementAndGet() == 0) {
            if (cancelRequests.isPending()) {
                Connector.abort(connection);
            }
            release.run();
        }
    }
}
