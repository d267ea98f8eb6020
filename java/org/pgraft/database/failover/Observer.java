package org.pgraft.database.failover;

import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.health.status.StandbyFreshness;
import org.pgraft.database.localserver.ClientProbe;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.PostgresServer.Problem;
import org.pgraft.database.localserver.ReplayWatch;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.shared.health.ServerState;

/**
 * The first phase of a round: reads the server, the replicated state and the last answer of the leader.
 *
 * <p>Threads: that of the rounds. Any thread may call {@link #health} and {@link #isWorkingPrimary}.
 */
final class Observer {
    /** What the health checks use. */
    private record Last(ServerReport server, boolean readable, FailoverState state) {}

    private final RoundContext context;
    private final PostgresServer server;
    private final BootClock clock;
    private final SiteKeeper sites;
    private final FailoverReporter reporter;
    private final ClientProbe probe;
    private final ReplayWatch replay = new ReplayWatch();
    private final StandbyFreshness freshness = new StandbyFreshness();

    /** The last state whose changes were reported; null until this node has caught up. */
    private FailoverState reported;

    /** Null before the first observation. */
    private volatile Last last;

    Observer(RoundContext context, SiteKeeper sites, EventSink events) {
        this.context = context;
        this.server = context.server();
        this.clock = context.clock();
        this.sites = sites;
        reporter = new FailoverReporter(events, context.group().names());
        probe = new ClientProbe(context.machine().isDiskBusy());
    }

    /** Empty while the server starts, or changes its report. */
    Optional<Observation> observe(long nowNanos) throws PgraftException {
        final Optional<ServerReport> found = readServer(nowNanos);
        if (found.isEmpty()) {
            return Optional.empty();
        }
        final FailoverState state = context.known().readState();
        final ServerReport own = context.machine().restores().check(found.get(), state);
        final LeaderView view = context.known().view();
        final Observation seen = new Observation(own, state, view, standing(state, view));
        reportChanges(state, view);
        updateHealth(seen);
        return Optional.of(seen);
    }

    private Optional<ServerReport> readServer(long now) {
        final Fault fault = probe.check(server.probe(), context.rounds().plannedMillis(), now);
        if (expectsChange(now)) {
            context.rounds().changed();
        }
        final boolean usable = server.problem() != Problem.INVALID_FILES && fault == Fault.NONE;
        final ServerReport.Member member = sites.describe();
        return server.report(usable ? member : member.withLowestPriority())
                .map(found -> found.withFault(fault).withStall(replay.check(found, server.replayStall(), now)));
    }

    /** Whether the rounds must not become idle. */
    private boolean expectsChange(long now) {
        return probe.isLate()
                || now - context.group().heardNanos(now) > Pace.LATE_NANOS
                || context.known().state().orders().restart().isActive()
                || context.machine().cutovers().isBusy();
    }

    private Observation.Standing standing(FailoverState state, LeaderView view) {
        if (context.group().isRemoved()) {
            return Observation.Standing.REMOVED;
        }
        return view.version() <= state.version() && context.group().stored().isPresent()
                ? Observation.Standing.CURRENT
                : Observation.Standing.OUTDATED;
    }

    /** What happened before this node has started and caught up is not reported again. */
    @SuppressWarnings("ReferenceEquality") // each change of the state is a new object, and this runs in each round
    private void reportChanges(FailoverState state, LeaderView view) {
        if (view != LeaderView.NONE && view.version() <= state.version() && reported != state) {
            if (reported != null) {
                reporter.changed(reported, state);
            }
            reported = state;
        }
        reporter.rebuilt(context.machine().rebuild().copied());
    }

    private void updateHealth(Observation seen) {
        final ServerReport own = seen.own();
        final boolean open = server.isReadable() && !server.maintenance().isClosed(clock.nanos());
        freshness.see(
                own, seen.state(), seen.view(), clock.nanos() - context.known().silenceNanos());
        // Until this node has caught up, its store has the state from before its start. A primary has its lease.
        final boolean current = reported != null || own.role() == ServerReport.Role.PRIMARY;
        last = new Last(
                own,
                server.isReplaying() && open && freshness.hasStreamed(),
                current ? seen.state() : FailoverState.INITIAL);
    }

    /** Whether the replay of this server has made no progress for some time. */
    boolean isReplayLate() {
        return replay.isLate();
    }

    /** Whether the last round has found this server to be the primary, and without a fault. */
    boolean isWorkingPrimary() {
        final Last found = last;
        return found != null
                && found.server().leads(context.known().state().epoch())
                && found.server().serving().fault() == Fault.NONE;
    }

    /**
     * The health of this server, as the last round has found it.
     *
     * @param written the end of the primary's WAL, or {@link ServerStatus#UNKNOWN}
     */
    ServerHealth health(long written) {
        final Last found = last;
        if (found == null) {
            return ServerHealth.STARTING;
        }
        final long now = clock.nanos();
        final long waitNanos =
                TimeUnit.MILLISECONDS.toNanos(context.options().settings().fenceWaitMillis());
        final LeaderView.LastingState known = context.known().view().states().get(context.self());
        final ServerState shown = known == null ? ServerState.STARTING : known.state();
        return ServerHealth.of(
                found.server(),
                freshness.correct(context.known().isLeaderSilent() ? ServerState.WAITING : shown, found.server()),
                found.readable(),
                freshness.isCurrent(now),
                found.state(),
                written,
                server.serves(found.server().end().epoch(), waitNanos, now));
    }
}
