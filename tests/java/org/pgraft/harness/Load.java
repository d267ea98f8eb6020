package org.pgraft.harness;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Clients that write while faults are injected. Each client writes keys that are used once, and one register that it
 * overwrites. It records acknowledged writes, continues after errors, and reconnects when its session ends.
 */
public final class Load {
    /** Errors that are expected while nodes fail. Any other error fails the test. */
    private static final Set<String> ALLOWED = Set.of(
            "PGR01", // not accepted
            "08007", // outcome unknown
            "57P01", "57P02", "57P03", // shutdown, restart after a crash, starting
            "08001", "08006", "08003"); // no connection

    private final Map<String, String> acknowledged = new ConcurrentHashMap<>();
    private final Map<Integer, Integer> registers = new ConcurrentHashMap<>();
    private final Queue<String> unexpectedErrors = new ConcurrentLinkedQueue<>();
    private final AtomicInteger errors = new AtomicInteger();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stopped;
    private volatile boolean slow;
    private volatile boolean expectsConflicts;

    private Load() {}

    /** What a test does while the clients write. */
    @FunctionalInterface
    public interface Scenario {
        void run(Load load) throws Exception;
    }

    /** Runs a scenario while clients write on the given nodes. The clients have stopped when this method returns. */
    public static Load during(List<TestNode> nodes, int clients, Scenario scenario) throws Exception {
        Load load = new Load();
        for (int i = 0; i < clients; i++) {
            int client = i;
            TestNode node = nodes.get(i % nodes.size());
            Thread thread = new Thread(() -> load.write(client, node), "client " + client + " of " + node);
            load.threads.add(thread);
            thread.start();
        }
        try {
            scenario.run(load);
        } finally {
            load.stopped = true;
            for (Thread thread : load.threads) {
                thread.join();
            }
        }
        return load;
    }

    private void write(int client, TestNode node) {
        int count = 0;
        while (!stopped) {
            try (Session session = node.connect()) {
                session.run("SET pgraft.command_timeout = '10s'");
                while (!stopped) {
                    count++;
                    String key = "load/" + client + "/" + count;
                    String value = "value " + count + " of client " + client;
                    if (session.truth("SELECT pgraft_kv_put(?, ?)", key, value)) {
                        acknowledged.put(key, value);
                    }
                    if (session.truth("SELECT pgraft_kv_put(?, ?)", "register/" + client, Integer.toString(count))) {
                        registers.put(client, count);
                    }
                    if (slow) {
                        pause();
                    }
                }
            } catch (SQLException e) {
                errors.incrementAndGet();
                if (!ALLOWED.contains(String.valueOf(e.getSQLState())) && !isExpectedConflict(e)) {
                    unexpectedErrors.add(e.getSQLState() + " on " + node + ": " + e.getMessage());
                }
                pause();
            }
        }
    }

    /** Under lasting load, PostgreSQL cancels statements on a standby that delay the replay of WAL. */
    public void expectRecoveryConflicts() {
        expectsConflicts = true;
    }

    private boolean isExpectedConflict(SQLException e) {
        return expectsConflicts && String.valueOf(e.getMessage()).contains("conflict with recovery");
    }

    private void pause() {
        try {
            Thread.sleep(slow ? 250 : 50);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Lets the clients pause between writes until the next {@link #awaitMore}, so that servers restart faster. */
    public void slowDown() {
        slow = true;
    }

    /** Number of acknowledged writes so far. */
    public int count() {
        return acknowledged.size();
    }

    /** Number of failed calls so far. */
    public int errors() {
        return errors.get();
    }

    /** Waits until the given number of further writes is acknowledged. */
    public void awaitMore(int more) throws InterruptedException {
        slow = false;
        int wanted = count() + more;
        Await.until(more + " further writes are acknowledged", () -> count() >= wanted);
    }

    /**
     * Asserts that the local store of each node has all acknowledged writes. Call this after the clients have stopped.
     */
    public void assertKept(List<TestNode> nodes) throws Exception {
        if (!unexpectedErrors.isEmpty()) {
            throw new AssertionError("unexpected errors: " + unexpectedErrors);
        }
        for (TestNode node : nodes) {
            // the engine of a restarted node may still be starting
            Await.until(node + " has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
            try (Session session = node.connect()) {
                session.run("SET pgraft.read_consistency = local");
                Map<String, String> found = new ConcurrentHashMap<>();
                for (List<String> row : session.rows("SELECT key, value FROM pgraft_kv_list('load/', NULL)")) {
                    found.put(row.get(0), row.get(1));
                }
                Set<String> lost = new TreeSet<>();
                acknowledged.forEach((key, value) -> {
                    if (!value.equals(found.get(key))) {
                        lost.add(key + " is " + found.get(key));
                    }
                });
                if (!lost.isEmpty()) {
                    throw new AssertionError(node + " lost " + lost.size() + " of " + acknowledged.size()
                            + " acknowledged writes: " + lost.stream().limit(10).toList());
                }
                for (Map.Entry<Integer, Integer> register : registers.entrySet()) {
                    long value = session.number("SELECT pgraft_kv_get(?)::bigint", "register/" + register.getKey());
                    if (value < register.getValue()) {
                        throw new AssertionError(node + " has " + value + " in register " + register.getKey()
                                + " , but " + register.getValue() + " was acknowledged");
                    }
                }
            }
        }
    }
}
