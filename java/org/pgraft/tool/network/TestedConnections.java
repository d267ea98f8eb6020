package org.pgraft.tool.network;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Row;

/** The results of the members' own tests. They also cover witnesses, logins, and servers that join at the same time. */
public final class TestedConnections {
    /** After a correction, a member needs this time to notice it. */
    private static final Duration CORRECTION = Duration.ofSeconds(20);

    private static final Duration PATIENCE = Duration.ofSeconds(90);

    /** With two members, no learner gets a vote. */
    private static final String MISSING = """
            WITH working AS (
                SELECT m.node_id, m.is_voter, s.*
                  FROM pgraft_members() m JOIN pgraft_failover_status() s ON s.name = coalesce(m.name, m.node_id::text)
                 WHERE s.state IN ('running', 'streaming', 'delayed', 'voting')
            )
            SELECT a.name AS source, b.name AS target, works IS NOT NULL AS failed, a.detail, a.hint
              FROM working a, working b, jsonb_extract_path(a.connections, b.node_id::text) works
             WHERE a.node_id <> b.node_id AND NOT (a.is_voter AND b.is_voter) AND works IS DISTINCT FROM 'true'
               AND (SELECT count(*) FROM pgraft_members()) > 2
             ORDER BY failed DESC, 1, 2 LIMIT 1
            """;

    private TestedConnections() {}

    /** Waits until the connections from and to the members without a vote are known to work. */
    public static void awaitLearners(JoinConnections.Query primary) throws InterruptedException {
        final long begin = System.nanoTime();
        for (List<Row> missing = primary.rows(MISSING); !missing.isEmpty(); missing = primary.rows(MISSING)) {
            final Row first = missing.get(0);
            if (System.nanoTime() - begin > (first.is("failed") ? CORRECTION : PATIENCE).toNanos()) {
                throw error(first);
            }
            TimeUnit.MILLISECONDS.sleep(250);
        }
    }

    private static ToolException error(Row connection) {
        final String source = connection.text("source");
        final String target = connection.text("target");
        final String hint = Objects.toString(connection.text("hint"), "Run pgraft doctor.")
                + " Then repeat the command. Until then, new members have no vote.";
        final ToolException error = connection.is("failed")
                ? ToolException.failed(source + " cannot connect to " + target, hint)
                : ToolException.unknown("it is unknown whether " + source + " can connect to " + target, hint);
        return error.withDetail(connection.text("detail"));
    }
}
