package org.pgraft.tool.cutover;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.Progress;
import org.pgraft.tool.sql.Row;

/** After a cutover, waits for the members that have not read the new data yet, and names those that follow later. */
final class LateMembers {
    private static final String UNVERIFIED = "unverified";

    /** How long a server can have a state on its way. A copy of the primary has no limit. */
    private static final Map<String, Duration> PATIENCE = Map.of(
            "unreachable",
            Duration.ofSeconds(30),
            UNVERIFIED,
            Duration.ofSeconds(20),
            "failed",
            Duration.ofSeconds(90),
            "waiting",
            Duration.ofMinutes(10),
            "connecting",
            Duration.ofMinutes(10));

    private static final long POLL_MILLIS = 300;

    private static final String PENDING = """
            SELECT s.name, coalesce(s.state, 'unknown') AS state, s.detail, s.hint, s.cutover, s.name = c.kept AS kept
            FROM pgraft_cutover() c, pgraft_failover_status() s
            WHERE (c.phase = 'done' AND strpos(', ' || c.waiting_for || ', ', ', ' || s.name || ', ') > 0)
                OR s.state = 'waiting'""";

    private final Output out;
    private final List<Row> findings;

    /** How often each member was seen in each state. A copy that fails again and again changes between two. */
    private final Map<List<String>, Integer> polls = new HashMap<>();

    LateMembers(Output out, List<Row> findings) {
        this.out = out;
        this.findings = findings;
    }

    void await(Connection connection) throws InterruptedException {
        List<Row> pending = connection.call(session -> session.rows(PENDING));
        while (pending.stream().anyMatch(server -> excuse(server).isEmpty())) {
            pending.stream().filter(server -> excuse(server).isEmpty()).forEach(this::watch);
            Thread.sleep(POLL_MILLIS);
            pending = connection.call(session -> session.rows(PENDING));
        }
        pending.forEach(
                server -> out.say(server.text("name") + " " + excuse(server).orElseThrow()));
        out.field("pending", pending.stream().map(server -> server.text("name")).toList());
    }

    private void watch(Row server) {
        final String name = server.text("name");
        if (isOverdue(server)) {
            throw ToolException.failed(
                            state(server).equals(UNVERIFIED)
                                    ? "the change is committed, but " + name + " could not verify the new data"
                                    : "the primary has the new data, but " + name + " does not follow it",
                            server.text("hint"))
                    .withDetail(server.text("detail"));
        }
        polls.merge(key(server), 1, Integer::sum);
        out.progress("waiting for the other members");
        if (server.text("state").matches("failed|copying|rewinding") && server.text("detail") != null) {
            out.progress(name + ": " + server.text("detail").replaceFirst("\\d %$", "0 %"));
        }
    }

    private Optional<String> excuse(Row server) {
        if (server.is("kept")) {
            return Optional.of("keeps the old release; run pgraft upgrade --finish, or pgraft upgrade --rollback");
        }
        if (server.text("state").equals("unreachable")
                && (finding(server, "absent").isPresent() || isOverdue(server))) {
            return Optional.of("does not respond; it follows when it runs again");
        }
        return finding(server, "delayed");
    }

    /** The message of the finding with a code. */
    private Optional<String> finding(Row server, String code) {
        return findings.stream()
                .filter(finding ->
                        finding.text("member").equals(server.text("name")) && code.equals(finding.text("code")))
                .map(finding -> finding.text("message"))
                .findFirst();
    }

    private boolean isOverdue(Row server) {
        return polls.getOrDefault(key(server), 0) * POLL_MILLIS
                > PATIENCE.getOrDefault(state(server), Progress.COPY_LIMIT).toMillis();
    }

    private static List<String> key(Row server) {
        return List.of(server.text("name"), state(server));
    }

    private static String state(Row server) {
        return UNVERIFIED.equals(server.text("cutover")) ? UNVERIFIED : server.text("state");
    }
}
