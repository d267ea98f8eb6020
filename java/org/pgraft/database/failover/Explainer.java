package org.pgraft.database.failover;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.PostgresErrors;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.health.status.NoLeader;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.PostgresServer.Problem;
import org.pgraft.database.lostmajority.NewGeneration;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.runtime.LastingProblem;
import org.pgraft.shared.health.ServerState;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out what does not work on this server, and reports it to the operators who connect to it. It logs what lasts.
 *
 * <p>Threads: that of {@link FailoverService}. Any thread may call {@link #withoutLeader}.
 */
final class Explainer {
    private static final Logger LOG = LoggerFactory.getLogger(Explainer.class);

    private static final String MISSING =
            "Mount its disk on {server}, and restart the server. If the data was deleted, stop the server, create a"
                    + " new data directory with initdb, and start it. It then copies the primary.";

    /** A delayed standby can remain in these activities for its whole delay. */
    private static final Set<Activity> BEFORE_STREAMING =
            Set.of(Activity.AWAITING_FIRST_PRIMARY, Activity.REPLAYING, Activity.STREAMING);

    private static final String SLOW_DISK =
            "A slow disk delays elections. Check its load and its limits; the server log there shows the time of an"
                    + " fsync.";

    private final RoundContext context;
    private final PostgresServer server;
    private final PrimaryHost primaryHost;
    private final ClusterAccess group;
    private final IntFunction<String> names;
    private final LastingProblem withoutPrimary = new LastingProblem();
    private final LastingProblem notNormal = new LastingProblem();

    Explainer(RoundContext context, PrimaryHost primaryHost) {
        this.context = context;
        this.server = context.server();
        this.primaryHost = primaryHost;
        this.group = context.group();
        this.names = group.names();
    }

    /** Why no leader answers. */
    Obstacle withoutLeader() {
        if (group.isRemoved()) {
            return NoLeader.REMOVED;
        }
        final int leader = group.leader();
        final Map<Integer, Obstacle> silent = group.silent().stream()
                .filter(group.voters()::contains)
                .collect(Collectors.toMap(node -> node, group::silence));
        final Obstacle found = NoLeader.explain(
                leader == context.self() ? 0 : leader, silent, group.voters().size(), names);
        return group.members().isEmpty()
                ? new Obstacle(found.cause(), (found.hint() + " " + group.foundClusterHint()).strip())
                : withSlowDisks(found);
    }

    /** Each step of an election waits for the disks of a majority. */
    private Obstacle withSlowDisks(Obstacle waiting) {
        final String slow = group.slowDisks().stream().map(names::apply).collect(Collectors.joining(", "));
        return waiting.isNone() || slow.isEmpty()
                ? waiting
                : waiting.and(new Obstacle("slow disk on " + slow, SLOW_DISK));
    }

    /** Reports to operators who connect to this server what does not work. */
    void explain(ServerReport own, LeaderView seen) {
        final Obstacle noPrimary = context.known().isLeaderSilent() ? withoutLeader() : withSlowDisks(seen.obstacle());
        final boolean relevant = !own.condition().isNormal() && (noPrimary.isNone() || own.hasOwnObstacle());
        final Obstacle obstacle = relevant ? own.condition().obstacle().of(names.apply(own.node())) : Obstacle.NONE;
        final List<Obstacle> all = new ArrayList<>();
        if (!noPrimary.isNone()) {
            all.add(new Obstacle("no primary: " + noPrimary.cause(), noPrimary.hint()));
        }
        if (relevant) {
            all.add(obstacle);
        }
        // An expired certificate can be the cause of the other problems.
        server.warnings().stream()
                .filter(warning -> !obstacle.cause().contains(warning.cause()))
                .forEach(warning -> all.add(warning.of(names.apply(own.node()))));
        server.explain(all);

        final long now = context.clock().nanos();
        if (withoutPrimary.isDue(noPrimary.cause(), now)) {
            LOG.warn("no primary is available: {}", noPrimary.text());
        }
        if (notNormal.isDue(obstacle.cause(), now)) {
            final boolean detached = own.role() != Role.PRIMARY
                    && !own.upstream().receiving()
                    && !own.member().isWitness();
            LOG.warn("{}{}", detached ? "this server does not follow the primary: " : "", obstacle.text());
        }
    }

    /**
     * Returns what the server does or waits for.
     *
     * @param desired what it shall do
     * @param primary the condition of the primary of the current epoch, if this is that server
     */
    Condition condition(ServerReport own, Activity desired, FailoverState state, Condition primary) {
        if (!server.missingFile().isEmpty()) {
            return new Condition(
                    ServerState.FAILED, new Obstacle("\"" + server.missingFile() + "\" is missing", MISSING));
        }
        if (own.serving().fault() != Fault.NONE) {
            return new Condition(ServerState.FAILED, own.serving().fault().obstacle());
        }
        if (own.hangs()) {
            return new Condition(ServerState.FAILED, own.replay().stall().obstacle());
        }
        if (desired == Activity.REPLAYING && own.replay().stall() == Stall.WAITS) {
            return new Condition(ServerState.STARTING, Stall.WAITS.obstacle());
        }
        final Condition current = withoutProblem(own, desired, state, primary);
        if (current.state().works() && server.isStopCertain()) {
            // Other members must not count on this one when they decide whether they can stop.
            return Activity.AWAITING_SHUTDOWN.condition();
        }
        final Problem problem = server.problem();
        // Most problems prevent only the next start or promotion.
        return problem == Problem.NONE
                ? current
                : new Condition(problem.needsRestart() ? ServerState.WAITING : current.state(), problem.obstacle());
    }

    /** Warnings do not replace the description of a server that waits or has failed. Any role can cause some. */
    Condition withWarnings(Condition current, ServerReport own) {
        final List<Obstacle> warnings = new ArrayList<>(server.warnings());
        if (own.replay().stall() == Stall.WAITS) {
            warnings.add(0, Stall.WAITS.obstacle());
        }
        warnings.addAll(context.machine().connections().warnings());
        final boolean works = current.state().works() && current.state() != ServerState.DELAYED;
        return works && current.isNormal()
                ? new Condition(current.state(), warnings.stream().reduce(current.obstacle(), Obstacle::and))
                : current;
    }

    private Condition withOwnCommits(ServerReport own, FailoverState state) {
        final OptionalLong commits = NewGeneration.fork(state, own)
                .map(fork -> context.machine().rebuild().lostCommits(fork, own.end()))
                .orElse(OptionalLong.of(Promotion.UNCOUNTABLE));
        final String number = commits.isEmpty()
                ? "its commits are being counted"
                : commits.getAsLong() < 0
                        ? "its commits cannot be counted"
                        : commits.getAsLong() + (commits.getAsLong() == 1 ? " commit" : " commits");
        final Condition held = Activity.OLD_GENERATION.condition();
        return new Condition(
                held.state(),
                new Obstacle(
                        held.obstacle().cause() + ": " + number, held.obstacle().hint()));
    }

    private Condition withoutProblem(ServerReport own, Activity desired, FailoverState state, Condition primary) {
        if (desired == Activity.OLD_GENERATION) {
            return withOwnCommits(own, state);
        }
        final Optional<Condition> progress = context.machine().rebuild().progress();
        final Optional<PostgresServer.FailedRecovery> failed = server.failedRecovery();
        if (failed.isPresent() && progress.isEmpty()) {
            return failed.get().condition(context.clock().nanos());
        }
        if (own.leads(state.epoch())) {
            return primary.isNormal() ? desired.condition() : primary;
        }
        final String delay = server.delayedBy();
        if (!delay.isEmpty()
                && (desired == Activity.PROMOTING || (desired == Activity.AWAITING_ELECTION && !own.ready()))) {
            return (desired == Activity.PROMOTING ? desired : Activity.REPLAYING).delayedBy(delay);
        }
        final String upstream = names.apply(state.primary());
        final boolean follows = desired == Activity.STREAMING && own.upstream().receiving();
        if (progress.isPresent()) {
            final Condition found = PostgresErrors.rebuild(progress.get(), upstream);
            // Only the deletion of replaced files has failed.
            return follows ? new Condition(ServerState.STREAMING, found.obstacle()) : found;
        }
        if (server.isDelayed() && BEFORE_STREAMING.contains(desired)) {
            return Activity.DELAYED.condition();
        }
        if (desired != Activity.STREAMING || follows) {
            return desired.condition();
        }
        final String error = primaryHost.isUnknown(state.address())
                ? "could not translate host name in \"" + state.address() + "\" to address"
                : server.replicationError();
        return error.isEmpty() ? desired.condition() : PostgresErrors.replication(error, upstream);
    }
}
