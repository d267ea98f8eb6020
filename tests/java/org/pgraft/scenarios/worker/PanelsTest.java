package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.DashboardPicture;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Gnuplot;
import org.pgraft.harness.Load;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.Panel;
import org.pgraft.harness.PanelPicture;
import org.pgraft.harness.Prometheus;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * "make panels" draws the picture of docs/reference/metrics.md: the primary, which is also the leader, is killed under
 * load and restarts.
 */
@Tag("panels")
@ExtendWith(LogsOnFailure.class)
final class PanelsTest {
    private static final Path PICTURE = Path.of("docs/images/dashboard.svg");
    /** Time before the pictures begin. Most queries use the data of the last minute. */
    private static final Duration WARM_UP = Duration.ofSeconds(60);

    private static final Duration BEFORE = Duration.ofSeconds(45);
    private static final Duration DOWN = Duration.ofSeconds(20);
    private static final Duration AFTER = Duration.ofSeconds(45);

    @TempDir
    private Path directory;

    @Test
    void when_the_leader_is_killed_and_restarted_then_every_panel_is_drawn() throws Exception {
        assertTrue(Prometheus.installed(), "Prometheus is not installed");
        assertTrue(Gnuplot.draw(""), "gnuplot does not run");
        FailoverCluster servers = FailoverCluster.prepared(FailoverCluster.Data.SAME, Map.of());
        try (TestCluster cluster = servers.cluster()) {
            Map<TestNode, String> targets = Prometheus.enableMetrics(cluster.nodes());
            servers.form();
            TestNode leader = servers.primary();
            Await.until("the leadership is transferred to the primary", leader::leads);
            Map<String, String> names = new HashMap<>();
            targets.forEach((node, target) -> names.put(target, "node " + node.number()));
            try (Prometheus prometheus = Prometheus.start(targets, directory)) {
                Await.until(
                        "Prometheus has read every node",
                        () -> prometheus.hasData(
                                "count(pgraft_term) == " + cluster.nodes().size()));
                List<Instant> times = new ArrayList<>();
                Load.during(cluster.nodes(), cluster.nodes().size(), writing -> {
                            writing.awaitMore(100);
                            // The pictures show fixed periods, so the test sleeps instead of waiting for conditions.
                            Thread.sleep(WARM_UP.toMillis());
                            times.add(Instant.now().truncatedTo(ChronoUnit.SECONDS));
                            Thread.sleep(BEFORE.toMillis());
                            times.add(Instant.now());
                            servers.kill(leader);
                            Thread.sleep(DOWN.toMillis());
                            servers.start(leader);
                            leader.awaitState("RUNNING");
                            times.add(Instant.now());
                            Thread.sleep(AFTER.toMillis());
                            times.add(Instant.now());
                            writing.awaitMore(1);
                        })
                        .assertKept(cluster.nodes());
                draw(prometheus, names, "node " + leader.number(), times);
            }
        }
    }

    private void draw(Prometheus prometheus, Map<String, String> names, String killed, List<Instant> times)
            throws Exception {
        Instant begin = times.get(0);
        Instant end = times.get(3);
        SortedMap<Double, String> marks = new TreeMap<>();
        marks.put(seconds(begin, times.get(1)), killed + " is killed");
        marks.put(seconds(begin, times.get(2)), "it is back");
        PanelPicture picture = new PanelPicture(seconds(begin, end), marks);
        Path file = directory.resolve("panel.svg");
        List<String> panels = new ArrayList<>();
        for (Panel panel : Panel.ofTheDashboard()) {
            Map<String, List<double[]>> lines = lines(prometheus, panel, names, begin, end);
            if (panel.title().equals("Leader")) {
                assertLedByAnother(lines, killed, marks.firstKey());
            }
            assertTrue(
                    Gnuplot.draw(picture.commands(panel, lines, file.toString())),
                    () -> panel.title() + " is not drawn");
            panels.add(Files.readString(file));
        }
        Files.writeString(PICTURE, DashboardPicture.of(panels));
        System.out.println(PICTURE + " is drawn");
    }

    /** The lines of a panel. Nodes have their numbers instead of their addresses. */
    private static Map<String, List<double[]>> lines(
            Prometheus prometheus, Panel panel, Map<String, String> names, Instant begin, Instant end)
            throws Exception {
        Map<String, List<double[]>> lines = new LinkedHashMap<>();
        for (Panel.Target target : panel.targets()) {
            List<Prometheus.Series> all = prometheus.range(target.query(), begin, end);
            assertFalse(all.isEmpty(), () -> "no data for " + target.query());
            for (Prometheus.Series series : all) {
                Map<String, String> labels = new HashMap<>(series.labels());
                labels.computeIfPresent("instance", (label, instance) -> names.get(instance));
                List<double[]> points = series.points().stream()
                        .map(point -> new double[] {point[0] - begin.getEpochSecond(), point[1]})
                        .toList();
                assertTrue(
                        lines.put(target.name(labels), points) == null,
                        () -> panel + " has two lines with the same name");
            }
        }
        return lines;
    }

    private static void assertLedByAnother(Map<String, List<double[]>> lines, String killed, double kill) {
        lines.forEach((node, points) -> {
            boolean before = points.stream().anyMatch(point -> point[0] < kill && point[1] == 1);
            assertTrue(before == node.equals(killed), () -> node + " before the kill");
        });
        assertTrue(
                lines.entrySet().stream()
                        .filter(line -> !line.getKey().equals(killed))
                        .anyMatch(line -> line.getValue().stream().anyMatch(point -> point[0] > kill && point[1] == 1)),
                "no other node has led");
    }

    private static double seconds(Instant from, Instant to) {
        return Duration.between(from, to).toMillis() / 1000.0;
    }
}
