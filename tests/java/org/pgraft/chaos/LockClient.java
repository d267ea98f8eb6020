package org.pgraft.chaos;

import java.sql.SQLException;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/**
 * Competes for a lock with the clients of the other nodes. While it holds the lock, it keeps the lease alive and writes
 * a key that is protected by the fencing token. Usually it releases the lock, sometimes the lease expires. It records
 * the intervals in which it certainly held the lock: a lease is valid for its TTL after the last keep-alive was sent.
 */
final class LockClient implements Runnable {
    private static final long TTL_NANOS = TimeUnit.SECONDS.toNanos(4);

    /** The leader's clock may run up to a quarter faster. */
    private static final long CERTAIN_NANOS = TTL_NANOS / 4 * 3;

    private static final int WRITES_MAX = 3;
    private static final String NO_SUCH_LEASE = "42704";

    private final int number;
    private final TestNode node;
    private final Keys keys;
    private final Random random;
    private final History history;
    private final BooleanSupplier paused;
    private final Queue<LockInterval> intervals = new ConcurrentLinkedQueue<>();
    private volatile boolean stopped;

    /** @param paused evaluated before each call: whether the client must not write */
    LockClient(int number, TestNode node, Keys keys, Random random, History history, BooleanSupplier paused) {
        this.number = number;
        this.node = node;
        this.keys = keys;
        this.random = random;
        this.history = history;
        this.paused = paused;
    }

    void stop() {
        stopped = true;
    }

    List<LockInterval> intervals() {
        return List.copyOf(intervals);
    }

    @Override
    public void run() {
        while (!stopped) {
            if (!paused.getAsBoolean()) {
                try (Session session = Client.open(node)) {
                    lock(session);
                } catch (SQLException e) {
                    // the server does not accept connections
                }
            }
            pause();
        }
    }

    private void lock(Session session) {
        try {
            List<List<String>> lock = session.rows(
                    "SELECT token, lease FROM pgraft_lock(?, ttl => '4 s', wait => '2 s', session_bound => false)",
                    keys.lock());
            if (!lock.isEmpty()) {
                new Holder(
                                session,
                                Long.parseLong(lock.get(0).get(0)),
                                Long.parseLong(lock.get(0).get(1)))
                        .run();
            }
        } catch (SQLException e) {
            if (Errors.isUnexpected(e) && !NO_SUCH_LEASE.equals(e.getSQLState())) {
                history.addUnexpectedError("lock client " + number + " of " + node + ": " + Errors.describe(e));
            }
        }
    }

    /** The time from acquiring the lock to releasing or losing it. */
    private final class Holder {
        private final Session session;
        private final long token;
        private final long lease;
        private long from;
        private long certainUntil;

        Holder(Session session, long token, long lease) {
            this.session = session;
            this.token = token;
            this.lease = lease;
        }

        void run() throws SQLException {
            keepAlive();
            from = System.nanoTime();
            long until = Long.MAX_VALUE;
            try {
                for (int i = random.nextInt(WRITES_MAX); i >= 0 && !stopped && !paused.getAsBoolean(); i--) {
                    write();
                    pause();
                    keepAlive();
                }
                if (random.nextInt(5) > 0) {
                    until = System.nanoTime();
                    session.rows("SELECT pgraft_unlock(?)", lease);
                }
            } finally {
                intervals.add(new LockInterval(number, token, from, Math.min(until, certainUntil)));
            }
        }

        private void keepAlive() throws SQLException {
            long sent = System.nanoTime();
            try {
                session.rows("SELECT pgraft_lease_keep_alive(?)", lease);
            } catch (SQLException e) {
                if (NO_SUCH_LEASE.equals(e.getSQLState()) && System.nanoTime() < certainUntil) {
                    history.addUnexpectedError(
                            "the lease of lock client " + number + " expired too early: " + Errors.describe(e));
                }
                throw e;
            }
            certainUntil = sent + CERTAIN_NANOS;
        }

        /** Writes the fencing token. The transaction succeeds only while the client holds the lock. */
        private void write() throws SQLException {
            boolean succeeded = session.truth(
                    "SELECT (pgraft_kv_txn(jsonb_build_array(jsonb_build_object('key', ?, 'target', 'create', 'op',"
                            + " '=', 'value', ?::bigint)), jsonb_build_array(jsonb_build_object('op', 'put', 'key', ?,"
                            + " 'value', ?::text))) -> 'succeeded')::boolean",
                    keys.lockKey(lease),
                    token,
                    keys.fenced(),
                    Long.toString(token));
            if (!succeeded && System.nanoTime() < certainUntil) {
                history.addUnexpectedError("lock client " + number + " lost the lock before its lease expired");
            }
        }
    }

    private void pause() {
        try {
            Thread.sleep(random.nextInt(20, 300));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            stopped = true;
        }
    }
}
