package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.chaos.Operation.Outcome;
import org.pgraft.chaos.Violation;
import org.pgraft.chaos.database.ConfigHistory.Call;
import org.pgraft.chaos.database.ConfigHistory.Change;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;

/** Two operators who change the configuration on random members during a round, and order and cancel restarts. */
final class ConfigOperators {
    /** What the operators do in a round. */
    enum Work {
        NONE,
        /** Changes that need no restart. */
        RELOADS,
        /** The same while a new server joins. It lacks the functions until it has copied the primary. */
        RELOADS_WITH_NEW_SERVER,
        /** Also changes of {@code max_connections}, and rolling restarts. */
        RESTARTS
    }

    /** The history of the cluster keeps 100 changes. */
    private static final int CHANGES_MAX = 90;

    /** Not accepted, wrong state, or a failed check of a member, for example with a full disk. */
    private static final Set<String> REFUSED = Set.of("PGR01", "55000", "22023");

    /** Lost connection or unknown outcome, shutdown, conflict with recovery, full disk. */
    private static final Pattern UNKNOWN = Pattern.compile("0800.|57P0[123]|40001|53100");

    private final FailoverCluster cluster;
    private final Work work;
    private final Random random;
    private final ConfigCheck check;
    private final Queue<Call> calls = new ConcurrentLinkedQueue<>();
    private final Queue<String> problems = new ConcurrentLinkedQueue<>();
    private final AtomicInteger restarts = new AtomicInteger();
    private final AtomicInteger cancels = new AtomicInteger();
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final List<Thread> threads = new ArrayList<>();
    private ConfigHistory before;

    ConfigOperators(FailoverCluster cluster, Work work, Random random) {
        this.cluster = cluster;
        this.work = work;
        this.random = random;
        check = new ConfigCheck(cluster);
    }

    /** Returns when a change was acknowledged and, with restarts, a server has restarted. So each round has them. */
    void start() throws InterruptedException {
        if (work == Work.NONE) {
            return;
        }
        before = check.read("the configuration is known", ConfigHistory::begin);
        Await.until("a change is acknowledged", () -> change(Change.of(pairAndLimit())));
        if (work == Work.RESTARTS) {
            check.awaitFirstRestart(() -> order("SELECT pgraft_restart()", restarts));
        }
        for (int i = 0; i < 2; i++) {
            Thread thread = new Thread(this::run, "operator " + i);
            threads.add(thread);
            thread.start();
        }
        // the fault can hit each step of a change or a rolling restart
        Thread.sleep(random.nextInt(work == Work.RESTARTS ? 10_000 : 2_000));
    }

    private void run() {
        try {
            while (!stopped.await(random.nextInt(3_000), TimeUnit.MILLISECONDS) && calls.size() < CHANGES_MAX) {
                step();
            }
        } catch (InterruptedException | RuntimeException e) {
            problems.add("an operator has failed: " + e);
        }
    }

    private void step() {
        switch (random.nextInt(work == Work.RESTARTS ? 12 : 8)) {
            case 0, 1 -> change(Change.of(pair(unique())));
            case 2 -> change(Change.of(pairAndLimit()));
            case 3 -> change(Change.of(pair("")));
            case 4, 5 -> change(Change.of(Map.of(ConfigCheck.HBA, "host all chaos_" + unique() + " all reject")));
            case 6 -> {
                List<Call> earlier = calls(Outcome.OK);
                change(Change.revert(Long.parseLong(
                        earlier.get(random.nextInt(earlier.size())).answer())));
            }
            case 7 -> {
                Map<String, String> settings = pair(unique());
                settings.put("work_mem", "invalid");
                if (change(Change.of(settings))) {
                    problems.add("an invalid value was accepted");
                }
            }
            case 8 -> order("SELECT pgraft_restart_cancel()", cancels);
            case 9 -> order("SELECT pgraft_restart()", restarts);
            default -> order("SELECT pgraft_restart(pending_only => true)", restarts);
        }
    }

