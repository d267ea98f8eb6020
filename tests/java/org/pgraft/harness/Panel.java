package org.pgraft.harness;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A panel of the Grafana dashboard in {@code docs/monitoring/dashboard.json}.
 *
 * @param title title of the panel
 * @param unit unit of the values, in Grafana's notation
 * @param targets queries of the panel
 */
public record Panel(String title, String unit, List<Target> targets) {
    /**
     * A query of a panel.
     *
     * @param query PromQL query for the test cluster
     * @param legend Grafana's legend format, with labels in double braces
     */
    public record Target(String query, String legend) {
        /** Legend of the series with the given labels. */
        public String name(Map<String, String> labels) {
            String name = legend;
            for (Map.Entry<String, String> label : labels.entrySet()) {
                name = name.replace("{{" + label.getKey() + "}}", label.getValue());
            }
            return name;
        }
    }

    /** All panels, in the order of the dashboard. */
    public static List<Panel> ofTheDashboard() throws IOException {
        List<Panel> panels = new ArrayList<>();
        JsonObject dashboard = JsonParser.parseString(Files.readString(Prometheus.DOCUMENTS.resolve("dashboard.json")))
                .getAsJsonObject();
        for (JsonElement element : dashboard.getAsJsonArray("panels")) {
            JsonObject panel = element.getAsJsonObject();
            List<Target> targets = new ArrayList<>();
            for (JsonElement each : panel.getAsJsonArray("targets")) {
                JsonObject target = each.getAsJsonObject();
                targets.add(new Target(
                        target.get("expr").getAsString().replace("$job", Prometheus.JOB),
                        target.get("legendFormat").getAsString()));
            }
            panels.add(new Panel(
                    panel.get("title").getAsString(),
                    panel.getAsJsonObject("fieldConfig")
                            .getAsJsonObject("defaults")
                            .get("unit")
                            .getAsString(),
                    targets));
        }
        return panels;
    }
}
