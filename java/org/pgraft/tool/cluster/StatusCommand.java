package org.pgraft.tool.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.pgraft.shared.health.Finding;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Findings;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;

/** {@code pgraft status}. */
@Command(
        header = "Show the members, and whether the cluster can survive a failure.",
        description = {
            "With failover, the role is primary, standby or witness, and the lag is in bytes. Otherwise the"
                    + " role is leader, follower or learner, and the lag is in log entries. The values are"
                    + " those that the leader last measured. Unknown values are shown as -, in JSON as null.",
            "A synchronous standby counts for commits, so it can take over without a loss.",
            "The problems that this server finds follow. pgraft doctor checks all servers, and says what to do.",
            "If the cluster cannot survive the failure of a server, the last line says why, and what to do."
        })
public final class StatusCommand extends ClusterCommand {
    /** A healthy cluster has no leader for a moment while it transfers the leadership. */
    private static final Duration TRANSFER = Duration.ofSeconds(2);

    /** The findings that the table and the lines below it already contain. */
    private static final List<String> SHOWN = List.of("members", "votes", "versions");

    private static final List<String> SHOWN_WITH_FAILOVER =
            List.of("servers", "sites", "votes", "versions", "changed_settings", "installed_programs");

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        show(target, out);
    }

    static void show(Target target, Output out) throws IOException, InterruptedException {
        final Members cluster;
        final List<String> cutover;
        final List<Finding> problems;
        try (Session session = target.connect()) {
            awaitLeader(session);
            cluster = Members.asKnown(session);
            cutover = cluster.areKnown() ? cutover(session, out) : List.of();
            problems = cluster.leader().isPresent() ? problems(session) : null;
        }
        out.table(
                "members",
                cluster.all().stream()
                        .map(member -> row(cluster, member, out.isJson()))
                        .toList());
        cluster.with(server -> server.detail() != null)
                .forEach(server -> out.say(server.name() + ": " + server.detail()));
        final List<MemberStatus> active = cluster.with(MemberStatus::isAtActiveSite);
        if (cluster.hasFailover() && cluster.areKnown() && active.size() > 2) {
            active.stream()
                    .filter(member -> !member.votes())
                    .forEach(member -> out.say(member.name() + " has no vote yet"));
        }
        showSites(cluster, out);
        showRestart(cluster, out);
        cutover.forEach(out::say);
        showReleases(cluster, out);
        final MemberVersions versions = MemberVersions.of(cluster);
        versions.report(out);
        out.field("cluster_version", versions.cluster());
        out.field("findings", problems);
        if (problems != null) {
            problems.stream()
                    .filter(found -> !(cluster.hasFailover() ? SHOWN_WITH_FAILOVER : SHOWN).contains(found.code()))
                    .forEach(found -> out.say(found.problem()));
        }
        FaultTolerance.of(cluster).report(out);
    }

    private static void awaitLeader(Session session) throws InterruptedException {
        final long begin = System.nanoTime();
        while (Members.read(session).leader().isEmpty() && System.nanoTime() - begin < TRANSFER.toNanos()) {
            TimeUnit.MILLISECONDS.sleep(100);
        }
    }

    private static List<Finding> problems(Session session) {
        try {
            return session.rows("SELECT * FROM pgraft_doctor(quick => true) WHERE severity = 'problem'").stream()
                    .map(Findings::of)
                    .toList();
        } catch (ToolException e) {
            return List.of(Findings.failure("for other problems", e));
        }
    }

    private static List<String> cutover(Session session, Output out) {
        try {
            final CutoverState state = CutoverState.read(session);
            if (!state.isInProgress()) {
                return List.of();
            }
            out.field("cutover", Map.of("kind", state.kind(), "phase", state.phase()));
            return List.of(state.kind() + " in progress: " + state.phase()
                    + (state.waitingFor() == null ? "" : ", waiting for " + state.waitingFor())
                    + (state.is("prepared")
                            ? "; confirm or repeat its command, or run " + state.command() + " --cancel"
                            : ""));
        } catch (ToolException e) {
            return List.of("it is unknown whether an upgrade or a restore is in progress: " + e.getMessage());
        }
    }

    private static void showSites(Members cluster, Output out) {
        for (String site : cluster.sites()) {
            final List<MemberStatus> members = cluster.with(member -> site.equals(member.site()));
            if (members.get(0).isSwitching()) {
                out.say("site " + site + " is taking over");
            } else if (!members.get(0).isAtActiveSite()) {
                out.say("site " + site + (members.get(0).isAtReadOnlySite() ? " is read-only, and " : " ")
                        + members.stream()
                                .map(member -> (Long) member.row().values().get("lag_seconds"))
                                .filter(Objects::nonNull)
                                .min(Long::compare)
                                .map(seconds -> "is " + seconds + " s behind")
                                .orElse("has an unknown lag"));
            }
        }
    }

    private static void showReleases(Members servers, Output out) {
        if (servers.releases().size() > 1) {
            for (Long release : servers.releases()) {
                out.say("PostgreSQL " + release + " runs on "
                        + String.join(", ", servers.names(server -> release.equals(server.release()))));
            }
        }
    }

    private static void showRestart(Members servers, Output out) {
        final BiConsumer<String, UnaryOperator<String>> show = (word, line) -> {
            if (!servers.withRestart(word).isEmpty()) {
                out.say(line.apply(String.join(", ", servers.withRestart(word))));
            }
        };
        show.accept("restarting", names -> "rolling restart: restarting " + names);
        show.accept("waiting", names -> "rolling restart: still to restart " + names);
        show.accept("failed", names -> "the rolling restart has stopped at " + names + "; see pgraft config show");
        show.accept("pending", names -> "a restart is pending on " + names + "; run pgraft restart --pending");
    }

    private static Map<String, Object> row(Members cluster, MemberStatus member, boolean complete) {
        final Map<String, Object> values = member.row().values();
        final Map<String, Object> row = new LinkedHashMap<>();
        final Consumer<String> copy = column -> row.put(column, values.get(column));
        List.of("name", "address").forEach(copy);
        if (complete || cluster.sites().size() > 1) {
            copy.accept("site");
        }
        if (cluster.hasFailover()) {
            List.of("role", "state", "lag_bytes").forEach(copy);
            row.put("synchronous", synchronous(member));
        } else {
            row.put("role", values.get("raft_role"));
            row.put("state", values.get("health"));
            copy.accept("lag_entries");
        }
        if (complete) {
            List.of("node_id", "peer_port", "raft_role", "health", "term", "applied_index", "lag_entries")
                    .forEach(copy);
            List.of("last_contact_ms", "synchronous", "detail", "hint", "restart", "release", "version", "lag_seconds")
                    .forEach(copy);
        }
        return row;
    }

    /** Empty for a server that is not a standby, and null if the role is unknown. */
    static String synchronous(MemberStatus member) {
        final String role = member.row().text("role");
        if (role == null) {
            return null;
        }
        return !role.equals("standby") ? "" : member.row().is("synchronous") ? "yes" : "no";
    }
}
