package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Collectors;

/** Prints the results, saves them in the build directory, and updates the documentation if requested. */
final class Report {
    private static final Path DOCUMENT = Path.of("tests/bench/README.md");
    private static final Path PICTURES = Path.of("tests/bench/images");
    private static final Path SITE_PICTURES = Path.of("docs/images");
    private static final String BEGIN = "<!-- what make bench%s WRITE_DOCS=1 writes -->\n";
    private static final String END = "<!-- up to here -->\n";
    private static final String HEAD = """
        | What | Target | pgraft | Compared with | Ratio | Reached |
        |---|---|---|---|---|---|
        """;

    private Report() {}

    /** Directory of the report and the pictures. */
    static Path directory() {
        return Path.of(System.getProperty("pgraft.bench.output", "target/bench"));
    }

    /**
     * Directory of the results that later reports of the same part use again. Those in the documentation are part of
     * the source.
     */
    static Path results(String part) {
        return writesDocument() ? published(part) : directory().resolve(part);
    }

    /** Directory of the results that the documentation shows. */
    static Path published(String part) {
        return Path.of("tests/bench", part);
    }

    private static boolean writesDocument() {
        return Boolean.getBoolean("pgraft.bench.docs");
    }

    static String line(Row row) {
        String reached = row.reached() == null ? "" : row.reached() ? "yes" : "**no**";
        return "| " + String.join(" | ", row.what(), row.target(), row.ours(), row.other(), row.ratio(), reached)
                + " |";
    }

    /**
     * Writes a report.
     *
     * @param part the part of the measurements that has a report of its own; empty for the common report of all others
     * @param conditions describes the machine and the runs
     * @param rows rows of the table, see {@link #line}
     */
    static void write(
            String part, String conditions, List<String> rows, List<Curve> curves, List<? extends Picture> pictures)
            throws IOException, InterruptedException {
        String table = conditions + "\n\n" + (rows.isEmpty() ? "" : HEAD + String.join("\n", rows) + "\n");
        String text = table + curves.stream().map(curve -> "\n" + curve.table()).collect(Collectors.joining());
        System.out.println("\n" + text);
        Files.createDirectories(directory());
        Files.writeString(directory().resolve((part.isEmpty() ? "report" : part) + ".md"), text);
        boolean drawn = true;
        for (Picture picture : pictures) {
            drawn = drawn && picture.draw(directory());
        }
        System.out.println("the report is in " + directory().toAbsolutePath());
        if (writesDocument()) {
            StringBuilder links = new StringBuilder();
            for (Picture picture : drawn ? pictures : List.<Picture>of()) {
                Files.createDirectories(PICTURES);
                // A picture that the website also shows stays in its directory.
                Path onSite = SITE_PICTURES.resolve(picture.file());
                Path file = Files.exists(onSite) ? onSite : PICTURES.resolve(picture.file());
                Files.copy(directory().resolve(picture.file()), file, StandardCopyOption.REPLACE_EXISTING);
                Path link = DOCUMENT.getParent().relativize(file);
                links.append("\n![")
                        .append(picture.text())
                        .append("](")
                        .append(link)
                        .append(")\n");
            }
            intoDocument(String.format(BEGIN, part.isEmpty() ? "" : " PARTS=" + part), table + links);
        }
    }

    private static void intoDocument(String mark, String text) throws IOException {
        String document = Files.readString(DOCUMENT);
        int begin = document.indexOf(mark);
        int end = document.indexOf(END, Math.max(begin, 0));
        if (begin < 0 || end < 0) {
            throw new IllegalStateException(DOCUMENT + " has no place for the table");
        }
        Files.writeString(
                DOCUMENT, document.substring(0, begin + mark.length()) + "\n" + text + "\n" + document.substring(end));
    }
}
