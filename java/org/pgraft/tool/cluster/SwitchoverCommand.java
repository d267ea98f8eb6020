package org.pgraft.tool.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.pgraft.shared.health.ServerState;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pgraft switchover}. */
@Command(
        header = "Make another server the primary without losing a commit.",
        description = "It waits until the old primary is a standby. If you interrupt it, the servers continue.")
public final class SwitchoverCommand extends ClusterCommand.Timed {
    /** The primary cancels a switchover after 90 seconds. */
    private static final Duration USUAL_LIMIT = Duration.ofSeconds(100);

    /** The leader cancels a switch to another site after three minutes. */
    private static final Duration SITE_LIMIT = Duration.ofSeconds(200);

    /** Each refusal of an order is an error in the server log. */
    private static final long REPEAT_MILLIS = 1000;

    @Parameters(
            arity = "0..1",
            paramLabel = "NAME",
            description = "The new primary. Default: the standby with the highest pgraft.failover_priority.")
    private String name;

    @Option(
            names = "--site",
            paramLabel = "SITE",
            description = "Let this site take over, with the primary and the votes (preview).")
    private String site;

    @Mixin
    private SlotLossOption slotLoss;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        if (site != null && name != null) {
            throw ToolException.usage("specify either a server or a site", "Switch to the site first.");
        }
        out.transientLine("checking the locales and libraries of the standbys");
        final Optional<String> unchecked;
        try {
            unchecked = checkDatabases();
        } finally {
            out.transientLine("");
        }
        out.field("databases_checked", unchecked.isEmpty());
        unchecked.ifPresent(reason -> out.say("warning: it is unknown whether the standbys have all locales and"
                + " libraries, so their last result counts: " + reason));
        if (site != null) {
            switchSite(out);
            return;
        }
        final String old;
        final String successor;
        try (Session session = target.connect()) {
            final Members members = Members.read(session);
            final MemberStatus wanted = name == null ? null : members.named(Members.resolve(target, name));
            final Members servers = Members.withServers(session);
            old = servers.primary().map(MemberStatus::name).orElse(null);
            final String named = wanted == null ? null : wanted.serverName();
            successor = wanted != null && wanted.name().equals(old)
                    ? old
                    : members.named(repeat(
                                    () -> session.text(
                                            "SELECT pgraft_switchover($1, $2)", named, slotLoss.isAccepted()),
                                    () -> old != null
                                            && Members.withServers(session).isPrimary(old),
                                    limit.or(USUAL_LIMIT),
                                    out))
                            .name();
            if (!successor.equals(old) && servers.named(successor).hint() != null) {
                Output.warn(successor + ": " + servers.named(successor).detail());
            }
        }
        out.field("primary", successor);
        out.field("old_primary", old);
        out.field("outage_seconds", null);
        out.changed(!successor.equals(old));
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

    private void switchSite(Output out) throws IOException, InterruptedException {
        final Optional<MemberStatus> old;
        try (Session session = target.connect()) {
            old = Members.withServers(session).primary();
            if (old.filter(primary -> site.equals(primary.site()) && !primary.isSwitching())
                    .isPresent()) {
                out.say("site " + site + " is already active");
            } else {
                repeat(
                        () -> session.text("SELECT pgraft_switch_site($1, $2)", site, slotLoss.isAccepted()),
                        () -> true,
                        limit.or(SITE_LIMIT),
                        out);
                out.say("site " + site + " takes over");
                out.changed(true);
            }
        }
        final Progress progress = Progress.through(target.sessions(), out);
        old.ifPresent(primary -> progress.expectRestart(primary.name()));
        final Duration patience = limit.or(SITE_LIMIT);
        if (!progress.await(
                        patience,
                        servers -> servers.primary()
                                // Without an answer of the leader, a server knows the primary, but no sites.
                                .filter(primary -> primary.site() != null)
                                .filter(primary -> !servers.any(each -> site.equals(each.site()) && each.isSwitching()))
                                .isPresent())
                || !site.equals(progress.servers().primary().orElseThrow().site())) {
            throw ToolException.unknown(
                    "site " + site + " has not taken over",
                    "Run pgraft status. A switch is canceled after three minutes, and by pgraft pause.");
        }
        final String successor = progress.servers().primary().orElseThrow().name();
        out.say(successor + " is the primary");
        if (!progress.await(patience, servers -> !servers.any(each -> each.votes() && !site.equals(each.site())))) {
            throw ToolException.unknown(
                    "members of another site still vote", "The leader continues. Run pgraft status.");
        }
        out.say("only the members of site " + site + " vote");
        out.field("site", site);
        out.field("primary", successor);
        out.field("old_primary", old.map(MemberStatus::name).orElse(null));
        if (old.isPresent() && !site.equals(old.get().site())) {
            finish(progress, old.get().name(), successor, out);
        }
        FaultTolerance.of(progress.servers()).report(out);
    }

    /**
     * Repeats an order while it is not accepted, for example because the members still test their connections, or copy
     * replication slots. Returns its result.
     *
     * @param wanted whether the order still means the same. After a failover, a switchover would move another primary
     */
    private static String repeat(Supplier<String> order, BooleanSupplier wanted, Duration patience, Output out)
            throws InterruptedException {
        final long deadline = System.nanoTime() + patience.toNanos();
        for (boolean first = true; ; first = false) {
            try {
                return order.get();
            } catch (ToolException e) {
                if (!"PGR01".equals(e.sqlState()) || System.nanoTime() - deadline >= 0) {
                    throw e;
                }
                if (first) {
                    out.say("waiting: " + e.getMessage() + (e.detail() == null ? "" : ". " + e.detail()));
                }
                Thread.sleep(REPEAT_MILLIS);
                if (!wanted.getAsBoolean()) {
                    throw e;
                }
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
        finish(progress, old, successor, out);
    }

    private void finish(Progress progress, String old, String successor, Output out)
            throws IOException, InterruptedException {
        if (!awaitStreaming(progress, old)) {
            throw ToolException.failed(
                    successor + " is the primary, but " + old + " does not stream yet",
                    "Its state is: " + progress.servers().named(old).condition()
                            + ". See docs/how-to/repair-a-server.md.");
        }
        final Optional<Double> outage = outageSeconds();
        out.say(old + " streams from " + successor
                + outage.map(seconds -> "; writes were paused for about " + seconds + " seconds")
                        .orElse(""));
        out.field("outage_seconds", outage.orElse(null));
    }

    /** The old primary can have minutes of WAL to replay. So the time limit begins again if it has made progress. */
    private boolean awaitStreaming(Progress progress, String old) throws IOException, InterruptedException {
        String replayed = null;
        while (!progress.await(
                limit.or(TimeLimit.CHANGE), servers -> servers.named(old).is(ServerState.STREAMING))) {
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
