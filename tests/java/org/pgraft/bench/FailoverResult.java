package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The result for one cause of failovers. Each cause has its own file, so a report can combine several runs. The results
 * of Patroni have separate files, because they take hours and remain valid when pgraft changes.
 *
 * @param label name of the cause
 * @param conditions date, machine and versions
 * @param rows rows of the table
 * @param seconds times without commits, by software
 */
record FailoverResult(String label, String conditions, List<String> rows, Map<String, List<Double>> seconds) {
    /** The key of Patroni's times. */
    static final String PATRONI = "Patroni";

    private static final String ROW = "|";

    private static Path file(Path directory, Cause cause) {
        return directory.resolve(cause + ".txt");
    }

    /** The directory for the results of Patroni, below that for the results of pgraft. */
    static Path patroniDirectory(Path directory) {
        return directory.resolve("patroni");
    }

    /** Replaces the earlier result for this cause. */
    void save(Path directory, Cause cause) throws IOException {
        List<String> lines = new ArrayList<>(List.of(label, conditions));
        lines.addAll(rows);
        seconds.forEach((software, times) -> lines.add(software
                + times.stream()
                        .map(time -> String.format(Locale.ROOT, " %.2f", time))
                        .collect(Collectors.joining())));
        Files.createDirectories(directory);
        Files.write(file(directory, cause), lines);
    }

    /** The saved results for all causes. */
    static List<FailoverResult> all(Path directory) throws IOException {
        List<FailoverResult> found = new ArrayList<>();
        for (Cause cause : Cause.values()) {
            read(directory, cause).ifPresent(found::add);
        }
        return found;
    }

    /** The last result of Patroni in a directory of results, or else the published one. */
    static Optional<FailoverResult> ofPatroni(Path directory, Cause cause) throws IOException {
        Optional<FailoverResult> own = read(patroniDirectory(directory), cause);
        return own.isPresent() ? own : read(patroniDirectory(Report.published(Failovers.PART)), cause);
    }

    private static Optional<FailoverResult> read(Path directory, Cause cause) throws IOException {
        Path file = file(directory, cause);
        return Files.exists(file) ? Optional.of(parse(Files.readAllLines(file))) : Optional.empty();
    }

    private static FailoverResult parse(List<String> lines) {
        List<String> rows = new ArrayList<>();
        Map<String, List<Double>> seconds = new LinkedHashMap<>();
        for (String line : lines.subList(2, lines.size())) {
            if (line.startsWith(ROW)) {
                rows.add(line);
            } else {
                String[] words = line.split(" ");
                seconds.put(
                        words[0],
                        Arrays.stream(words).skip(1).map(Double::valueOf).toList());
            }
        }
        return new FailoverResult(lines.get(0), lines.get(1), rows, seconds);
    }

    /** Writes a report with the saved results for all causes. */
    static void report() throws IOException, InterruptedException {
        Path directory = Report.results(Failovers.PART);
        List<FailoverResult> results = new ArrayList<>();
        Map<String, Map<String, List<Double>>> seconds = new LinkedHashMap<>();
        for (Cause cause : Cause.values()) {
            Optional<FailoverResult> ours = read(directory, cause);
            if (ours.isEmpty()) {
                continue;
            }
            results.add(ours.get());
            Map<String, List<Double>> times = new LinkedHashMap<>(ours.get().seconds);
            ofPatroni(directory, cause).ifPresent(patroni -> {
                results.add(patroni);
                times.putAll(patroni.seconds);
            });
            // The picture compares with pgraft.
            if (!times.isEmpty() && cause != Cause.LOWEST_TTL) {
                seconds.put(cause.label, times);
            }
        }
        Report.write(
                Failovers.PART,
                results.stream().map(FailoverResult::source).collect(Collectors.joining("\n")),
                results.stream().flatMap(result -> result.rows.stream()).toList(),
                List.of(),
                seconds.isEmpty()
                        ? List.of()
                        : List.of(new Distribution("failover-times", "Time without commits", seconds)));
    }

    /** The day of the measurement. */
    String date() {
        return conditions.substring(0, conditions.indexOf(','));
    }

    /** The line of the report that describes the run. */
    String source() {
        return "- " + label + ": " + conditions;
    }
}
