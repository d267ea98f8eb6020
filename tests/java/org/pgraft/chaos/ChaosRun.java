package org.pgraft.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Assumptions;
import org.pgraft.harness.BackendKind;

/** Runs rounds on a cluster that is replaced after a number of rounds, and after each failure. */
public final class ChaosRun {
    private static final int ROUNDS_PER_CLUSTER = 20;

    private final Options options;
    private final Random random;
    private final List<Fault> supported;
    private final List<Fault> scheduled = new ArrayList<>();
    private final Report report;
    private ChaosCluster cluster;
    private int roundsOnCluster;
    private int rounds;

    private ChaosRun(Options options) {
        this.options = options;
        this.random = new Random(options.seed());
        this.supported = new ArrayList<>(Faults.named(options.faults()));
        this.report = new Report(options, BackendKind.current().toString());
    }

    /** Runs the rounds, writes the report, and fails if a round failed. */
    public static void run(Options options) throws Exception {
        System.out.println("seed " + options.seed() + ": " + options.command());
        new ChaosRun(options).run();
    }

    private void run() throws Exception {
        Files.createDirectories(options.directory());
        Path file = options.directory().resolve("report.md");
        Files.deleteIfExists(file);
        long end = System.nanoTime() + options.time().toNanos();
        try {
            schedule();
            while (!scheduled.isEmpty() && System.nanoTime() < end) {
                Fault fault = scheduled.remove(0);
                prepare(fault);
                if (isSupported(fault)) {
                    runRound(fault);
                }
                if (scheduled.isEmpty() && !options.once()) {
                    schedule();
                }
            }
        } finally {
            closeCluster();
            report.notReached(supported.stream().map(Fault::name).toList());
            Files.writeString(file, report.text());
            System.out.println(report.text());
            System.out.println("seed " + options.seed() + "; report: " + options.directory());
        }
        Assumptions.assumeFalse(report.empty(), "no fault is supported on this machine");
        List<String> failures = report.failures();
        Assertions.assertTrue(
                failures.isEmpty(),
                () -> failures.size() + " rounds failed, seed " + options.seed() + ":\n"
                        + failures.stream().collect(Collectors.joining("\n")) + "\nRepeat with: " + options.command());
    }

    /** Schedules each fault once. Faults that need the same injectors run on the same cluster. */
    private void schedule() {
        List<Fault> shuffled = new ArrayList<>(supported);
        Collections.shuffle(shuffled, random);
        Map<Set<Injector>, List<Fault>> sets = new LinkedHashMap<>();
        shuffled.forEach(fault -> sets.computeIfAbsent(fault.injectors(), none -> new ArrayList<>())
                .add(fault));
        sets.values().forEach(scheduled::addAll);
    }

    private void prepare(Fault fault) throws Exception {
        if (cluster != null
                && (roundsOnCluster >= ROUNDS_PER_CLUSTER
                        || !cluster.injectors().equals(fault.injectors()))) {
            closeCluster();
        }
        if (cluster == null) {
            cluster = ChaosCluster.open(options.nodes(), random.nextBoolean(), fault.injectors());
            roundsOnCluster = 0;
        }
    }

    private boolean isSupported(Fault fault) {
        fault.obstacle(cluster.testCluster()).ifPresent(why -> {
            System.out.println("skipped: " + fault.name() + ": " + why);
            report.skip(fault, why);
            supported.remove(fault);
        });
        return supported.contains(fault);
    }

    private void runRound(Fault fault) throws Exception {
        rounds++;
        roundsOnCluster++;
        RoundResult result = new Round(rounds, cluster, fault, options.recovery(), new Random(random.nextLong())).run();
        report.add(result);
        System.out.println(result);
        if (result.failed()) {
            save(result);
            closeCluster();
        }
    }

    private void save(RoundResult result) throws IOException {
        Path directory = options.directory().resolve("seed-" + options.seed() + "-round-" + result.number());
        cluster.save(directory);
        Files.writeString(directory.resolve("history.txt"), result.history().describe());
        Files.writeString(
                directory.resolve("violations.txt"),
                result + "\n"
                        + result.violations().stream()
                                .map(violation -> violation + "\n")
                                .collect(Collectors.joining()));
        System.out.println("history and server logs: " + directory);
    }

    private void closeCluster() {
        if (cluster != null) {
            cluster.close();
            cluster = null;
        }
    }
}
