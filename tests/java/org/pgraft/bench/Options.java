package org.pgraft.bench;

import java.util.Arrays;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Options of the measurements.
 *
 * @param seconds duration of each run
 * @param repetitions number of runs; the result is their median
 * @param outages number of killed servers in each measurement of outages; if empty, each measurement has its own
 *     default
 * @param parts parts of the table to measure; empty for all
 * @param causes causes of failovers to measure
 * @param settings additional server settings
 */
record Options(
        double seconds,
        int repetitions,
        OptionalInt outages,
        Set<String> parts,
        Set<Cause> causes,
        Map<String, String> settings) {
    /** Options from the system properties {@code pgraft.bench.*}. */
    static Options given() {
        Integer outages = Integer.getInteger("pgraft.bench.outages");
        return new Options(
                Double.parseDouble(System.getProperty("pgraft.bench.seconds", "5")),
                Integer.getInteger("pgraft.bench.repetitions", 3),
                outages == null ? OptionalInt.empty() : OptionalInt.of(outages),
                names("pgraft.bench.parts"),
                Cause.named(names("pgraft.bench.causes")),
                Arrays.stream(System.getProperty("pgraft.bench.settings", "").split(";"))
                        .filter(setting -> !setting.isBlank())
                        .map(setting -> setting.split("=", 2))
                        .collect(Collectors.toUnmodifiableMap(setting -> setting[0], setting -> setting[1])));
    }

    private static Set<String> names(String property) {
        return Arrays.stream(System.getProperty(property, "").split(","))
                .filter(name -> !name.isBlank())
                .collect(Collectors.toUnmodifiableSet());
    }

    /** The number of runs for a measurement that has its own default. */
    int repetitions(int standard) {
        return Integer.getInteger("pgraft.bench.repetitions", standard);
    }

    /** Whether a part is to be measured. */
    boolean wants(String part) {
        return parts.isEmpty() || parts.contains(part);
    }

    /** Describes the runs for the report. */
    String runs() {
        return "Medians of " + repetitions + " runs of " + Row.figure(seconds) + " s each.";
    }
}
