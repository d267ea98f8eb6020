package org.pgraft.tool.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.Member.State;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code pgraft switchover}. */
@Command(
        header = "Make another server the primary without losing a commit.",
        description = "It waits until the old primary is a standby. If you interrupt it, the servers continue.")
public final class SwitchoverCommand implements Action {
    /** The primary cancels a switchover after 90 seconds. */
    private static final Duration USUAL_LIMIT = Duration.ofSeconds(100);

    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Parameters(
            arity = "0..1",
            paramLabel = "NAME",
            description = "The new primary. Default: the standby with the highest pgraft.failover_priority.")
    private String name;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Optional<String> unchecked = checkDatabases();
        out.field("databases_checked", unchecked.isEmpty());
        unchecked.ifPresent(reason -> out.say("warning: it is unknown whether the standbys have all locales and"
                + " libraries, so their last result counts: " + reason));
        final String old;
        final String successor;
        try (Session session = target.connect()) {
            final Members members = Members.read(session);
            final Member wanted = name == null ? null : members.named(Members.resolve(target, name));
            final Members servers = Members.withServers(session);
            old = servers.primary().map(Member::name).orElse(null);
            successor = wanted != null && wanted.name().equals(old)
                    ? old
                    : members.named(session.text(
                                    "SELECT pgraft_switchover($1)", wanted == null ? null : wanted.serverName()))
                            .name();
            if (!successor.equals(old) && servers.named(successor).hint() != null) {
                Output.warn(successor + ": " + servers.named(successor).detail());
            }
        }
        out.field("primary", successor);
        out.field("old_primary", old);
        out.field("outage_seconds", null);
        if (successor.equals(old)) {
            out.say(old + " is already the primary");
        } else if (old == null) {
            throw ToolException.unknown(
                    "the primary has changed while the switchover was ordered", "Check the result with pgraft status.");
        } else {
            follow(old, successor, out);
        }
    }

    /**
     * A database can be newer than the last regular check. Any role can delay a new one, so the switchover does not
     * depend on it.
     *
     * @return why there is no new result; empty if there is one
     */
    private Optional<String> checkDatabases() throws IOException, InterruptedException {
        try (Session session = target.connect()) {
            try {
                return session.is("SELECT pgraft_check_databases()")
                        ? Optional.empty()
                        : Optional.of("a server could not be asked, or has not finished its check");
            } catch (ToolException e) {
                return Optional.of(e.getMessage());
            }
        }
    }

    private void follow(String old, String successor, Output out) throws IOException, InterruptedException {
        out.say(successor + " takes over from " + old);
        final Progress progress = Progress.through(target.sessions(), out);
        progress.expectRestart(old);
        progress.awaitPrimary(
                successor,
                limit.or(USUAL_LIMIT),
                "After 90 seconds, the switchover is canceled. Then the server log of " + old + " says so.");
        if (!awaitStreaming(progress, old)) {
            throw ToolException.failed(
                    successor + " is the primary, but " + old + " does not stream yet",
                    "Its state is: " + progress.servers().named(old).condition()
                            + ". See docs/how-to/repair-a-server.md.");
        }
        final Optional<Double> outage = outageSeconds();
        out.say(old + " streams from " + successor
                + outage.map(seconds -> "; there was no primary for " + seconds + " seconds")
                        .orElse(""));
        out.field("outage_seconds", outage.orElse(null));
    }

    /** The old primary can have minutes of WAL to replay. So the time limit begins again if it has made progress. */
    private boolean awaitStreaming(Progress progress, String old) throws IOException, InterruptedException {
        String replayed = null;
        while (!progress.await(
                limit.or(TimeLimit.CHANGE), servers -> servers.named(old).is(State.STREAMING))) {
            final String now = progress.servers().named(old).row().text("lsn");
            if (now == null || now.equals(replayed)) {
                return false;
            }
            replayed = now;
        }
        return true;
    }

    private Optional<Double> outageSeconds() throws IOException, InterruptedException {
        try (Session session = target.sessions().get()) {
            return Optional.ofNullable(
                            session.text("SELECT round(outage_seconds::numeric, 1) FROM pgraft_failover_history()"
                                    + " ORDER BY epoch DESC LIMIT 1"))
                    .map(Double::valueOf);
        } catch (ToolException e) {
            // The switchover has succeeded, so only this number is reported as unknown.
            return Optional.empty();
        }
    }
}
