package org.pgraft.harness;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * A Prometheus server on this machine that scrapes a cluster every second, with the configuration from
 * {@code docs/monitoring}.
 */
public final class Prometheus implements AutoCloseable {
    /** The documented configuration of Prometheus and Grafana. */
    public static final Path DOCUMENTS = Path.of("docs/monitoring");

    /** Job name in the documented configuration. */
    static final String JOB = "pgraft";

    private final HttpClient client = HttpClient.newHttpClient();
    private final Process process;
    private final int port;

    private Prometheus(Process process, int port) {
        this.process = process;
        this.port = port;
    }

    public static boolean installed() {
        return Command.run(List.of("sh", "-c", "command -v prometheus && command -v promtool"))
                        .status()
                == 0;
    }

    /**
     * Enables the metrics endpoint on nodes that are not started yet.
     *
     * @return the address of each endpoint, which becomes the label {@code instance}
     */
    public static Map<TestNode, String> enableMetrics(List<TestNode> nodes) {
        Map<TestNode, String> targets = new LinkedHashMap<>();
        for (TestNode node : nodes) {
            int metrics = Ports.take();
            node.set("pgraft.metrics_enabled", "on");
            node.set("pgraft.metrics_address", node.host().address());
            node.set("pgraft.metrics_port", Integer.toString(metrics));
            targets.put(node, node.host().address() + ":" + metrics);
        }
        return targets;
    }

    /** Starts Prometheus with the documented configuration. Only targets and intervals are changed. */
    public static Prometheus start(Map<TestNode, String> nodes, Path directory) throws Exception {
        String targets =
                nodes.values().stream().map(target -> "'" + target + "'").collect(Collectors.joining(", "));
        String configuration = Files.readString(DOCUMENTS.resolve("prometheus.yml"))
                .replaceFirst("targets: \\[.*]", "targets: [" + targets + "]")
                .replace("scrape_interval: 15s", "scrape_interval: 1s\n  evaluation_interval: 1s");
        Files.writeString(directory.resolve("prometheus.yml"), configuration);
        // alerts fire after one second
        Files.writeString(
                directory.resolve("alerts.yml"),
                Files.readString(DOCUMENTS.resolve("alerts.yml")).replaceAll("for: [0-9]+[ms]", "for: 1s"));
        Command.run(List.of(
                        "promtool",
                        "check",
                        "config",
                        directory.resolve("prometheus.yml").toString()))
                .orFail("promtool");
        int port = Ports.take();
        Prometheus prometheus = new Prometheus(
                new ProcessBuilder(
                                "prometheus",
                                "--config.file=" + directory.resolve("prometheus.yml"),
                                "--storage.tsdb.path=" + directory.resolve("data"),
                                "--web.listen-address=127.0.0.1:" + port)
                        .redirectErrorStream(true)
                        .redirectOutput(directory.resolve("log").toFile())
                        .start(),
                port);
        try {
            Await.until("Prometheus is ready", () -> prometheus.get("/-/ready").contains("Ready"));
            return prometheus;
        } catch (InterruptedException | AssertionError e) {
            prometheus.close();
            throw e;
        }
    }

    /** Returns the body of a GET request. */
    public String get(String path) throws IOException, InterruptedException {
        return client.send(
                        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                                .build(),
                        HttpResponse.BodyHandlers.ofString())
                .body();
    }

    /** Whether a query currently returns data. */
    public boolean hasData(String query) throws IOException, InterruptedException {
        return !result("/api/v1/query?query=" + encoded(query)).isEmpty();
    }

    /** Whether an alert is firing. */
    public boolean fires(String alert) throws IOException, InterruptedException {
        return hasData("ALERTS{alertname=\"" + alert + "\",alertstate=\"firing\"}");
    }

    private JsonArray result(String path) throws IOException, InterruptedException {
        JsonObject answer = JsonParser.parseString(get(path)).getAsJsonObject();
        if (!answer.get("status").getAsString().equals("success")) {
            throw new IllegalStateException(path + ": " + answer);
        }
        return answer.getAsJsonObject("data").getAsJsonArray("result");
    }

    private static String encoded(String query) {
        return URLEncoder.encode(query, StandardCharsets.UTF_8);
    }

    @Override
    public void close() {
        process.destroy();
        try {
            if (!process.waitFor(30, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }
}
