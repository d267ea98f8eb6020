package org.pgraft.tool.cluster;

import java.io.IOException;
import java.time.Duration;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pgraft failover}. */
@Command(
        header = "Make a server the primary if there is none.",
        description = "Use it if no server takes over by itself. If there is a primary, use pgraft switchover.")
public final class FailoverCommand implements Action {
    private static final Duration LEASE_LIMIT = Duration.ofSeconds(30);

    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Parameters(paramLabel = "NAME", description = "The new primary.")
    private String name;

    @Option(
            names = "--accept-data-loss",
            description = "Also accept a server that may lack acknowledged commits, which are then lost.")
    private boolean acceptDataLoss;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Member member;
        try (Session session = target.connect()) {
            member = Members.read(session).named(name);
        }
        final Progress progress = Progress.through(target.sessions(), out);
        try {
            // If the lease is still valid afterwards, the leader refuses the order and explains why.
            progress.await(limit.or(LEASE_LIMIT), Members::oldLeaseHasExpired);
        } catch (ToolException e) {
            throw Members.noLeader().withDetail(e.detail());
        }
        if (!progress.servers().isPrimary(member.name())) {
            try (Session session = target.connect()) {
                session.rows("SELECT pgraft_failover($1, $2)", member.serverName(), acceptDataLoss);
            }
        }
        progress.awaitPrimary(member.name(), limit.or(TimeLimit.CHANGE), "Check the states with pgraft status.");
        out.field("primary", member.name());
    }
}
