package org.pgraft.database.failover;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.datadir.Rebuild;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.PostgresErrors;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.health.connections.ConnectionWatch;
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
import org.pgraft.node.runtime.BootClock;
import org.pgraft.shared.health.ServerState;

/**
 * Finds out what does not work on this server, and reports it to the operators who connect to it.
 *
 * <p>Threads: that of {@link FailoverService}. Any thread may call {@link #withoutLeader}, {@link #answered},
 * {@link #silenceNanos} and {@link #shown}.
 */
final class Explainer {
    /** After this time without an answer, a leader does not respond. An idle node asks rarely. */
    private static final long SILENCE_NANOS = TimeUnit.MILLISECONDS.toNanos(Pace.IDLE.millis + 3000);

    private static final String MISSING =
            "Mount its disk on {server}, and restart the server. If the data was deleted, stop the server, create a"
                    + " new data directory with initdb, and start it. It then copies the primary.";

    /** A delayed standby can remain in these activities for its whole delay. */
    private static final Set<Activity> BEFORE_STREAMING =
            Set.of(Activity.AWAITING_FIRST_PRIMARY, Activity.REPLAYING, Activity.STREAMING);

    private static final String SLOW_DISK =
            "A slow disk delays elections. Check its load and its limits; the server log there shows the time of an"
                    + " fsync.";

    private final ServerReport.Member self;
    private final PostgresServer server;
    private final Rebuild rebuild;
    private final ConnectionWatch connections;
    private final PrimaryHost primaryHost;
    private final ClusterAccess group;
    private final IntFunction<String> names;
    private final BootClock clock;

    /** When the leader has last answered. */
    private volatile long answeredNanos;

    /**
     * What does not work.
     *
     * @param noPrimary why this server knows no primary
     * @param own what the server itself does or waits for, if that is not normal
     * @param detached whether it should follow the primary, but does not
     */
    record Found(Obstacle noPrimary, Obstacle own, boolean detached) {}

    Explainer(
            ServerReport.Member self,
            MachineAccess local,
            PrimaryHost primaryHost,
            ClusterAccess group,
            BootClock clock) {
        this.self = self;
        this.server = local.postgres();
        this.rebuild = local.rebuild();
        this.connections = local.connections();
        this.primaryHost = primaryHost;
        this.group = group;
        this.names = group.names();
        this.clock = clock;
    }

    void answered() {
        answeredNanos = clock.nanos();
    }

    /** How long the leader has not answered. */
    long silenceNanos() {
        return clock.nanos() - answeredNanos;
    }

    /** What this server does, as operators see it. */
    ServerState shown(LeaderView seen) {
        final LeaderView.LastingState known = seen.states().get(self.node());
        return isLeaderSilent() ? ServerState.WAITING : known == null ? ServerState.STARTING : known.state();
    }

    /** Whether a leader with a lease answers the reports of this node. */
    boolean isAnswered(LeaderView last) {
        return last.version() != LeaderView.NONE.version() && !isLeaderSilent();
    }

    /** Whether no leader answers this node. */
    boolean isLeaderSilent() {
        return group.leader() == 0 || silenceNanos() > SILENCE_NANOS;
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
                leader == self.node() ? 0 : leader, silent, group.voters().size(), names);
        return group.members().isEmpty()
                ? new Obstacle(found.cause(), (found.hint() + " " + group.foundClusterHint()).strip())
                : withSlowDisks(found);
    }

    /** Each step of an election waits for the disks of a majority. */
    private Obstacle withSlowDisks(Obstacle waiting) {
        if (waiting.isNone()) {
            return waiting;
        }
        final String slow = group.slowDisks().stream().map(names::apply).collect(Collectors.joining(", "));
        return slow.isEmpty()
                ? waiting
                : new Obstacle(waiting.cause() + "; slow disk on " + slow, (waiting.hint() + " " + SLOW_DISK).strip());
    }

    /** Reports to operators who connect to this server what does not work. */
    Found explain(ServerReport own, LeaderView seen) {
        final Obstacle noPrimary = isLeaderSilent() ? withoutLeader() : withSlowDisks(seen.obstacle());
        final boolean relevant = !own.condition().isNormal() && (noPrimary.isNone() || own.hasOwnObstacle());
        final Obstacle obstacle = relevant ? own.condition().obstacle().of(names.apply(self.node())) : Obstacle.NONE;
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
                .forEach(warning -> all.add(warning.of(names.apply(self.node()))));
        server.explain(all);
        return new Found(
                noPrimary,
                obstacle,
                own.role() != Role.PRIMARY && !own.upstream().receiving() && !self.isWitness());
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
        warnings.addAll(connections.warnings());
        final boolean works = current.state().works() && current.state() != ServerState.DELAYED;
        if (warnings.isEmpty() || !works || !current.isNormal()) {
            return current;
        }
        return new Condition(
                current.state(),
                new Obstacle(
                        (current.obstacle().isNone() ? "" : current.obstacle().cause() + "; ")
                                + warnings.stream().map(Obstacle::cause).collect(Collectors.joining("; ")),
                        warnings.stream().map(Obstacle::hint).collect(Collectors.joining(" "))));
    }

    private Condition withOwnCommits(ServerReport own, FailoverState state) {
        final OptionalLong commits = NewGeneration.fork(state, own)
                .map(fork -> rebuild.lostCommits(fork, own.end()))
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
        final Optional<Condition> progress = rebuild.progress();
        final Optional<PostgresServer.FailedRecovery> failed = server.failedRecovery();
        if (failed.isPresent() && progress.isEmpty()) {
            return failed.get().condition(clock.nanos());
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
