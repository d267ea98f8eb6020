package org.pgraft.harness;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;

/**
 * A panel of the Grafana dashboard in {@code docs/monitoring/dashboard.json}.
 *
 * @param title title of the panel
 * @param queries its PromQL queries, for the test cluster
 */
public record Panel(String title, List<String> queries) {
    /** All panels, in the order of the dashboard. */
    public static List<Panel> ofTheDashboard() throws IOException {
        List<Panel> panels = new ArrayList<>();
        JsonObject dashboard = JsonParser.parseString(Files.readString(Prometheus.DOCUMENTS.resolve("dashboard.json")))
                .getAsJsonObject();
        for (JsonElement element : dashboard.getAsJsonArray("panels")) {
            JsonObject panel = element.getAsJsonObject();
            List<String> queries = new ArrayList<>();
            for (JsonElement target : panel.getAsJsonArray("targets")) {
                queries.add(target.getAsJsonObject().get("expr").getAsString().replace("$job", Prometheus.JOB));
            }
            panels.add(new Panel(panel.get("title").getAsString(), queries));
        }
        return panels;
    }
}
