package org.pgraft.database.failover;

import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.Condition;
import org.pgraft.database.rules.FailoverReport;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.BootClock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The fourth phase of a round: describes the server to the leader. For the primary, the answer renews its lease from
 * the time of sending. Without failover, only the status of the node is reported.
 *
 * <p>Threads: that of the rounds. The answers arrive on any thread.
 */
final class Reporting {
    private static final Logger LOG = LoggerFactory.getLogger(Reporting.class);

    /** The report about a node without failover, and its answer. */
    static final ByteBuffer NO_SERVER = ByteBuffer.allocate(0);

    /** How long a report without failover is repeated, for example until a new leader has its lease. */
    private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final RoundContext context;
    private final MachineAccess machine;
    private final BootClock clock;
    private final Planner planner;
    private final Explainer explainer;
    private final SiteKeeper sites;
    private final ReportSender sender;

    Reporting(RoundContext context, Planner planner, Explainer explainer, SiteKeeper sites) {
        this.context = context;
        this.machine = context.machine();
        this.clock = context.clock();
        this.planner = planner;
        this.explainer = explainer;
        this.sites = sites;
        final boolean failover = context.options().settings().enabled();
        sender = new ReportSender(
                context.group(),
                failover ? context.timeouts().electionNanos() / 2 : REPORT_NANOS,
                context.rounds()::request);
    }

    /**
     * Sends the report, and returns the server with its condition.
     *
     * @param ofPrimary the condition of the primary of the current epoch, if this is that server
     */
    ServerReport report(Observation seen, Condition ofPrimary) {
        final ServerReport own = seen.own();
        final Condition condition = explainer.condition(own, planner.desired().activity(), seen.state(), ofPrimary);
        final ServerReport described =
                own.withCondition(explainer.withWarnings(planner.explain(condition, seen.state()), own));
        send(withColumns(described)
                .with(machine.archive().ahead(own, seen.state(), seen.view().served(), clock.nanos())));
        return described;
    }

    /** Without failover, or while the server starts, the leader still needs the status of the node. */
    void reportWithoutServer() {
        final int leader = context.group().leader();
        if (leader != 0 && leader != context.self()) {
            sender.send(NO_SERVER, servers -> {});
        }
    }

    private ServerReport withColumns(ServerReport own) {
        final ServerReport report = own.withColumn("cutover", machine.cutovers().column())
                .withColumn("connections", machine.connections().column());
        return machine.prewarmer()
                .percent()
                .map(percent -> report.withColumn("warm_percent", percent.toString()))
                .orElse(report);
    }

    private void send(ServerReport own) {
        final long sent = clock.nanos();
        final FailoverReport report = new FailoverReport(
                own,
                planner.needsRestart(),
                machine.archive().latest(),
                machine.restores().known());
        sender.send(report.encode(), servers -> answered(own, servers, sent));
    }

    private void answered(ServerReport own, ByteBuffer servers, long sent) {
        if (!servers.hasRemaining()) {
            context.rounds().changed();
            return;
        }
        try {
            final LeaderView answer = LeaderView.decode(servers);
            if (answer.leaseNanos() > 0) {
                context.server().renewLease(own.end().epoch(), sent + answer.leaseNanos());
            }
            final LeaderView before = context.known().view();
            context.known().answered(answer);
            sites.answered(answer, clock.nanos() - sent);
            if (!answer.served() || !answer.hasSameServers(before)) {
                context.rounds().changed();
            }
        } catch (PgraftException e) {
            LOG.error("could not decode the answer of the leader", e);
        }
    }
}
