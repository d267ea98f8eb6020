package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The report of a run, in Markdown. */
public final class Report {
    private final Options options;
    private final String backend;
    private final List<RoundResult> rounds = new ArrayList<>();
    private final Map<String, String> skipped = new LinkedHashMap<>();
    private final long begin = System.nanoTime();
    private List<String> missing = List.of();

    public Report(Options options, String backend) {
        this.options = options;
        this.backend = backend;
    }

    public void add(RoundResult round) {
        rounds.add(round);
    }

    void skip(Fault fault, String why) {
        skipped.put(fault.name(), why);
    }

    /** Records the faults that were not injected in time. */
    public void notReached(List<String> possible) {
        missing = possible.stream()
                .filter(name -> rounds.stream().noneMatch(round -> round.fault().equals(name)))
                .toList();
    }

    public boolean empty() {
        return rounds.isEmpty();
    }

    /** One line for each failed round. */
    public List<String> failures() {
        return rounds.stream()
                .filter(RoundResult::failed)
                .map(RoundResult::toString)
                .toList();
    }

    /** The complete report. */
    public String text() {
        StringBuilder text = new StringBuilder("# Faults under load\n\n");
        text.append("Repeat with: `").append(options.command()).append("`\n\n");
        line(
                text,
                "Seed %d, %d nodes (%s), %d s, %d rounds, %d failed.",
                options.seed(),
                options.nodes(),
                backend,
                (System.nanoTime() - begin) / 1_000_000_000,
                rounds.size(),
                failures().size());
        line(
                text,
                "Operations: %d succeeded, %d failed without effect, %d with unknown outcome.",
                count(Operation.Outcome.OK),
                count(Operation.Outcome.FAILED),
                count(Operation.Outcome.UNKNOWN));
        text.append('\n');
        table(text);
        text.append("\n"
                + "Effective: rounds in which the fault had an effect. Recovery: time from the end of the fault"
                + " until writes are accepted, in the Raft part by a majority of the nodes.\n");
        if (!missing.isEmpty()) {
            line(text, "\nNot injected in time: %s.", String.join(", ", missing));
        }
        skipped.forEach((fault, why) -> line(text, "\nSkipped: %s: %s", fault, why));
        for (RoundResult round : rounds) {
            if (round.failed()) {
                line(text, "\n## Seed %d, %s\n", options.seed(), round);
                round.violations().forEach(violation -> line(text, "```\n%s\n```", violation));
            }
        }
        text.append("\n## Rounds\n\n");
        rounds.forEach(round -> line(text, "- %s", round));
        return text.toString();
    }

    private void table(StringBuilder text) {
        text.append("| Fault | Rounds | Effective | Violations | Recovery, median (s) | Recovery, longest (s) |\n");
        text.append("|---|---|---|---|---|---|\n");
        rounds.stream()
                .collect(Collectors.groupingBy(RoundResult::fault, TreeMap::new, Collectors.toList()))
                .forEach((fault, of) -> {
                    double[] recoveries = of.stream()
                            .filter(round -> round.recovery().isPresent())
                            .mapToDouble(round -> round.recovery().getAsDouble())
                            .sorted()
                            .toArray();
                    int count = recoveries.length;
                    line(
                            text,
                            "| %s | %d | %d | %d | %s | %s |",
                            fault,
                            of.size(),
                            of.stream().filter(RoundResult::effective).count(),
                            of.stream()
                                    .mapToInt(round -> round.violations().size())
                                    .sum(),
                            count == 0 ? "none" : seconds((recoveries[(count - 1) / 2] + recoveries[count / 2]) / 2),
                            count == 0 ? "none" : seconds(recoveries[count - 1]));
                });
    }

    private long count(Operation.Outcome outcome) {
        return rounds.stream()
                .mapToLong(round -> round.history().count(outcome))
                .sum();
    }

    private static String seconds(double value) {
        return String.format(Locale.ROOT, "%.1f", value);
    }

    private static void line(StringBuilder text, String format, Object... arguments) {
        text.append(String.format(Locale.ROOT, format, arguments)).append('\n');
    }
}
