package org.pgraft.tool.monitoring;

import java.io.IOException;
import java.util.Collections;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.config.ClusterConfig;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;

/** The group of commands {@code pgraft monitoring}. */
@Command(
        name = "monitoring",
        header = "Serve metrics and the status page on all members.",
        description = "They use TLS and a password. These commands need a cluster that pgraft init has created.",
        subcommands = {OnCommand.class, MonitoringCommand.Off.class, PrometheusCommand.class})
public final class MonitoringCommand {
    @Command(
            name = "off",
            header = "Close the port of pgraft monitoring on all members.",
            description = "A member with pgraft.metrics_enabled keeps its own port.")
    static final class Off extends ClusterCommand {
        @Override
        public void run(Output out) throws IOException, InterruptedException {
            try (Session session = target.connect()) {
                ClusterConfig.update(
                        session, TimeLimit.CHANGE, out, current -> Collections.singletonMap(Endpoints.SETTING, null));
            }
        }
    }
}
