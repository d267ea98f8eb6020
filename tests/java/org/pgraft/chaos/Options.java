package org.pgraft.chaos;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.junit.jupiter.api.Assumptions;

/**
 * Options of a run.
 *
 * @param seed determines faults, targets, durations and calls, but not the scheduling of threads
 * @param time no round starts after this time
 * @param faults names of the faults; empty for all
 * @param once whether each fault is injected only once
 * @param recovery time limit for a majority to accept writes after a fault
 * @param directory directory of the report and the logs of failed rounds
 */
public record Options(
        long seed, int nodes, Duration time, List<String> faults, boolean once, Duration recovery, Path directory) {
    /** Names of faults of the database start with this. */
    public static final String DATABASE = "database_";

    private static final String PREFIX = "pgraft.chaos.";

    /**
     * Options from the system properties that "make chaos" sets.
     *
     * @param database whether to return the options for faults of the database, instead of those for pgraft's store
     */
    public static Options fromProperties(boolean database) {
        String names = System.getProperty(PREFIX + "faults", "");
        List<String> all = names.isEmpty() ? List.of() : List.of(names.split(","));
        List<String> faults = all.stream()
                .filter(name -> name.startsWith(DATABASE) == database)
                .toList();
        Assumptions.assumeTrue(all.isEmpty() || !faults.isEmpty(), "the selected faults belong to another test");
        return new Options(
                Long.getLong(PREFIX + "seed", ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE)),
                Integer.getInteger(PREFIX + "nodes", 3),
                Duration.ofSeconds(Long.getLong(PREFIX + "seconds", 600)),
                faults,
                false,
                Duration.ofSeconds(Long.getLong(PREFIX + "recovery", database ? 30 : 10)),
                directory(database ? "chaos-database" : "chaos"));
    }

    /** A short, repeatable run with the given faults, on a machine that may be busy. */
    public static Options brief(long seed, String... faults) {
        return new Options(
                seed,
                3,
                Duration.ofMinutes(10),
                List.of(faults),
                true,
                Duration.ofSeconds(30),
                directory(faults[0].startsWith(DATABASE) ? "chaos-brief-database" : "chaos-brief"));
    }

    /** Each of the given faults once, without a mutation. */
    public static Options control(long seed, String... faults) {
        return new Options(
                seed,
                3,
                Duration.ofMinutes(9),
                List.of(faults),
                true,
                Duration.ofSeconds(30),
                directory("chaos-control"));
    }

    private static Path directory(String name) {
        return Path.of(System.getProperty("pgraft.test.logs", "target/cluster-logs"))
                .resolveSibling(name);
    }

    /** Command that repeats the run. */
    public String command() {
        return "make chaos SEED=" + seed + " NODES=" + nodes + " SECONDS=" + time.toSeconds()
                + " RECOVERY=" + recovery.toSeconds()
                + (faults.isEmpty() ? "" : " FAULTS=" + String.join(",", faults));
    }
}