    private String unique() {
        return Integer.toString(random.nextInt(1, Integer.MAX_VALUE));
    }

    private static Map<String, String> pair(String value) {
        Map<String, String> settings = new TreeMap<>();
        ConfigHistory.PAIR.forEach(name -> settings.put(name, value));
        return settings;
    }

    /** A flood of the server's port needs the usual 100 connections. */
    private Map<String, String> pairAndLimit() {
        Map<String, String> settings = pair(unique());
        if (work == Work.RESTARTS) {
            settings.put(ConfigCheck.LIMIT, Integer.toString(random.nextInt(100, 150)));
        }
        return settings;
    }

    /** Returns whether the change was acknowledged. */
    private boolean change(Change change) {
        String json = change.settings().entrySet().stream()
                .map(each -> '"' + each.getKey() + "\": "
                        + (each.getValue().isEmpty() ? "null" : '"' + each.getValue() + '"'))
                .collect(Collectors.joining(", ", "{", "}"));
        boolean sent = false;
        try (Session session = connect()) {
            sent = true;
            String version = change.revertTo().isPresent()
                    ? session.text(
                            "SELECT pgraft_config_revert(?)", change.revertTo().getAsLong())
                    : session.text("SELECT pgraft_config_set(?::jsonb)", json);
            calls.add(new Call(change, Outcome.OK, version));
            return true;
        } catch (SQLException e) {
            checkError(e);
            boolean refused = !sent || isRefusal(String.valueOf(e.getSQLState()));
            calls.add(new Call(change, refused ? Outcome.FAILED : Outcome.UNKNOWN, e.toString()));
            return false;
        }
    }

    private void order(String sql, AtomicInteger accepted) {
        try (Session session = connect()) {
            accepted.addAndGet(session.truth(sql) ? 1 : 0);
        } catch (SQLException e) {
            checkError(e);
        }
    }

    private Session connect() throws SQLException {
        return cluster.nodes().get(random.nextInt(cluster.nodes().size())).connect("postgres", 2, 20);
    }

    private boolean isRefusal(String state) {
        return REFUSED.contains(state) || (work == Work.RELOADS_WITH_NEW_SERVER && state.equals("42883"));
    }

    private void checkError(SQLException e) {
        String state = String.valueOf(e.getSQLState());
        if (!isRefusal(state) && !UNKNOWN.matcher(state).matches()) {
            problems.add("unexpected error: " + state + " " + e.getMessage());
        }
    }

    private List<Call> calls(Outcome outcome) {
        return calls.stream().filter(call -> call.outcome() == outcome).toList();
    }

    /** Waits until the calls in progress have ended. */
    void stop() throws InterruptedException {
        stopped.countDown();
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Stops the operators after the fault was repaired, and checks the members and the history. */
    List<Violation> finish() throws InterruptedException {
        if (work == Work.NONE) {
            return List.of();
        }
        stop();
        try {
            check.awaitSameConfiguration(before, work == Work.RESTARTS);
            problems.addAll(
                    check.read("the history is known", before::continued).contradictions(calls));
        } catch (AssertionError e) {
            problems.add(e.getMessage() + (e.getCause() == null ? "" : "; " + e.getCause()));
        }
        return problems.isEmpty()
                ? List.of()
                : List.of(new Violation(
                        "configuration",
                        Stream.concat(problems.stream(), calls.stream().map(Call::toString))
                                .collect(Collectors.joining("\n"))));
    }

    /** What the operators have done, for the report. */
    String evidence() {
        return String.format(
                "changes of the configuration: %d ok, %d failed, %d unknown; rolling restarts: %d ordered, %d canceled",
                calls(Outcome.OK).size(),
                calls(Outcome.FAILED).size(),
                calls(Outcome.UNKNOWN).size(),
                restarts.get(),
                cancels.get());
    }
}
