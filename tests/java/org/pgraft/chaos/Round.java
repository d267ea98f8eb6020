package org.pgraft.chaos;

import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Random;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Injects one fault while clients run, waits for the cluster to recover, and checks all responses. */
public final class Round {
    /** Calls that must succeed before the fault is injected. */
    private static final int WARM_UP = 30;

    private static final long AFTER_RECOVERY_MILLIS = 1_500;
    /** Client numbers from here on are used for the final reads. */
    private static final int FINAL_READER = 1_000;

    private final int number;
    private final ChaosCluster cluster;
    private final Fault fault;
    private final Duration recoveryLimit;
    private final Random random;
    private final Keys keys;
    private final History history = new History();
    private final List<Violation> violations = new ArrayList<>();
    private final Map<String, Map<String, String>> stores = new HashMap<>();
    private OptionalDouble recovery = OptionalDouble.empty();
    private String counter;
    private String evidence = "the fault did not end";
    private boolean effective;
    private Operator operator;
    private Workload workload;

    /** @param recoveryLimit time limit for a majority to accept writes after the fault */
    public Round(int number, ChaosCluster cluster, Fault fault, Duration recoveryLimit, Random random) {
        this.number = number;
        this.cluster = cluster;
        this.fault = fault;
        this.recoveryLimit = recoveryLimit;
        this.random = random;
        this.keys = new Keys(number);
    }

    public RoundResult run() throws InterruptedException {
        StatusSampler sampler = new StatusSampler(cluster);
        try (sampler) {
            Injection injection = injectFault(sampler);
            evidence = injection.description();
            converge();
            evidence = injection.verify() + operator;
            effective = true;
            violations.addAll(injection.violations());
            checkStores();
        } catch (Injection.NoEffect e) {
            evidence = e.getMessage();
        } catch (InterruptedException e) {
            throw e;
        } catch (Exception | AssertionError e) {
            violations.add(new Violation("round", "the round was aborted: " + e));
        } finally {
            if (workload != null) {
                workload.close();
            }
        }
        violations.addAll(RegisterChecker.check(history.operations()));
        violations.addAll(RevisionChecker.check(history.operations()));
        violations.addAll(ProgressChecker.check(sampler.samples()));
        violations.addAll(cluster.leases().check());
        violations.addAll(cluster.checkLogs(fault.crashesProcesses()));
        history.unexpectedErrors().forEach(error -> violations.add(new Violation("unexpected error", error)));
        return new RoundResult(number, fault.name(), effective, evidence, recovery, List.copyOf(violations), history);
    }

    /** Injects the fault and ends it, while clients run. */
    private Injection injectFault(StatusSampler sampler) throws Exception {
        Random clients = new Random(random.nextLong());
        workload = new Workload(cluster.nodes(), keys, clients, history, revision());
        cluster.setWorkload(workload);
        try {
            Await.until("the clients have started", () -> history.count(Operation.Outcome.OK) >= WARM_UP);
            long duration = fault.duration(random).toMillis();
            operator = Operator.prepare(cluster, fault.allowedTasks(), random);
            operator.extraNode().ifPresent(sampler::include);
            Injection injection = fault.inject(cluster, random);
            try {
                operator.start();
                Thread.sleep(duration);
            } finally {
                injection.heal();
                operator.stop();
            }
            recovery = Recovery.measure(cluster.nodes(), keys);
            if (recovery.isEmpty() || recovery.getAsDouble() > recoveryLimit.toSeconds()) {
                violations.add(new Violation(
                        "liveness",
                        "no majority accepted a write within " + recoveryLimit.toSeconds() + " s after the fault"));
            }
            Thread.sleep(AFTER_RECOVERY_MILLIS);
            operator.finishMembership();
            violations.addAll(operator.violations());
            return injection;
        } finally {
            workload.stopWriting();
        }
    }

    /** Reads the revision of the store. Retries while there is no leader. */
    private long revision() throws InterruptedException {
        long[] revision = new long[1];
        Await.until("the revision can be read", () -> {
            revision[0] = cluster.nodes().get(0).number("SELECT pgraft_kv_revision()");
            return true;
        });
        return revision[0];
    }

    /** Waits until all stores are equal, and reads each key through each node. */
    private void converge() throws Exception {
        for (TestNode node : cluster.nodes()) {
            Await.until(node + " has caught up", () -> node.truth("SELECT pgraft_log_sync_with_leader()"));
        }
        TestCluster.assertSameStores(cluster.nodes());
        for (TestNode node : cluster.nodes()) {
            Await.until("reads on " + node, () -> {
                readAll(node);
                return true;
            });
        }
    }

    private void readAll(TestNode node) throws SQLException {
        int reader = FINAL_READER + node.number();
        try (Session session = Client.open(node)) {
            for (String key : keys.registers()) {
                Client.read(reader, node, session, key, history);
            }
            counter = Client.read(reader, node, session, keys.counter(), history);
            session.run("SET pgraft.read_consistency = local");
            Map<String, String> store = new HashMap<>();
            for (List<String> row : session.rows("SELECT key, value FROM pgraft_kv_list(?)", keys.oncePrefix())) {
                store.put(row.get(0), row.get(1));
            }
            stores.put(node.name(), store);
        }
    }

    private void checkStores() throws InterruptedException {
        List<LockInterval> locks = workload.lockIntervals();
        violations.addAll(LockChecker.check(locks));
        Map<String, List<Watcher.Change>> changes = workload.watchedChanges(cluster.nodes(), revision());
        violations.addAll(WatchChecker.check(changes, history.operations(), keys.fenced()));
        evidence += "; " + locks.size() + " locks, "
                + changes.values().stream().mapToInt(List::size).sum() + " changes received by " + changes.size()
                + " watchers";
        violations.addAll(AcknowledgedWritesChecker.check(
                history.operations().stream()
                        .filter(operation -> operation.key().startsWith(keys.oncePrefix()))
                        .toList(),
                stores));
        violations.addAll(CounterChecker.check(
                history.operations().stream()
                        .filter(operation -> operation.key().equals(keys.counter()))
                        .toList(),
                counter));
    }
}
