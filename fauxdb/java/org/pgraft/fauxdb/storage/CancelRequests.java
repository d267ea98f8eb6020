package org.pgraft.fauxdb.storage;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.postgresql.PGConnection;
import org.slf4j.LoggerFactory;

/**
 * Asks PostgreSQL to cancel the statement of a canceled command, on one connection.
 *
 * <p>A request names only the session, and PostgreSQL ignores it between statements. So it is repeated until the
 * statement has ended, and the next statement waits until PostgreSQL has confirmed the last request. The monitor is
 * held for that time. Thread-safe.
 */
final class CancelRequests {
    private static final long FIRST_PAUSE_MILLIS = 50;
    private static final long LONGEST_PAUSE_MILLIS = 2000;

    /** The driver does not report that it has stopped waiting for a confirmation. It waits at least so long. */
    private static final Duration LEAST_TIMEOUT = Duration.ofSeconds(1);

    private static final Executor SENDERS = Executors.newCachedThreadPool(task -> new Thread(task, "cancel"));

    private final Connection connection;

    /** The command whose statement runs; otherwise null. */
    private Cancellation running;

    private boolean unconfirmed;

    CancelRequests(Connection connection) {
        this.connection = connection;
    }

    /** Precedes a statement of the current command. */
    synchronized void begin() {
        running = Cancellation.current();
        running.onCancel(() -> SENDERS.execute(this::send));
    }

    /** Follows that statement. */
    synchronized void end() {
        running = null;
    }

    /** Whether a request may still arrive. No other command must use the connection then. */
    synchronized boolean isPending() {
        return unconfirmed;
    }

    private synchronized void send() {
        try {
            for (long pause = FIRST_PAUSE_MILLIS;
                    running != null && running.isCanceled();
                    pause = Math.min(2 * pause, LONGEST_PAUSE_MILLIS)) {
                long start = System.nanoTime();
                connection.unwrap(PGConnection.class).cancelQuery();
                unconfirmed |= System.nanoTime() - start >= LEAST_TIMEOUT.toNanos();
                wait(pause);
            }
        } catch (SQLException e) {
            LoggerFactory.getLogger(CancelRequests.class).debug("the connection is closed, so its statement fails", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
