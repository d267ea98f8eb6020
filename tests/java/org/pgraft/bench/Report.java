package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/** Prints the results, and saves them in the build directory. */
final class Report {
    private static final String HEAD = """
        | What | Target | pgraft | Compared with | Ratio | Reached |
        |---|---|---|---|---|---|
        """;

    private Report() {}

    /** Directory of the reports and the pictures. */
    static Path directory() {
        return Path.of(System.getProperty("pgraft.bench.output", "target/bench"));
    }

    static String line(Row row) {
        String reached = row.reached() == null ? "" : row.reached() ? "yes" : "**no**";
        return "| " + String.join(" | ", row.what(), row.target(), row.ours(), row.other(), row.ratio(), reached)
                + " |";
    }

    /**
     * Writes a report.
     *
     * @param part the name of the report
     * @param conditions describes the machine and the runs
     * @param rows rows of the table, see {@link #line}
     */
    static void write(String part, String conditions, List<String> rows, List<Curve> curves, List<Plot> plots)
            throws IOException, InterruptedException {
        String text = "## " + part + "\n\n" + conditions + "\n\n"
                + (rows.isEmpty() ? "" : HEAD + String.join("\n", rows) + "\n")
                + curves.stream().map(curve -> "\n" + curve.table()).collect(Collectors.joining());
        System.out.println("\n" + text);
        Files.createDirectories(directory());
        Files.writeString(directory().resolve(part + ".md"), text);
        for (Plot plot : plots) {
            if (!plot.draw(directory())) {
                System.out.println(plot.name() + " is not drawn, because gnuplot is not installed");
            }
        }
        System.out.println("the report is in " + directory().toAbsolutePath());
    }
}
