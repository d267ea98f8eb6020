package org.pgraft.harness;

import java.net.SocketTimeoutException;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Clients that insert rows into a table of a {@link FailoverCluster} while faults are injected. Each client inserts
 * every number once, in a transaction of its own, records the result, and connects again after an error.
 */
public final class TableLoad {
    private static final long RECONNECT_MILLIS = 100;
    private static final long SLOW_MILLIS = 100;

    /** During a long outage, clients try less often. Otherwise, their attempts would keep the servers busy. */
    private static final int RECONNECT_PERCENT = 5;

    private final Connector clients;
    private final Connector checks;
    private final long pauseMillis;
    private final Set<Integer> acknowledged = ConcurrentHashMap.newKeySet();

    /** The SQLSTATE of each row for which the server, not the client, ended the transaction or the connection. */
    private final Map<Integer, String> failed = new ConcurrentHashMap<>();

    private final AtomicInteger last = new AtomicInteger();
    private volatile boolean stopped;
    private volatile boolean slow;
    private final List<String> errors = new CopyOnWriteArrayList<>();
    private long lastNanos = System.nanoTime();
    private Gap longestGap;
    private long longestWaitNanos;

    private TableLoad(Connector clients, Connector checks, long pauseMillis) {
        this.clients = clients;
        this.checks = checks;
        this.pauseMillis = pauseMillis;
    }

    /** Opens the session of a client. */
    @FunctionalInterface
    public interface Connector {
        Session connect() throws SQLException;
    }

    /** How many seconds a client waits for a connection, and for a response. */
    public record Timeouts(int connect, int response) {
        /** A session of a server that hangs ends soon. */
        public static final Timeouts DEFAULT = new Timeouts(FailoverCluster.CONNECT_SECONDS, 5);
    }

    /** A time in which no row was acknowledged. */
    public record Gap(Instant begin, Duration length) {
        public double seconds() {
            return length.toNanos() / 1e9;
        }
    }

    /** What a test does while the clients write. */
    @FunctionalInterface
    public interface Scenario {
        void run(TableLoad load) throws Exception;
    }

    /** Runs a scenario while clients write. The clients have stopped when this method returns. */
    public static TableLoad during(FailoverCluster cluster, int clients, Scenario scenario) throws Exception {
        return during(cluster, clients, 0, scenario);
    }

    /** As above. Each client pauses after each row. */
    public static TableLoad during(FailoverCluster cluster, int clients, long pauseMillis, Scenario scenario)
            throws Exception {
        return during(cluster, clients, pauseMillis, Timeouts.DEFAULT, scenario);
    }

    /** As above, with other timeouts. */
    public static TableLoad during(
            FailoverCluster cluster, int clients, long pauseMillis, Timeouts timeouts, Scenario scenario)
            throws Exception {
        return run(
                new TableLoad(
                        () -> cluster.connect(timeouts.connect(), timeouts.response()), cluster::connect, pauseMillis),
                clients,
                scenario);
    }

    /** As above, through a pooler, and with another table. */
    public static TableLoad through(TestPooler pooler, int clients, long pauseMillis, Scenario scenario)
            throws Exception {
        return through(pooler::connect, clients, pauseMillis, scenario);
    }

    /** As above, with any connections. */
    public static TableLoad through(Connector connector, int clients, long pauseMillis, Scenario scenario)
            throws Exception {
        return run(new TableLoad(connector, connector, pauseMillis), clients, scenario);
    }

