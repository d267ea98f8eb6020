package org.pgraft.fauxdb.session;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.config.Share;

/** Keeps the open transactions within their {@link Share} of the connections. Thread-safe. */
final class TransactionLimit {
    private static final Duration MAX_WAIT = Duration.ofSeconds(30);

    private final int connections;
    private final int userConnections;

    /** By user, who is null without a login. */
    private final Map<String, Integer> open = new HashMap<>();

    private int total;

    TransactionLimit(int connections, int userConnections) {
        this.connections = connections;
        this.userConnections = userConnections;
    }

    private boolean admits(String user) {
        int own = open.getOrDefault(user, 0);
        return own < Share.TRANSACTIONS.of(userConnections)
                && total
                        < Share.TRANSACTIONS.of(connections)
                                + (own == 0 ? Share.FIRST_TRANSACTIONS.of(connections) : 0);
    }

    /** Waits until the user may open another transaction. Fails with ExceededTimeLimit after 30 seconds. */
    synchronized void acquire(String user) {
        long end = System.nanoTime() + MAX_WAIT.toNanos();
        Cancellation.current().onCancel(this::wake);
        while (!admits(user)) {
            Cancellation.check();
            long left = end - System.nanoTime();
            if (left <= 0) {
                throw Code.ExceededTimeLimit.error("too many transactions were open for " + MAX_WAIT.toSeconds()
                        + " seconds; they can use half of max_postgres_connections and of max_user_connections");
            }
            try {
                TimeUnit.NANOSECONDS.timedWait(this, left);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IllegalStateException(e);
            }
        }
        open.merge(user, 1, Integer::sum);
        total++;
    }

    private synchronized void wake() {
        notifyAll();
    }

    synchronized void release(String user) {
        open.compute(user, (name, count) -> count == 1 ? null : count - 1);
        total--;
        notifyAll();
    }
}
