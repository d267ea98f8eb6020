package org.pgraft.database.failover;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.status.FailoverOverview;
import org.pgraft.database.health.status.NoPrimary;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.leader.FailoverLeader;
import org.pgraft.database.leader.SiteLags;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.sites.SiteLag;
import org.pgraft.database.switchover.HandOverControl;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.runtime.HostNames;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.store.VersionedRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the failover of the PostgreSQL primary on this node. {@link #phases} has the phases of a round. The other
 * methods answer questions of the engine.
 *
 * <p>Threads: one scheduled thread runs the rounds. Reports of other nodes and answers of the leader arrive on any
 * thread.
 */
public final class FailoverService {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverService.class);

    /** The longest time between two reports of a node. */
    public static final long REPORT_INTERVAL_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(Pace.IDLE.millis);

    /** How long the lag of a standby is known without an answer of the leader. An election normally takes less. */
    private static final long LAG_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Options options;
    private final PostgresServer server;
    private final ClusterAccess group;
    private final LeaderLease lease;
    private final BootClock clock;
    private final Rounds rounds;
    private final ClusterKnowledge known;

    private final Observer observer;
    private final BackgroundTasks background;
    private final Planner planner;
    private final Actor actor;
    private final Reporting reporting;
    private final Leading leading;

    private final HandOverControl steps;
    private final Explainer explainer;
    private final PrimaryDecision decision;
    private final FailoverLeader leader;
    private final SiteLags lags = new SiteLags();

    /** Whether the last round has begun with the leader lease. */
    private volatile boolean leads;

    /**
     * What does not change while the engine runs.
     *
     * @param self the server of this node
     * @param leaseMillis duration of the primary lease
     * @param electionMillis the election timeout
     */
    public record Options(
            ServerReport.Member self, FailoverSettings settings, long leaseMillis, long electionMillis, Rules rules) {}

    /**
     * @param wallMillis milliseconds since 1970, for the times that people read
     * @param events receives changes of the primary
     */
    public FailoverService(
            Options options,
            MachineAccess machine,
            ClusterAccess group,
            BootClock clock,
            LongSupplier wallMillis,
            EventSink events) {
        this.options = options;
        this.server = machine.postgres();
        this.group = group;
        this.lease = group.lease();
        this.clock = clock;
        final FailoverSettings settings = options.settings();
        rounds = new Rounds(this::round, clock);
        known = new ClusterKnowledge(options.self().node(), group, rounds::request, clock);
        final RoundContext context = new RoundContext(options, machine, group, known, rounds, clock);
        machine.config().onChange(rounds::request);
        machine.cutovers().onChange(rounds::request);
        machine.connections().onChange(rounds::request);

        final PrimaryHost primaryHost = new PrimaryHost(
                settings, group::replicationRole, context.ownSlot(), HostNames.KNOWN, rounds::request, clock);
        final SiteKeeper sites = new SiteKeeper(context);
        steps = new HandOverControl(server);
        explainer = new Explainer(context, primaryHost);
        decision = new PrimaryDecision(options.rules(), settings.afterShutdown());
        leader = new FailoverLeader(
                decision,
                group.names(),
                group::refusesConnections,
                group::isLearner,
                group::slowDisks,
                clock,
                wallMillis,
                context.timeouts(),
                rounds::request);

        observer = new Observer(context, sites, events);
        background = new BackgroundTasks(context);
        planner = new Planner(context, observer, primaryHost, steps, lags);
        actor = new Actor(context, steps);
        reporting = new Reporting(context, planner, explainer, sites);
        leading = new Leading(context, leader, sites, lags);
    }

    /** Starts the rounds on a thread. */
    public void begin(ScheduledExecutorService thread) {
        if (options.settings().enabled()) {
            server.onChange(rounds::request, rounds::serverChanged);
            lease.onExtension(this::leaseExtended);
        }
        rounds.begin(thread);
    }

    /* ---------- rounds ---------- */

    /** Never throws, because there would be no other round. */
    private Pace round() {
        if (!options.settings().enabled()) {
            reporting.reportWithoutServer();
            return Pace.WITHOUT_FAILOVER;
        }
        try {
            final long now = clock.nanos();
            leads = lease.isHeld();
            return phases(now);
        } catch (PgraftException | RuntimeException e) {
            LOG.error("could not run a round of failover", e);
            return Pace.FAST;
        }
    }

    private Pace phases(long now) throws PgraftException {
        final Optional<Observation> observed = observer.observe(now);
        if (observed.isEmpty()) {
            reporting.reportWithoutServer();
            return Pace.FAST;
        }
        final Observation seen = observed.get();
        leading.remember(seen);
        background.round(seen, planner.desired());

        final RoundPlan plan = planner.decide(seen);
        actor.act(seen, plan, planner.desired());
        final ServerReport described = reporting.report(seen, actor.conditionOfPrimary());
        leading.lead(seen);

        // Last, because the primary lease does not depend on it.
        explainer.explain(described, seen.view());
        return pace(seen, now);
    }

    private Pace pace(Observation seen, long now) {
        if (server.isStopping()) {
            // A shutdown that waits for other members must see at once when one of them stops.
            return Pace.FAST;
        }
        final boolean stays = lease.isHeld() && !steps.isActive();
        return Pace.slowest(
                seen.own(), planner.desired(), seen.state(), known.view(), stays, known.isLedElsewhere(), now);
    }

    /* ---------- events between the rounds ---------- */

    /** Called when there is another Raft leader. Does not block. */
    public void leaderChanged() {
        rounds.request();
    }

    /** See {@link FailoverLeader#responded}. */
    public void followerResponded(int node, long connectedNanos, long sentNanos) {
        leader.responded(node, connectedNanos, sentNanos);
    }

    /** Called on the apply thread after each entry. Does not block. */
    public void applied() {
        rounds.changed();
        if (options.settings().enabled()
                && known.stored().version() > known.state().version()) {
            rounds.request();
        }
    }

    /**
     * Called when the leader lease was extended. After a change of the state, the next round renews the primary lease.
     */
    private void leaseExtended() {
        final long now = clock.nanos();
        if (!leads) {
            rounds.request();
        }
        final FailoverState current = known.state();
        if (known.stored().version() == current.version()) {
            final long granted = leader.renewOwn(options.self().node(), current, lease.remainingNanos(now));
            if (granted > 0) {
                server.renewLease(current.epoch(), now + granted);
            }
        }
    }

    /** As the leader: answers the report of a server, see {@link ClusterAccess#report}. */
    public ByteBuffer answer(ByteBuffer server, VersionedRecord record) throws PgraftException {
        if (!server.hasRemaining()) {
            return Reporting.NO_SERVER;
        }
        return leader.answer(server, stateOf(record), group.members(), lease.remainingNanos(clock.nanos()))
                .encode();
    }

    /** Replaces the replicated state, unless it has changed meanwhile. */
    public CompletableFuture<ByteBuffer> record(FailoverState next, long timeoutNanos) {
        return known.record(next, timeoutNanos);
    }

    /** See {@link SiteLags#setKeptBytes}. */
    public void setKeptWal(long bytes) {
        lags.setKeptBytes(bytes);
    }

    /* ---------- questions ---------- */

    /** The replicated state. */
    public FailoverState stateOf(VersionedRecord record) throws PgraftException {
        return known.stateOf(record);
    }

    /** Why no primary is elected. */
    public Obstacle withoutPrimary(FailoverState current, PrimaryDecision.Cluster cluster) {
        return NoPrimary.explain(decision, current, cluster, group.names());
    }

    /** Whether a leader with a lease answers the reports of this node. */
    public boolean isAnswered() {
        return known.isAnswered();
    }

    /** Why no leader answers. */
    public Obstacle withoutLeader() {
        return explainer.withoutLeader();
    }

    /** Whether this node is the leader and knows which servers respond. */
    public boolean knowsServers() {
        return leading.knowsServers();
    }

    /** Whether this node is the leader, a primary serves clients, and no order of an operator is in the way. */
    public boolean mayChangeMembers() {
        final Orders orders = known.state().orders();
        return lease.isHeld()
                && known.view().served()
                && knowsServers()
                && orders.mode() == Orders.Mode.ACTIVE
                && orders.successor() == 0
                && orders.sites().target().isEmpty()
                && !orders.cutover().phase().isOpen();
    }

    /** Whether a member belongs to another site, which is not read-only. */
    public boolean mayTakeOver(int node) {
        final FailoverState state = known.state();
        return state.orders().sites().mayTakeOver(node, state.activeSite());
    }

    /** What the leader knows about the servers. */
    public PrimaryDecision.Cluster cluster(FailoverState current) {
        return leader.cluster(current, group.members());
    }

    /** As the leader: what operators see of the servers. */
    public List<ServerStatus> servers(FailoverState current) {
        return leader.servers(current, group.members(), group::silence).stream()
                .map(server -> lags.describe(server, current, clock.nanos()))
                .toList();
    }

    /** How far the other sites are behind; empty while no leader answers. */
    public List<SiteLag> siteLags() {
        return known.silenceNanos() < LAG_NANOS ? lags.bySite(known.state(), clock.nanos()) : List.of();
    }

    /** Whether the last round has found this server to be the primary, and without a fault. */
    public boolean isWorkingPrimary() {
        return observer.isWorkingPrimary();
    }

    /** The health of this server, as the last round has found it. */
    public ServerHealth health() {
        return observer.health(known.silenceNanos() < LAG_NANOS ? leader.written() : ServerStatus.UNKNOWN);
    }

    /** What this node knows about the primary, for people. Asks the leader for the servers. */
    public CompletableFuture<FailoverOverview> overview(long timeoutNanos) {
        return group.ask(new FailoverRequest.Status(), group.leader() == 0 ? 0 : timeoutNanos)
                .thenApply(response -> FailoverOverview.of(
                        known.state(), known.view(), ServerStatus.decodeAll(response), withoutLeader(), group.names()));
    }
}
