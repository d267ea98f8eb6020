package org.pgraft.harness;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Finds the longest time for which a worker could not run. Its histogram has all pauses, but a former primary restarts,
 * and loses it. Its log has a warning for a pause of a second or more, at most once in ten minutes.
 */
final class WorkerPauses {
    private static final Pattern WARNING = Pattern.compile("the worker could not run for (\\d+) ms");
    private static final Pattern BUCKET =
            Pattern.compile("pgraft_worker_pause_seconds_bucket\\{le=\"([^\"]+)\".* (.+)");
    private static final Duration DEADLINE = Duration.ofSeconds(10);

    private WorkerPauses() {}

    /** A text for the report of a failed test. This enables the metrics of the server. */
    static String longest(TestNode node) {
        OptionalLong logged = WARNING.matcher(node.log())
                .results()
                .mapToLong(warning -> Long.parseLong(warning.group(1)))
                .max();
        return (logged.isPresent() ? logged.getAsLong() + " ms" : "none") + " in the log; since its last start "
                + measured(node);
    }

    private static String measured(TestNode node) {
        try {
            String endpoint = Prometheus.enableMetrics(List.of(node)).get(node);
            node.reload();
            List<MatchResult> buckets = Await.value(
                    "the metrics respond",
                    DEADLINE,
                    () -> BUCKET.matcher(read(endpoint)).results().toList(),
                    found -> !found.isEmpty());
            String total = buckets.getLast().group(2);
            return buckets.stream()
                    .filter(bucket -> bucket.group(2).equals(total))
                    .map(bucket -> "at most " + bucket.group(1) + " s")
                    .findFirst()
                    .orElseThrow();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return "unknown: interrupted";
        } catch (RuntimeException | AssertionError e) {
            return "unknown: " + e.getMessage();
        }
    }

    private static String read(String endpoint) throws IOException {
        URLConnection connection =
                URI.create("http://" + endpoint + "/metrics").toURL().openConnection();
        connection.setConnectTimeout((int) DEADLINE.toMillis());
        connection.setReadTimeout((int) DEADLINE.toMillis());
        try (InputStream page = connection.getInputStream()) {
            return new String(page.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
