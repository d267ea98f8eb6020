package org.pgraft.tool.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code pgraft restart}. The servers do the work; the command only watches them. */
@Command(
        header = "Restart the servers one after the other.",
        description = {
            "The standbys restart first. Then one of them takes over, and the old primary restarts. Members"
                    + " that are down are left out.",
            "If you interrupt the command, the servers continue. Repeat it to follow the restart that is in"
                    + " progress. It fails if the restart is canceled, or stops at a server."
        })
public final class RestartCommand implements Action {
    private static final Duration USUAL_LIMIT = Duration.ofMinutes(10);

    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Option(names = "--pending", description = "Restart only the servers with changed settings or updated programs.")
    private boolean pendingOnly;

    @Option(names = "--cancel", description = "Restart no further server.")
    private boolean cancel;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        if (cancel && pendingOnly) {
            throw ToolException.usage("--pending and --cancel cannot be used together", "Leave out one of them.");
        }
        final RestartResult result;
        try (Session session = target.connect()) {
            if (cancel) {
                final boolean canceled = session.is("SELECT pgraft_restart_cancel()");
                out.say(
                        canceled
                                ? "the rolling restart is canceled; a server that is restarting continues"
                                : "there is no rolling restart");
                out.field("canceled", canceled);
                return;
            }
            final Servers before = Servers.current(session);
            final boolean ordered = session.is("SELECT pgraft_restart($1)", pendingOnly);
            if (!ordered) {
                out.say("a rolling restart is already in progress");
            }
            result = new RestartResult(before, ordered, pendingOnly);
        }
        final Servers after = follow(result, out);
        if (!after.withRestart("failed").isEmpty()) {
            final String name = after.withRestart("failed").get(0);
            throw ToolException.failed(
                            "the rolling restart has stopped at " + name,
                            "Remove the cause, or undo the change with pgraft config revert. Then repeat the command.")
                    .withDetail(reason(name));
        }
        result.report(after, out);
    }

    /** Returns the state after the end. The time limit begins again with each server. */
    private Servers follow(RestartResult result, Output out) throws IOException, InterruptedException {
        final Progress progress = Progress.through(target.sessions(), out);
        do {
            final List<String> left = progress.servers().withRestart("waiting", "restarting");
            if (!progress.await(limit.or(USUAL_LIMIT), servers -> {
                result.restarted(servers).forEach(name -> out.progress(name + " has restarted"));
                for (String name : servers.withRestart("restarting")) {
                    progress.expectRestart(name);
                    out.progress("restarting " + name);
                }
                servers.all().stream()
                        .filter(server -> server.isInRestart() && server.works() && server.detail() != null)
                        .forEach(server -> out.progress(server.name() + ": " + server.detail()));
                return servers.areKnown()
                        && (left.isEmpty()
                                || !servers.withRestart("waiting", "restarting").equals(left));
            })) {
                throw ToolException.unknown(
                        "the rolling restart has not finished yet",
                        "It continues. See pgraft status, repeat the command, or run pgraft restart --cancel.");
            }
        } while (progress.servers().all().stream().anyMatch(Servers.Server::isInRestart));
        return progress.servers();
    }

    private String reason(String name) throws IOException, InterruptedException {
        final String log = "The server log of " + name + " has the reason.";
        try (Session session = target.sessions().get()) {
            return Objects.toString(
                    session.unfenced()
                            .text(
                                    "SELECT error FROM pgraft_config() WHERE member = $1 AND error IS NOT NULL",
                                    Members.read(session).named(name).serverName(session)),
                    log);
        } catch (ToolException e) {
            return log + " The cluster could not report it: " + e.getMessage();
        }
    }
}