    private static TableLoad run(TableLoad load, int clients, Scenario scenario) throws Exception {
        try (Session session = load.checks.connect()) {
            session.run("CREATE TABLE IF NOT EXISTS load (number int PRIMARY KEY)");
        }
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            Thread thread = new Thread(load::write, "client " + i);
            threads.add(thread);
            thread.start();
        }
        try {
            scenario.run(load);
        } finally {
            load.stopped = true;
            for (Thread thread : threads) {
                thread.join();
            }
        }
        return load;
    }

    private void write() {
        while (!stopped) {
            try (Session session = clients.connect()) {
                // with a COMMIT of its own, there is a moment at which the server can end the session before the answer
                session.connection().setAutoCommit(false);
                while (!stopped) {
                    insert(session, last.incrementAndGet());
                    pause(slow ? SLOW_MILLIS : pauseMillis);
                }
            } catch (SQLException e) {
                errors.add(e.getSQLState() + " " + e.getMessage());
                pause(Math.max(RECONNECT_MILLIS, millisSinceLastRow() * RECONNECT_PERCENT / 100));
            }
        }
    }

    private void insert(Session session, int number) throws SQLException {
        final long begin = System.nanoTime();
        try {
            session.run("INSERT INTO load VALUES (?)", number);
            session.connection().commit();
            acknowledged(number);
        } catch (SQLException e) {
            if (!(e.getCause() instanceof SocketTimeoutException)) {
                failed.put(number, e.getSQLState());
            }
            throw e;
        } finally {
            waited(System.nanoTime() - begin);
        }
    }

    private synchronized void waited(long nanos) {
        longestWaitNanos = Math.max(longestWaitNanos, nanos);
    }

    private synchronized void acknowledged(int number) {
        long now = System.nanoTime();
        Duration length = Duration.ofNanos(now - lastNanos);
        if (longestGap == null || length.compareTo(longestGap.length()) > 0) {
            longestGap = new Gap(Instant.now().minus(length), length);
        }
        lastNanos = now;
        acknowledged.add(number);
    }

    private synchronized long millisSinceLastRow() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - lastNanos);
    }

    private static void pause(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Lets the clients pause between writes until the next {@link #awaitMore}, so that servers restart faster. */
    public void slowDown() {
        slow = true;
    }

    /** Number of acknowledged rows so far. */
    public int count() {
        return acknowledged.size();
    }

    /** The errors of all clients so far, also those of attempts to connect. */
    public List<String> errors() {
        return List.copyOf(errors);
    }

    /** Number of sessions so far that ended with an error from the server or a broken connection, not a timeout. */
    public int endedSessions() {
        return failed.size();
    }

    private String lastError() {
        return errors.isEmpty() ? "none" : errors.getLast();
    }

    /** Forgets earlier gaps and waits, except the time since the last acknowledged row. */
    public synchronized void resetGap() {
        longestWaitNanos = 0;
        longestGap = null;
    }

    /** Forgets earlier gaps, and also the time since the last acknowledged row. */
    public synchronized void beginGap() {
        longestGap = null;
        lastNanos = System.nanoTime();
    }

    /**
     * The longest time between two acknowledged rows since {@link #resetGap}. At least one row must have been
     * acknowledged.
     */
    public synchronized Gap longestGap() {
        return longestGap;
    }

    /**
     * The duration of the longest transaction since {@link #resetGap}. One client can still wait while others commit
     * again.
     */
    public synchronized double longestWaitSeconds() {
        return longestWaitNanos / 1e9;
    }

    /** Waits until the given number of further rows is acknowledged. */
    public void awaitMore(int more) throws InterruptedException {
        slow = false;
        int wanted = count() + more;
        // the last error explains a timeout
        Await.value(
                more + " further rows are acknowledged",
                () -> count() >= wanted ? "" : count() + " rows, last error: " + lastError(),
                String::isEmpty);
    }

    /** Asserts that the primary has all acknowledged rows. */
    public void assertKept() throws SQLException {
        Set<Integer> lost = new TreeSet<>(acknowledged);
        try (Session session = checks.connect()) {
            session.rows("SELECT number FROM load").forEach(row -> lost.remove(Integer.parseInt(row.get(0))));
        }
        if (!lost.isEmpty()) {
            throw new AssertionError(lost.size() + " of " + count() + " acknowledged rows are lost: "
                    + lost.stream().limit(20).toList());
        }
    }

    /**
     * Asserts that the primary has no row whose client received an error, and that all errors are among the given
     * SQLSTATEs.
     */
    public void assertNoEffectOfFailures(Set<String> expected) throws SQLException {
        Map<Integer, String> wrong = new TreeMap<>(failed);
        try (Session session = checks.connect()) {
            Set<Integer> kept = new TreeSet<>();
            session.rows("SELECT number FROM load").forEach(row -> kept.add(Integer.parseInt(row.get(0))));
            wrong.entrySet().removeIf(row -> expected.contains(row.getValue()) && !kept.contains(row.getKey()));
        }
        if (!wrong.isEmpty()) {
            throw new AssertionError(
                    "rows that exist despite an error, or have another error than " + expected + ": " + wrong);
        }
    }
}
