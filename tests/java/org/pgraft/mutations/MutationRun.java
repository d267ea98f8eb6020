package org.pgraft.mutations;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Assumptions;
import org.pgraft.chaos.ChaosCluster;
import org.pgraft.chaos.Fault;
import org.pgraft.chaos.Faults;
import org.pgraft.chaos.Options;
import org.pgraft.chaos.Round;
import org.pgraft.chaos.RoundResult;
import org.pgraft.chaos.Violation;
import org.pgraft.chaos.database.DatabaseChaosRun;
import org.pgraft.harness.BackendKind;
import org.pgraft.harness.Build;
import org.pgraft.harness.PatchedBuild;

/** Runs rounds on a build with a mutation until one of the expected checks detects it. */
final class MutationRun {
    private static final int NODES = 3;
    private static final Duration RECOVERY = Duration.ofSeconds(30);
    private static final Path DIRECTORY = Path.of(System.getProperty("pgraft.test.logs", "target/cluster-logs"))
            .resolveSibling("mutations");

    private final Mutation mutation;
    private final List<Fault> faults;
    private final Random random;
    private final List<RoundResult> rounds = new ArrayList<>();
    private ChaosCluster cluster;

    private MutationRun(Mutation mutation, long seed) {
        this.mutation = mutation;
        this.faults = mutation.ofDatabase()
                ? List.of()
                : mutation.faults().stream()
                        .map(name -> Faults.named(List.of(name)).get(0))
                        .toList();
        this.random = new Random(seed);
    }

    /** Fails if no round detects the mutation. Skipped unless the nodes run in network namespaces. */
    static void assertDetected(Mutation mutation, long seed) throws Exception {
        BackendKind backend = BackendKind.current();
        Assumptions.assumeTrue(
                backend == BackendKind.NAMESPACES,
                () -> "not supported by the backend " + backend + "; use PGRAFT_TEST_BACKEND=namespaces as root");
        MutationRun run = new MutationRun(mutation, seed);
        boolean detected = run.detect(PatchedBuild.of(mutation.patch(), Build.plain()));
        report(String.format(
                "%s: %s in round %d: %s",
                mutation, detected ? "detected" : "NOT DETECTED", run.rounds.size(), run.lastViolations()));
        Assertions.assertTrue(
                detected,
                () -> "none of the checks " + mutation.checks() + " detected " + mutation + ":\n"
                        + run.rounds.stream()
                                .map(round -> round + " " + names(round))
                                .collect(Collectors.joining("\n")));
    }

    private boolean detect(Build build) throws Exception {
        return mutation.ofDatabase() ? detectInDatabase(build) : detectInStore(build);
    }

    private boolean detectInDatabase(Build build) throws Exception {
        while (rounds.size() < mutation.rounds()) {
            List<RoundResult> results = DatabaseChaosRun.rounds(
                    Options.control(
                            random.nextInt(1, Integer.MAX_VALUE),
                            mutation.faults().toArray(String[]::new)),
                    build);
            Assertions.assertFalse(results.isEmpty(), "the faults are not supported on this machine");
            rounds.addAll(results);
            if (results.stream().anyMatch(this::isDetected)) {
                return true;
            }
        }
        return false;
    }

    private boolean isDetected(RoundResult result) {
        return result.violations().stream()
                .anyMatch(violation -> mutation.checks().contains(violation.check()));
    }

    private boolean detectInStore(Build build) throws Exception {
        try {
            while (rounds.size() < mutation.rounds()) {
                Fault fault = faults.get(rounds.size() % faults.size());
                open(build, fault);
                RoundResult result =
                        new Round(rounds.size() + 1, cluster, fault, RECOVERY, new Random(random.nextLong())).run();
                System.out.println(mutation + ": " + result);
                rounds.add(result);
                save(result);
                if (isDetected(result)) {
                    return true;
                }
                if (result.failed()) {
                    close();
                }
            }
            return false;
        } finally {
            close();
        }
    }

    private void open(Build build, Fault fault) throws Exception {
        if (cluster != null && !cluster.injectors().equals(fault.injectors())) {
            close();
        }
        if (cluster == null) {
            cluster = ChaosCluster.open(NODES, false, fault.injectors(), build);
        }
        fault.obstacle(cluster.testCluster())
                .ifPresent(why -> Assertions.fail(fault.name() + " is not supported on this machine: " + why));
    }

    private void close() {
        if (cluster != null) {
            cluster.close();
            cluster = null;
        }
    }

    private String lastViolations() {
        if (rounds.isEmpty()) {
            return "";
        }
        RoundResult last = rounds.getLast();
        return names(last) + " by " + last.fault();
    }

    private static String names(RoundResult round) {
        return round.violations().stream()
                .collect(Collectors.groupingBy(Violation::check, Collectors.counting()))
                .toString();
    }

    private void save(RoundResult round) throws IOException {
        Files.createDirectories(DIRECTORY);
        Files.writeString(
                DIRECTORY.resolve(mutation + "-round-" + round.number() + ".txt"),
                round + "\n"
                        + round.violations().stream()
                                .map(violation -> violation + "\n")
                                .collect(Collectors.joining())
                        + round.history().describe());
    }

    private static void report(String line) throws IOException {
        Files.createDirectories(DIRECTORY);
        Files.writeString(
                DIRECTORY.resolve("report.md"),
                "- " + line + "\n",
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
        System.out.println(line);
    }
}
