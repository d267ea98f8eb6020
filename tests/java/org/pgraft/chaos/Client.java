package org.pgraft.chaos;

import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/**
 * A client of one node. It reads and writes keys that all clients share, reconnects when its session ends, and records
 * every call. Pauses keep the history of each key short enough for the linearizability check.
 */
final class Client implements Runnable {
    private static final int CONNECT_SECONDS = 2;
    // longer than command_timeout and the additional time that a session gives the worker
    private static final int RESPONSE_SECONDS = 15;
    private static final int PAUSE_MIN_MILLIS = 20;
    private static final int PAUSE_MAX_MILLIS = 110;

    private final int number;
    private final TestNode node;
    private final Keys keys;
    private final Random random;
    private final History history;
    private final BooleanSupplier readOnly;
    private final Map<String, String> lastSeen = new HashMap<>();
    private int count;
    private volatile boolean stopped;

    /** An SQL call that returns one value. */
    @FunctionalInterface
    private interface Call {
        String execute() throws SQLException;
    }

    /** @param readOnly evaluated before each call: whether the client may only read */
    Client(int number, TestNode node, Keys keys, Random random, History history, BooleanSupplier readOnly) {
        this.number = number;
        this.node = node;
        this.keys = keys;
        this.random = random;
        this.history = history;
        this.readOnly = readOnly;
    }

    void stop() {
        stopped = true;
    }

    @Override
    public void run() {
        while (!stopped) {
            try (Session session = open(node)) {
                while (!stopped && call(session)) {
                    pause();
                }
            } catch (SQLException e) {
                // the server does not accept connections
                pause();
            }
        }
    }

    /** Opens a session with a short command timeout. */
    static Session open(TestNode node) throws SQLException {
        Session session = node.connect("postgres", CONNECT_SECONDS, RESPONSE_SECONDS);
        try {
            session.run("SET pgraft.command_timeout = '3s'");
            return session;
        } catch (SQLException e) {
            session.close();
            throw e;
        }
    }

    /** Reads a key and records the call, for the checks at the end of a round. */
    static String read(int number, TestNode node, Session session, String key, History history) throws SQLException {
        return new Client(number, node, null, null, history, () -> true).get(session, key);
    }

    /** Makes a call. Returns whether the session can be used further. */
    private boolean call(Session session) {
        try {
            randomCall(session);
            return true;
        } catch (SQLException e) {
            return Errors.sessionIsUsable(e);
        }
    }

    private void randomCall(Session session) throws SQLException {
        List<String> registers = keys.registers();
        String register = registers.get(random.nextInt(registers.size()));
        int draw = random.nextInt(100);
        if (draw < 35 || readOnly.getAsBoolean()) {
            get(session, register);
        } else if (draw < 58) {
            put(session, register);
        } else if (draw < 75) {
            compareAndSet(session, register, lastSeen.get(register), value());
        } else if (draw < 80) {
            delete(session, register);
        } else if (draw < 92) {
            count++;
            put(session, keys.once(number, count));
        } else {
            String seen = get(session, keys.counter());
            compareAndSet(session, keys.counter(), seen, Long.toString(seen == null ? 1 : Long.parseLong(seen) + 1));
        }
    }

    private String get(Session session, String key) throws SQLException {
        String seen = record(Operation.Kind.GET, key, null, null, () -> session.text("SELECT pgraft_kv_get(?)", key));
        lastSeen.put(key, seen);
        return seen;
    }

    private void put(Session session, String key) throws SQLException {
        String value = value();
        record(
                Operation.Kind.PUT,
                key,
                null,
                value,
                () -> session.text("SELECT pgraft_kv_put_revision(?, ?)", key, value));
        lastSeen.put(key, value);
    }

    private void compareAndSet(Session session, String key, String expected, String value) throws SQLException {
        record(
                Operation.Kind.COMPARE_AND_SET,
                key,
                expected,
                value,
                () -> session.text("SELECT pgraft_kv_compare_and_set(?, ?, ?)", key, expected, value));
    }

    private void delete(Session session, String key) throws SQLException {
        record(Operation.Kind.DELETE, key, null, null, () -> session.text("SELECT pgraft_kv_delete(?)", key));
        lastSeen.remove(key);
    }

    /** Executes a call and records its outcome. */
    private String record(Operation.Kind kind, String key, String expected, String value, Call call)
            throws SQLException {
        long invoked = System.nanoTime();
        try {
            String result = call.execute();
            history.add(new Operation(
                    number,
                    node.number(),
                    kind,
                    key,
                    expected,
                    value,
                    invoked,
                    System.nanoTime(),
                    Operation.Outcome.OK,
                    result));
            return result;
        } catch (SQLException e) {
            history.add(new Operation(
                    number,
                    node.number(),
                    kind,
                    key,
                    expected,
                    value,
                    invoked,
                    System.nanoTime(),
                    Errors.outcome(e),
                    Errors.describe(e)));
            if (Errors.isUnexpected(e)) {
                history.addUnexpectedError("client " + number + " of " + node + ": " + Errors.describe(e));
            }
            throw e;
        }
    }

    private String value() {
        count++;
        return "v" + number + "." + count;
    }

    private void pause() {
        try {
            Thread.sleep(random.nextInt(PAUSE_MIN_MILLIS, PAUSE_MAX_MILLIS));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            stopped = true;
        }
    }
}
