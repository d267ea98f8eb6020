package org.pgraft.tool.setup;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.pgraft.shared.health.ServerState;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.cluster.FaultTolerance;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.cluster.ProgressFilter;
import org.pgraft.tool.cluster.ProgressLine;
import org.pgraft.tool.network.TestedConnections;
import org.pgraft.tool.sql.Session;

/** Adds a configured server to its cluster: as a learner. The leader gives it a vote when it has the data. */
record Admission(Machine machine, Service service, Node node, Primary primary, Output out) {
    private static final String CANNOT_CONNECT = "08001";
    private static final Duration RESTART = Duration.ofSeconds(10);

    void run() throws IOException, InterruptedException {
        service.awaitPeerPort(node);
        // From now on, the leader can give votes at any time.
        final List<Integer> voters = primary.ask(Members::read).with(MemberStatus::votes).stream()
                .map(MemberStatus::id)
                .toList();
        primary.run(this::addLearner);
        await(MemberStatus::isReady);
        final ReceivedConfig config = ReceivedConfig.awaitRestart(machine, node.name(), primary);
        await(MemberStatus::isReady);
        TestedConnections.awaitLearners(primary::rows);
        final MemberStatus known = await(member -> member.site() != null);
        if (known.isAtActiveSite()) {
            awaitVote(voters);
        }
        final boolean neverCounts =
                machine.server().setting("pgraft.failover_priority").equals("0");
        final MemberStatus own =
                await(member -> member.isReady() && (!member.votes() || member.counts() || neverCounts));
        out.say(node.name()
                + (node.witness() ? " is a witness" : own.isPrimary() ? " is the primary" : " streams from the primary")
                + (own.votes()
                        ? ""
                        : own.isAtActiveSite()
                                ? "; it gets its vote when three members are ready"
                                : "; it belongs to site " + own.site() + ", and has no vote"));
        out.field("member", node.name());
        out.field("votes", own.votes());
        config.requireUsable();
        new TakeOver(machine).removeCopies(out);
        config.report(primary.ask(session -> session.text("SHOW pgraft.name")), out);
        if (!node.witness()) {
            BaseBackups.report(primary, machine.server().data(), out);
        }
        primary.ask(FaultTolerance::of).report(out);
    }

    /** The leader gives the votes. Two voters would both be needed for a majority, so it waits for three members. */
    private void awaitVote(List<Integer> earlierVoters) throws InterruptedException {
        final boolean ended = awaitVotes();
        final Members members = primary.ask(Members::measured);
        members.names(member -> member.votes() && !earlierVoters.contains(member.id()))
                .forEach(name -> out.progress(name + " has a vote"));
        if (!ended && members.any(member -> !member.votes() && member.name().equals(node.name()))) {
            throw ToolException.unknown(
                    node.name() + " streams, but has no vote yet",
                    "It gets one when enough other members respond. Start those that are down, or remove them. See"
                            + " pgraft status.");
        }
    }

    /** Returns false if members that are ready still have no vote after the time limit. */
    private boolean awaitVotes() throws InterruptedException {
        final long begin = System.nanoTime();
        return Wait.until(Primary.PATIENCE, () -> {
            final Members site = new Members(primary.ask(Members::measured).with(MemberStatus::isAtActiveSite));
            // Another learner can be restarting just now.
            return site.with(member -> member.votes() || member.isReady()).size() >= 3
                    ? !site.any(member -> !member.votes() && member.isReady())
                    : site.all().size() < 3 || System.nanoTime() - begin > RESTART.toNanos();
        });
    }

    private void addLearner(Session session) {
        final Members members = Members.measured(session);
        if (members.any(member -> member.serverName().equals(node.name()) && member.id() != node.id())) {
            throw ToolException.failed(
                    "another server has joined as " + node.name() + " meanwhile",
                    "Repeat the command with another --name.");
        }
        out.changed(!members.any(member -> member.id() == node.id()));
        try {
            session.rows("SELECT pgraft_add_learner($1, $2, $3)", node.id(), node.host(), node.port());
        } catch (ToolException e) {
            if (!CANNOT_CONNECT.equals(e.sqlState())) {
                throw e;
            }
            // The ports were tested before. On a busy machine, a new engine needs longer than the leader waits.
            throw ToolException.notAccepted(
                            "pgraft on this server has not responded to the leader",
                            "It may still be starting. See " + service.logName() + ", and repeat the command.")
                    .withDetail(e.detail());
        }
    }

    /** A copy can take days. So there is a time limit only while the server is unreachable, or needs an operator. */
    private MemberStatus await(Predicate<MemberStatus> wanted) throws InterruptedException {
        final ProgressFilter filter = new ProgressFilter();
        long worked = System.nanoTime();
        while (true) {
            final MemberStatus own = primary.ask(Members::measured)
                    .first(member -> member.id() == node.id())
                    .orElse(null);
            if (own != null && wanted.test(own)) {
                return own;
            }
            final boolean busy =
                    own != null && own.healthy() && own.detail() != null && !own.is(ServerState.UNREACHABLE);
            filter.texts(busy ? List.of(ProgressLine.of(node.name(), own)) : List.of(), System.nanoTime())
                    .forEach(out::progress);
            if (own != null && own.healthy() && own.hint() == null) {
                worked = System.nanoTime();
            }
            if (System.nanoTime() - worked > Primary.PATIENCE.toNanos() || service.hasStopped()) {
                throw ToolException.unknown(
                                node.name() + (service.isRunning() ? " is not ready yet" : " has stopped"),
                                hint(own) + " Then repeat the command, or undo it with pgraft leave.")
                        .withDetail(own == null ? null : own.detail());
            }
            TimeUnit.MILLISECONDS.sleep(500);
        }
    }

    /** The leader cannot distinguish a server that is down from one that does not reach it. */
    private String hint(MemberStatus own) {
        if (own != null && own.is(ServerState.UNREACHABLE) && service.isRunning()) {
            return "PostgreSQL runs, but the leader does not hear from it. Check the addresses in pgraft status, and"
                    + " open the peer ports in both directions. See also " + service.logName() + ".";
        }
        return own == null || own.hint() == null ? "See " + service.logName() + "." : own.hint();
    }
}
