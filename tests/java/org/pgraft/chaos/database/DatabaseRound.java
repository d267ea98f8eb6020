package org.pgraft.chaos.database;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Random;
import java.util.concurrent.Callable;
import org.pgraft.chaos.LogChecker;
import org.pgraft.chaos.RoundResult;
import org.pgraft.chaos.Violation;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/**
 * Injects one fault while clients run transactions, waits until the cluster has recovered, and checks all answers and
 * the data.
 */
final class DatabaseRound {
    private static final int WARM_UP = 30;
    private static final int AFTER_RECOVERY = 50;

    /** Name of the check that reports a slow recovery. */
    private static final String LIVENESS = "liveness";

    private final int number;
    private final FailoverCluster cluster;
    private final Duration recoveryLimit;
    private final Random random;
    private final ConfigOperators operators;
    private final TransactionHistory history = new TransactionHistory();
    private final List<Violation> violations = new ArrayList<>();
    private final Map<TestNode, Integer> checkedLength = new HashMap<>();
    private OptionalDouble recovery = OptionalDouble.empty();

    /** @param recoveryLimit time limit for the first commit after the fault */
    DatabaseRound(
            int number, FailoverCluster cluster, ConfigOperators.Work work, Duration recoveryLimit, Random random) {
        this.number = number;
        this.cluster = cluster;
        this.recoveryLimit = recoveryLimit;
        this.random = random;
        operators = new ConfigOperators(cluster, work, new Random(random.nextLong()));
    }

    RoundResult run(RoundFaults faults) throws InterruptedException {
        DatabaseFault fault = faults.fault();
        return run(
                faults.toString(),
                fault == DatabaseFault.FULL_DISK,
                () -> faults.lasting().isPresent()
                        ? injectDuring(faults.lasting().get(), fault)
                        : fault.inject(cluster, random));
    }

    /** Runs an operation in place of a fault. It returns what it has done. */
    RoundResult run(String name, Callable<String> operation) throws InterruptedException {
        return run(name, false, operation);
    }

    /** The longest time between two acknowledged writes, in seconds. */
    double longestGap() {
        return history.longestGap();
    }

    private RoundResult run(String name, boolean crashes, Callable<String> fault) throws InterruptedException {
        String evidence = "the fault did not end";
        cluster.nodes().forEach(node -> checkedLength.put(node, node.log().length()));
        try {
            try (Session session = cluster.connect()) {
                Contents.reset(session);
            }
            cluster.awaitReplay();
            DatabaseWorkload workload = new DatabaseWorkload(cluster, random, history);
            try {
                awaitWrites(WARM_UP);
                operators.start();
                evidence = fault.call();
                cluster.repair();
                long repaired = System.nanoTime();
                awaitWrites(1);
                recovery = OptionalDouble.of((System.nanoTime() - repaired) / 1e9);
                if (recovery.getAsDouble() > recoveryLimit.toSeconds()) {
                    violations.add(new Violation(
                            LIVENESS, "no commit within " + recoveryLimit.toSeconds() + " s after the fault"));
                }
                violations.addAll(operators.finish());
                awaitStandbys();
                awaitWrites(AFTER_RECOVERY);
            } finally {
                operators.stop();
                workload.stop();
            }
            evidence += String.format(", %.1f s without commits; %s", history.longestGap(), operators.evidence());
            checkData();
        } catch (InterruptedException e) {
            throw e;
        } catch (Exception | AssertionError e) {
            violations.add(new Violation("round", "the round was aborted: " + e));
        }
        for (TestNode node : cluster.nodes()) {
            violations.addAll(LogChecker.check(node.name(), node.log().substring(checkedLength.get(node)), crashes));
        }
        history.unexpectedErrors().stream()
                .distinct()
                .forEach(error -> violations.add(new Violation("unexpected error", error)));
        return new RoundResult(number, name, true, evidence, recovery, List.copyOf(violations), history);
    }

    /** Injects the fault during a lasting fault. Clients must commit again before anything is repaired. */
    private String injectDuring(LastingFault lasting, DatabaseFault fault) throws Exception {
        LastingFault.Active active = lasting.begin(cluster, random);
        try {
            awaitWrites(1);
            TestNode before = cluster.primary();
            String evidence = active.description() + ", " + fault.inject(cluster, random);
            try {
                if (fault != DatabaseFault.KILL_STANDBY) {
                    cluster.successorOf(before);
                }
                // Each client can still have an answer from before the fault.
                awaitWrites(DatabaseWorkload.writers(cluster) + 1);
            } catch (AssertionError e) {
                violations.add(new Violation(LIVENESS, "no commits while the fault lasts (" + evidence + "): " + e));
            }
            return evidence;
        } finally {
            active.end().close();
        }
    }

    /** Clients continue meanwhile, and their answers are checked also if a server does not come back. */
    private void awaitStandbys() throws InterruptedException {
        try {
            cluster.awaitStreaming();
        } catch (AssertionError e) {
            violations.add(new Violation("standbys", e.getMessage()));
        }
    }

    private void awaitWrites(int more) throws InterruptedException {
        int wanted = history.writes() + more;
        Await.until(more + " further writes are acknowledged", () -> history.writes() >= wanted);
    }

    private void checkData() throws Exception {
        try (Session session = cluster.connect()) {
            // clients whose PREPARE TRANSACTION had an unknown outcome
            for (List<String> row : session.rows("SELECT gid FROM pg_prepared_xacts")) {
                session.run("ROLLBACK PREPARED '" + row.get(0) + "'");
            }
            violations.addAll(TransactionChecker.check(history.transactions(), Contents.read(session)));
        }
        if (violations.stream().allMatch(each -> each.check().equals(LIVENESS))) {
            cluster.assertSameData();
        }
    }
}
