package org.pgraft.tool.config;

import java.io.IOException;
import java.util.List;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;

/** The group of commands {@code pgraft config}. */
@Command(
        name = "config",
        header = "Show and change the settings and access rules of all members.",
        description = "Each running member checks a change before it is stored. The access rules are two lists with"
                + " the names pg_hba.conf and pg_ident.conf. These commands need pgraft.failover = on.",
        subcommands = {
            ShowCommand.class,
            Changes.SetValues.class,
            Changes.Reset.class,
            EditCommand.class,
            ConfigCommand.History.class,
            Changes.Revert.class
        })
public final class ConfigCommand {
    @Command(name = "history", header = "Show the last 100 changes of the configuration.")
    static final class History extends ClusterCommand {
        @Override
        public void run(Output out) throws IOException, InterruptedException {
            try (Session session = target.connect()) {
                final List<Row> rows = session.rows("""
        SELECT version, date_trunc('second', changed_at) AS changed_at, role, name, old_value, new_value
        FROM pgraft_config_history() ORDER BY version, name""");
                out.field("history", rows.stream().map(Row::values).toList());
                if (rows.isEmpty()) {
                    out.say("the configuration has never changed");
                }
                for (Row row : rows) {
                    out.progress("version " + row.number("version") + ", " + row.text("changed_at")
                            + (row.text("role") == null ? "" : ", by " + row.text("role")));
                    ConfigText.difference(row.text("name"), row.text("old_value"), row.text("new_value"))
                            .forEach(line -> out.say("  " + line));
                }
            }
        }
    }
}
