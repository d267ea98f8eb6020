package org.pgraft.chaos.database;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Assertions;
import org.pgraft.chaos.Options;
import org.pgraft.chaos.Report;
import org.pgraft.chaos.RoundResult;
import org.pgraft.faults.FaultyDisk;
import org.pgraft.harness.BackendKind;
import org.pgraft.harness.Build;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.JoinedCluster;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.TestNode;

/** Runs rounds on a cluster that is replaced after each failure. */
public final class DatabaseChaosRun {
    /** Power failures need fsync, which the tests turn off otherwise. */
    private static final Map<String, String> SETTINGS =
            Map.of("max_prepared_transactions", "20", "pgraft.log_level", "info", "fsync", "on");

    private final Options options;

    /** Creates servers, without starting them. */
    private final Callable<FailoverCluster> servers;

    private final Random random;
    private final Report report;
    private final List<RoundFaults> scheduled = new ArrayList<>();
    private FailoverCluster cluster;
    private boolean hasRelays;
    private boolean restarts;
    private final List<RoundResult> results = new ArrayList<>();

    private DatabaseChaosRun(Options options, Callable<FailoverCluster> servers) {
        this.options = options;
        this.servers = servers;
        this.random = new Random(options.seed());
        this.report = new Report(options, BackendKind.current().toString());
    }

    /** Runs the rounds, writes the report, and fails if a round failed. */
    public static void run(Options options) throws Exception {
        run(options, cluster -> {});
    }

    /** As above. {@code prepare} receives each cluster before its first start. */
    static void run(Options options, Consumer<FailoverCluster> prepare) throws Exception {
        List<RoundResult> results = new DatabaseChaosRun(options, () -> {
                    FailoverCluster cluster = JoinedCluster.installed(options.nodes(), SETTINGS);
                    prepare.accept(cluster);
                    return cluster;
                })
                .run();
        List<String> failures = results.stream()
                .filter(RoundResult::failed)
                .map(RoundResult::toString)
                .toList();
        Assertions.assertTrue(
                failures.isEmpty(),
                () -> failures.size() + " rounds failed, seed " + options.seed() + ":\n" + String.join("\n", failures)
                        + "\nRepeat with: " + options.command());
    }

    /**
     * Runs the rounds on a build, writes the report, and returns the results. The harness forms the cluster, so the
     * faults of {@link MemberCommands} are not possible.
     */
    public static List<RoundResult> rounds(Options options, Build build) throws Exception {
        return new DatabaseChaosRun(
                        options,
                        () -> FailoverCluster.prepared(options.nodes(), FailoverCluster.Data.SAME, SETTINGS, build))
                .run();
    }

    private List<RoundResult> run() throws Exception {
        System.out.println("seed " + options.seed() + ": " + options.command());
        Files.createDirectories(options.directory());
        long end = System.nanoTime() + options.time().toNanos();
        schedule();
        List<String> names = scheduled.stream().map(RoundFaults::toString).toList();
        try {
            while (!scheduled.isEmpty() && System.nanoTime() < end) {
                runRound(scheduled.remove(0));
                if (scheduled.isEmpty() && !options.once()) {
                    schedule();
                }
            }
        } finally {
            close();
            report.notReached(names);
            Files.writeString(options.directory().resolve("report.md"), report.text());
            System.out.println(report.text());
        }
        return results;
    }

    private void schedule() {
        scheduled.addAll(RoundFaults.named(options.faults(), random));
        Collections.shuffle(scheduled, random);
    }

    private void runRound(RoundFaults fault) throws Exception {
        if (hasRelays != fault.needsRelays()) {
            close();
            hasRelays = fault.needsRelays();
        }
        if (cluster == null) {
            cluster = servers.call();
            for (TestNode node : cluster.nodes()) {
                FaultyDisk.installForServer(node);
            }
            LastingFault.prepare(cluster.nodes(), hasRelays);
            cluster.form();
        }
        Optional<String> obstacle = fault.obstacle(cluster);
        if (obstacle.isPresent()) {
            System.out.println("skipped: " + fault + ": " + obstacle.get());
            return;
        }
        RoundResult result = new DatabaseRound(
                        results.size() + 1, cluster, work(fault), options.recovery(), new Random(random.nextLong()))
                .run(fault);
        results.add(result);
        report.add(result);
        System.out.println(result);
        if (result.failed()) {
            save(result);
            close();
        }
    }

    /** Faults must also hit a cluster in which all servers run. Mutation tests need their faults undisturbed. */
    private ConfigOperators.Work work(RoundFaults fault) {
        if (options.once()) {
            return ConfigOperators.Work.NONE;
        }
        restarts = !restarts && fault.allowsRestarts();
        if (fault.fault() == DatabaseFault.REPLACE) {
            return ConfigOperators.Work.RELOADS_WITH_NEW_SERVER;
        }
        return restarts ? ConfigOperators.Work.RESTARTS : ConfigOperators.Work.RELOADS;
    }

    private void save(RoundResult result) throws Exception {
        Path directory = options.directory().resolve("seed-" + options.seed() + "-round-" + result.number());
        LogsOnFailure.save(cluster.cluster(), directory);
        Files.writeString(directory.resolve("history.txt"), result.history().describe());
        String violations = result + "\n"
                + result.violations().stream().map(each -> each + "\n").collect(Collectors.joining());
        Files.writeString(directory.resolve("violations.txt"), violations);
        System.out.println(violations + "history and server logs: " + directory);
    }

    private void close() {
        if (cluster != null) {
            cluster.cluster().close();
            cluster = null;
        }
    }
}
