package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Command;
import org.pgraft.harness.Prometheus;

/**
 * Tests the alert rules in {@code docs/monitoring} with promtool. {@code MonitoringTest} checks that a cluster has
 * these metrics.
 */
final class AlertsTest {
    private static final Path TESTS = Path.of("tests/monitoring/alerts_test.yml");

    @Test
    void when_a_cluster_has_a_problem_then_only_its_alerts_fire() {
        Assumptions.assumeTrue(Prometheus.installed(), "Prometheus is not installed");
        Command.run(List.of("promtool", "test", "rules", TESTS.toAbsolutePath().toString()))
                .orFail("promtool");
    }

    @Test
    void when_there_is_an_alert_rule_then_a_test_expects_its_alert() throws IOException {
        assertEquals(
                named("(?m)^ +- alert: (\\w+)$", Prometheus.DOCUMENTS.resolve("alerts.yml")),
                named("alertname=\"(\\w+)\"", TESTS));
    }

    private static Set<String> named(String pattern, Path file) throws IOException {
        Set<String> names = new TreeSet<>();
        Pattern.compile(pattern).matcher(Files.readString(file)).results().forEach(found -> names.add(found.group(1)));
        return names;
    }
}
