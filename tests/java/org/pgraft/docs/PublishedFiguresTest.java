package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * The measured figures in the pages are those that the benchmark has written. {@code tests/bench/published} says which
 * row shows which result. With WRITE_DOCS=1, this test updates the rows.
 */
final class PublishedFiguresTest {
    private static final Path RESULTS = Path.of("tests/bench/results.md");
    private static final Path ROWS = Path.of("tests/bench/published");
    private static final Pattern PLACE = Pattern.compile("\\{(other |ratio |)([^}]+)}");

    @Test
    void when_a_page_shows_a_measured_figure_then_it_is_the_result_of_the_benchmark() throws IOException {
        List<String> results = Files.readAllLines(RESULTS);
        for (Map.Entry<Path, List<String>> page : rows().entrySet()) {
            List<String> lines = new ArrayList<>(Files.readAllLines(page.getKey()));
            for (String row : page.getValue()) {
                String shown = only(lines, firstCell(row), page.getKey());
                String wanted = PLACE.matcher(row)
                        .replaceAll(place -> Matcher.quoteReplacement(figure(results, place.group(1), place.group(2))));
                if (Boolean.getBoolean("pgraft.docs.write")) {
                    lines.set(lines.indexOf(shown), wanted);
                    Files.write(page.getKey(), lines);
                } else {
                    assertEquals(wanted, shown, page.getKey() + " is outdated; repeat this test with WRITE_DOCS=1");
                }
            }
        }
    }

    @Test
    void when_the_page_about_performance_has_a_row_with_a_figure_then_the_benchmark_writes_it() throws IOException {
        Path page = Path.of("docs/explanation/performance.md");
        assertEquals(
                rows().get(page).stream().map(PublishedFiguresTest::firstCell).toList(),
                Files.readAllLines(page).stream()
                        .filter(line -> line.matches("\\|.*\\| \\d.*"))
                        .map(PublishedFiguresTest::firstCell)
                        .toList());
    }

    private static Map<Path, List<String>> rows() throws IOException {
        Map<Path, List<String>> pages = new LinkedHashMap<>();
        List<String> rows = null;
        for (String line : Files.readAllLines(ROWS)) {
            if (line.matches("\\[.*]")) {
                rows = new ArrayList<>();
                pages.put(Path.of(line.substring(1, line.length() - 1)), rows);
            } else if (line.startsWith("|")) {
                assertNotNull(rows, "a row without a page");
                rows.add(line);
            }
        }
        return pages;
    }

    /** The columns of a result are: name, target, pgraft, the other value with its source, ratio. */
    private static String figure(List<String> results, String column, String name) {
        List<String> withoutCounts = results.stream()
                .map(line -> line.replaceFirst(" \\(\\d+ outages\\)", ""))
                .toList();
        String[] cells = only(withoutCounts, "| " + name + " |", RESULTS).split("\\|", -1);
        String figure = switch (column) {
            case "other " -> cells[4].replaceFirst(" \\(.*", "");
            case "ratio " -> cells[5].replace(", not resolved", "");
            default -> cells[3];
        };
        assertTrue(figure.matches(" \\d.*"), () -> RESULTS + " lacks " + column + name);
        return figure.strip();
    }

    private static String firstCell(String row) {
        return row.substring(0, row.indexOf('|', 1) + 1);
    }

    private static String only(List<String> lines, String start, Path file) {
        List<String> found =
                lines.stream().filter(line -> line.startsWith(start)).toList();
        assertEquals(1, found.size(), () -> "rows of " + file + " that begin with " + start);
        return found.get(0);
    }
}
