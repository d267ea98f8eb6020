package org.pgraft.tool.cluster;

import java.io.IOException;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;

/** {@code pgraft history}. */
@Command(
        header = "Show the last 100 elections of a primary.",
        description = "The columns are those of the view pgraft.failover_history.")
public final class HistoryCommand extends ClusterCommand {
    @Override
    public void run(Output out) throws IOException, InterruptedException {
        try (Session session = target.connect()) {
            out.table("elections", session.rows("""
            SELECT epoch, date_trunc('second', happened_at) AS happened_at, old_primary, new_primary, reason,
                timeline, fork_lsn, outage_seconds, lost_commits
            FROM pgraft_failover_history() ORDER BY epoch""").stream().map(Row::values).toList());
        }
    }
}
