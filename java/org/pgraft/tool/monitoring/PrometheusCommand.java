package org.pgraft.tool.monitoring;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.ClusterCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code pgraft monitoring prometheus}. */
@Command(
        name = "prometheus",
        header = "Print the configuration for Prometheus.",
        description = "It contains the password of the metrics. Print it again after a member has joined or left.")
final class PrometheusCommand extends ClusterCommand {
    /** JSON is also YAML. */
    private static final Gson VALUES = new GsonBuilder().disableHtmlEscaping().create();

    @Option(
            names = "--ca-file",
            paramLabel = "PATH",
            description = "Refer to a copy of root.crt at this path, instead of including it. The Prometheus of Debian"
                    + " 12 needs this.")
    private String caFile;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Endpoints endpoints = target.ask(Endpoints::read);
        if (endpoints.port() == 0) {
            throw ToolException.failed("monitoring is off", "Run pgraft monitoring on.");
        }
        final List<String> targets =
                endpoints.members().stream().map(endpoints::address).toList();
        final List<String> lines = new ArrayList<>(List.of(
                "scrape_configs:",
                "  - job_name: pgraft",
                "    scrape_interval: 15s",
                "    scheme: https",
                "    static_configs:",
                "      - targets: " + VALUES.toJson(targets),
                "    authorization:",
                "      credentials: " + VALUES.toJson(endpoints.token()),
                "    tls_config:"));
        if (caFile == null) {
            lines.add("      ca: |");
            endpoints.authority().lines().forEach(line -> lines.add("        " + line));
        } else {
            lines.add("      ca_file: " + VALUES.toJson(caFile));
        }
        lines.forEach(out::say);
        out.field("targets", targets);
        out.field("token", endpoints.token());
        out.field("authority", endpoints.authority());
    }
}
