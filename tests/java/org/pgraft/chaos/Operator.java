package org.pgraft.chaos;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/**
 * Simulates an operator who works on the cluster during a fault: transfers leadership, takes snapshots, and in some
 * rounds adds and removes a node. These tasks may fail during the fault, but must not violate any guarantee. An added
 * node must have been removed at the end of the round.
 *
 * <p>One thread runs between {@link #start} and {@link #stop}. The other methods are called by the round.
 */
final class Operator {
    private static final int PAUSE_MILLIS_MAX = 800;
    private static final int CONNECT_SECONDS = 1;
    private static final int RESPONSE_SECONDS = 10;
    private static final String TIMEOUT = "2s";

    /** One of this many rounds adds and removes a node. */
    private static final int MEMBERSHIP_ROUNDS = 3;

    /** Tasks of the operator. */
    enum Task {
        TRANSFER("SELECT pgraft_transfer_leadership()"),
        SNAPSHOT("SELECT pgraft_snapshot() > 0"),
        MEMBERSHIP("");

        private final String sql;

        Task(String sql) {
            this.sql = sql;
        }
    }

    private final ChaosCluster cluster;
    private final Random random;
    private final List<Task> tasks;
    private final TestNode extraNode;
    private final Map<Task, Integer> succeeded = new EnumMap<>(Task.class);
    private final List<Violation> violations = new CopyOnWriteArrayList<>();
    private final Thread thread = new Thread(this::run, "operator");
    private volatile boolean stopped;
    private volatile boolean added;
    private volatile boolean removed;

    private Operator(ChaosCluster cluster, Random random, List<Task> tasks, TestNode extraNode) {
        this.cluster = cluster;
        this.random = random;
        this.tasks = tasks;
        this.extraNode = extraNode;
    }

    /** Prepares a round, before the fault is injected. */
    static Operator prepare(ChaosCluster cluster, Set<Task> allowed, Random seeds) throws Exception {
        Random random = new Random(seeds.nextLong());
        List<Task> tasks = new ArrayList<>(allowed.stream().sorted().toList());
        if (random.nextInt(MEMBERSHIP_ROUNDS) > 0) {
            tasks.remove(Task.MEMBERSHIP);
        }
        TestNode extraNode =
                tasks.contains(Task.MEMBERSHIP) ? cluster.testCluster().addWaitingNode() : null;
        return new Operator(cluster, random, tasks, extraNode);
    }

    void start() {
        thread.setUncaughtExceptionHandler((failed, thrown) ->
                violations.add(new Violation("unexpected error", "the operator thread failed: " + thrown)));
        thread.start();
    }

    /** The node that is added and removed in this round, if any. */
    Optional<TestNode> extraNode() {
        return Optional.ofNullable(extraNode);
    }

    /** Finishes the current task and stops. */
    void stop() throws InterruptedException {
        stopped = true;
        thread.join();
    }

    /** Waits until the extra node has been added and removed, and stops it. */
    void finishMembership() throws InterruptedException {
        if (extraNode == null) {
            return;
        }
        Await.until(extraNode + " has been added and removed", () -> {
            TestNode on = cluster.leader().equals(extraNode) ? cluster.nodes().get(0) : cluster.leader();
            attempt(Task.MEMBERSHIP, on);
            return removed;
        });
        extraNode.stop("fast");
    }

    List<Violation> violations() {
        return violations;
    }

    /** Summary of the successful tasks. */
    @Override
    public String toString() {
        String done = succeeded.entrySet().stream()
                .map(task -> task.getValue() + " × " + task.getKey().name().toLowerCase(Locale.ROOT))
                .collect(Collectors.joining(", "));
        return done.isEmpty() ? "" : "; operator: " + done;
    }

    private void run() {
        while (!stopped) {
            try {
                Thread.sleep(random.nextInt(PAUSE_MILLIS_MAX));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
            List<TestNode> nodes = cluster.nodes();
            attempt(tasks.get(random.nextInt(tasks.size())), nodes.get(random.nextInt(nodes.size())));
        }
    }

    private void attempt(Task task, TestNode on) {
        if (task == Task.MEMBERSHIP && removed) {
            return;
        }
        try (Session session = on.connect("postgres", CONNECT_SECONDS, RESPONSE_SECONDS)) {
            session.run("SET pgraft.command_timeout = '" + TIMEOUT + "'");
            if (task == Task.MEMBERSHIP) {
                addOrRemove(session);
            } else if (session.truth(task.sql)) {
                succeeded.merge(task, 1, Integer::sum);
            }
        } catch (SQLException e) {
            if (Errors.isUnexpectedForOperator(e)) {
                violations.add(new Violation("unexpected error", task + " on " + on + ": " + Errors.describe(e)));
            }
        }
    }

    private void addOrRemove(Session session) throws SQLException {
        if (!added) {
            added = session.truth(
                    "SELECT pgraft_add_node(?, ?, ?)",
                    extraNode.number(),
                    extraNode.host().address(),
                    extraNode.host().raftPort());
        } else {
            removed = session.truth("SELECT pgraft_remove_node(?)", extraNode.number());
            if (removed) {
                succeeded.merge(Task.MEMBERSHIP, 1, Integer::sum);
            }
        }
    }
}
