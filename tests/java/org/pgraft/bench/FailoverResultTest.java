package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The report combines the last results for all causes. */
final class FailoverResultTest {
    private static FailoverResult result(Cause cause, String date, double... seconds) {
        List<Double> times = DoubleStream.of(seconds).boxed().toList();
        String row =
                "| " + cause.label + " (" + seconds.length + " outages, " + date + "), median |  | 1.50 s |  |  |  |";
        return new FailoverResult(cause.label, date + ", 2 cores", List.of(row), Map.of("pgraft", times));
    }

    @Test
    void when_a_cause_is_measured_again_then_the_results_for_the_others_remain(@TempDir Path directory)
            throws IOException {
        FailoverResult switchover = result(Cause.SWITCHOVER, "2026-12-20", 1.25, 1.5);
        FailoverResult again = result(Cause.KILL, "2026-12-21", 1.5, 28.9, 0.05);
        switchover.save(directory, Cause.SWITCHOVER);
        result(Cause.KILL, "2026-12-20", 1.75).save(directory, Cause.KILL);
        again.save(directory, Cause.KILL);
        assertEquals(List.of(again, switchover), FailoverResult.all(directory));
    }

    @Test
    void when_only_pgraft_is_measured_again_then_the_result_of_patroni_keeps_its_date(@TempDir Path directory)
            throws IOException {
        result(Cause.KILL, "2026-12-01", 30).save(FailoverResult.patroniDirectory(directory), Cause.KILL);
        result(Cause.KILL, "2026-12-22", 0.75).save(directory, Cause.KILL);
        assertEquals(
                "2026-12-01",
                FailoverResult.ofPatroni(directory, Cause.KILL).orElseThrow().date());
    }

    @Test
    void when_patroni_was_not_measured_then_its_published_result_is_used(@TempDir Path directory) throws IOException {
        assertFalse(FailoverResult.ofPatroni(directory, Cause.KILL)
                .orElseThrow()
                .seconds()
                .get(FailoverResult.PATRONI)
                .isEmpty());
    }

    @Test
    void when_results_are_published_then_the_page_shows_them() throws IOException {
        String page = Files.readString(Path.of("tests/bench/README.md"));
        List<FailoverResult> results = FailoverResult.all(Path.of("tests/bench/failovers"));
        assertFalse(results.isEmpty());
        for (FailoverResult result : results) {
            assertTrue(page.contains(result.source()), result.source());
            result.rows().forEach(row -> assertTrue(page.contains(row), row));
        }
    }

    @Test
    void when_times_are_published_then_the_table_and_the_picture_show_their_median() throws IOException {
        Path directory = Report.published(Failovers.PART);
        String picture = Files.readString(Path.of("docs/images/failover-times.svg"));
        List<FailoverResult> drawn = FailoverResult.all(directory).stream()
                .filter(result -> result.seconds().containsKey("pgraft"))
                .toList();
        assertFalse(drawn.isEmpty());
        for (FailoverResult result : drawn) {
            String median = Row.figure(Sample.roundedMedian(result.seconds().get("pgraft"))) + " s";
            assertTrue(picture.contains(result.label() + ": pgraft " + median), result.label() + ": " + median);
            assertTrue(
                    result.rows().stream()
                            .anyMatch(row -> row.contains(", median |") && row.contains("| " + median + " |")),
                    result.label() + ": " + median);
        }
    }
}
