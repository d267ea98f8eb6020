package org.pgraft.database.failover;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.database.condition.Condition;
import org.pgraft.database.condition.HandOverWait;
import org.pgraft.database.condition.Obstacle;
import org.pgraft.database.connections.ConnectionWatch;
import org.pgraft.database.cutover.CutoverService;
import org.pgraft.database.datadir.ArchivedTimelines;
import org.pgraft.database.datadir.Rebuild;
import org.pgraft.database.localserver.ClientProbe;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.localserver.PostgresServer.Problem;
import org.pgraft.database.localserver.ReplayWatch;
import org.pgraft.database.localserver.SlotName;
import org.pgraft.database.lostmajority.NewGeneration;
import org.pgraft.database.prewarm.Prewarmer;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.FailoverReport;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.ReplayLag;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerDecision;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.database.sites.SiteLag;
import org.pgraft.database.status.FailoverOverview;
import org.pgraft.database.status.NoPrimary;
import org.pgraft.database.status.ServerHealth;
import org.pgraft.database.status.ServerStatus;
import org.pgraft.database.status.StandbyFreshness;
import org.pgraft.database.switchover.HandOver;
import org.pgraft.database.switchover.HandOverControl;
import org.pgraft.database.switchover.StopGuard;
import org.pgraft.database.switchover.SuccessorCheck;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.runtime.HostNames;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.store.VersionedRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the failover of the PostgreSQL primary on this node. In each round, {@link ServerControl} controls the local
 * server, and this class sends the server's report to the leader. The leader's answer renews the primary lease. If the
 * leader is on the node of the primary, its heartbeats do so, too. On the leader, {@link FailoverLeader} elects the
 * primary. Without failover, only the status of the node is reported.
 *
 * <p>Threads: one scheduled thread runs the rounds. Reports of other nodes and answers of the leader arrive on any
 * thread.
 */
public final class FailoverService {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverService.class);
    /** The longest time between two reports of a node. */
    public static final long REPORT_INTERVAL_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(Pace.IDLE.millis);

    private static final long PROPOSAL_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final ByteBuffer NO_SERVER = ByteBuffer.allocate(0);

    /** How long a report without failover is repeated, for example until a new leader has its lease. */
    private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** How long the lag of a standby is known without an answer of the leader. An election normally takes less. */
    private static final long LAG_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final ServerReport.Member self;
    private final NodeNames names;

    /** Name of this server's slot on the other members, and of its connections. */
    private final String ownSlot;

    private final FailoverSettings settings;
    private final PostgresServer server;
    private final Rebuild rebuild;
    private final ConnectionWatch connections;
    private final ArchivedTimelines archive;
    private final RestoreWatch restores;
    private final Prewarmer prewarmer;
    private final LeaderLease lease;
    private final ClusterAccess group;
    private final BootClock clock;

    /** What a round has found. */
    private record Observed(ServerReport server, boolean readable, FailoverState state) {}

    private final FailoverReporter reporter;
    private final FailoverPrimary primary;
    private final PrimaryDecision decision;
    private final FailoverLeader leader;
    private final ServerControl control;
    private final HandOverControl steps;
    private final PlannedRestarts restarts;
    private final CutoverService cutovers;
    private final LeaderPlacement placement;
    private final SiteKeeper sites;
    private final NewGeneration generation;
    private final StopGuard stopGuard = new StopGuard();
    private final SiteLags lags = new SiteLags();
    private final StandbyFreshness freshness = new StandbyFreshness();
    private final OutageMeter outages = new OutageMeter();
    private final ReplayWatch replay = new ReplayWatch();
    private final ClientProbe probe;
    private final Rounds rounds;
    private final ReportSender reports;
    private final PrimaryHost primaryHost;
    private final Explainer explainer;

    private volatile FailoverState state = FailoverState.INITIAL;

    /** The last state whose changes were reported; null until this node has caught up. */
    private FailoverState reported;

    private CompletableFuture<ByteBuffer> proposal = CompletableFuture.completedFuture(null);
    private volatile LeaderView view = LeaderView.NONE;
    private volatile Observed observed;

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
            MachineAccess local,
            ClusterAccess group,
            BootClock clock,
            LongSupplier wallMillis,
            EventSink events) {
        this.self = options.self();
        this.names = group.names();
        this.ownSlot = SlotName.of(self.node(), names.configured(self.node()));
        this.settings = options.settings();
        this.server = local.postgres();
        this.rebuild = local.rebuild();
        this.archive = local.archive();
        this.restores = local.restores();
        this.prewarmer = local.prewarmer();
        this.cutovers = local.cutovers();
        this.connections = local.connections();
        this.lease = group.lease();
        this.group = group;
        this.clock = clock;
        probe = new ClientProbe(local.isDiskBusy());
        rounds = new Rounds(this::round, clock);
        final PrimaryLease.Timeouts timeouts = PrimaryLease.Timeouts.ofMillis(
                options.leaseMillis(), options.electionMillis(), settings.fenceWaitMillis());
        reports = new ReportSender(
                group, settings.enabled() ? timeouts.electionNanos() / 2 : REPORT_NANOS, rounds::request);
        primaryHost =
                new PrimaryHost(settings, group::replicationRole, ownSlot, HostNames.KNOWN, rounds::request, clock);
        explainer = new Explainer(self, local, primaryHost, group, clock);
        reporter = new FailoverReporter(events, names);
        primary = new FailoverPrimary(settings, server, options.rules(), names, clock);
        steps = new HandOverControl(server);
        final HandOver handOver = new HandOver(
                settings.afterShutdown(),
                this::othersSuffice,
                this::isLedElsewhere,
                this::delayOf,
                new SuccessorCheck(options.rules(), () -> view, server),
                steps::isDrained,
                group::transferLeadership,
                clock);
        control = new ServerControl(
                self.node(),
                settings,
                local,
                primaryHost,
                handOver,
                steps,
                reporter,
                new ServerDecision(options.rules()),
                () -> view.mayRestart() || group.isLearner(self.node()),
                () -> isBehind(self.node()) || replay.isLate(),
                lags::keptBytes,
                this::propose,
                clock);
        restarts = new PlannedRestarts(server, local.config(), group, this::propose);
        local.config().onChange(rounds::request);
        cutovers.onChange(rounds::request);
        connections.onChange(rounds::request);
        placement = new LeaderPlacement(self.node(), group::slowDisks, group::transferLeadership);
        sites = new SiteKeeper(settings, options.rules(), group, local.boot(), this::propose, rounds::request);
        generation = new NewGeneration(options.rules());
        decision = new PrimaryDecision(options.rules(), settings.afterShutdown());
        leader = new FailoverLeader(
                decision,
                names,
                group::refusesConnections,
                group::isLearner,
                group::slowDisks,
                clock,
                wallMillis,
                timeouts,
                rounds::request);
    }

    /** Starts the rounds on a thread. */
    public void begin(ScheduledExecutorService thread) {
        if (settings.enabled()) {
            server.onChange(rounds::request, rounds::serverChanged);
            lease.onExtension(this::leaseExtended);
        }
        rounds.begin(thread);
    }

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
        if (settings.enabled() && stored().version() > state.version()) {
            rounds.request();
        }
    }

    private VersionedRecord stored() {
        return group.stored().orElse(VersionedRecord.NONE);
    }

    /**
     * Called when the leader lease was extended. After a change of the state, the next round renews the primary lease.
     */
    private void leaseExtended() {
        final long now = clock.nanos();
        if (!leads) {
            rounds.request();
        }
        final FailoverState current = state;
        if (stored().version() == current.version()) {
            final long granted = leader.renewOwn(self.node(), current, lease.remainingNanos(now));
            if (granted > 0) {
                server.renewLease(current.epoch(), now + granted);
            }
        }
    }

    /** Never throws, because there would be no other round. */
    private Pace round() {
        if (!settings.enabled()) {
            reportWithoutServer();
            return Pace.WITHOUT_FAILOVER;
        }
        try {
            final long now = clock.nanos();
            leads = lease.isHeld();
            final Fault fault = probe.check(server.probe(), rounds.plannedMillis(), now);
            if (probe.isLate()
                    || now - group.heardNanos(now) > Pace.LATE_NANOS
                    || state.orders().restart().isActive()
                    || cutovers.isBusy()) {
                rounds.changed();
            }
            final boolean usable = server.problem() != Problem.INVALID_FILES && fault == Fault.NONE;
            final ServerReport.Member member =
                    sites.describe(self, server.maintenance().isConfigured(), connections.results());
            final Optional<ServerReport> own = server.report(usable ? member : member.withLowestPriority())
                    .map(found -> found.withFault(fault).withStall(replay.check(found, server.replayStall(), now)));
            if (own.isPresent()) {
                round(own.get());
                final boolean stays = lease.isHeld() && !server.isStopping() && !steps.isActive();
                return Pace.slowest(own.get(), control.desired(), state, view, stays, isLedElsewhere(), now);
            }
            reportWithoutServer();
        } catch (PgraftException | RuntimeException e) {
            LOG.error("could not run a round of failover", e);
        }
        return Pace.FAST;
    }

    private void round(ServerReport found) throws PgraftException {
        readState();
        final ServerReport own = restores.check(found, state);
        final LeaderView seen = view;
        final boolean open = server.isReadable() && !server.maintenance().isClosed(clock.nanos());
        reportChange(seen);
        if (expectsOutage(own, seen)) {
            connections.pause(clock.nanos());
        }
        freshness.see(own, state, seen, clock.nanos() - explainer.silenceNanos());
        // Until this node has caught up, its store has the state from before its start. A primary has its lease.
        final boolean current = reported != null || own.role() == ServerReport.Role.PRIMARY;
        observed = new Observed(
                own, server.isReplaying() && open && freshness.hasStreamed(), current ? state : FailoverState.INITIAL);
        server.neededUntil(stopGuard.neededUntil(self.node(), group.voters(), seen, isAnswered(), clock.nanos()));
        reporter.rebuilt(rebuild.copied());
        sites.see(state, clock.nanos());
        lags.see(state, seen, clock.nanos());
        outages.see(seen, state, group.heardNanos(clock.nanos()), clock.nanos());
        // A recovery skips timelines, which the old generation can have archived.
        archive.round(
                Math.max(state.isRecovering() ? 0 : state.epoch(), own.end().epoch()), clock.nanos());
        prewarmer.round(
                mayPrewarm(own) ? state.primary() : 0,
                state.orders().successor(),
                state.version(),
                own.flushed().position());
        // After a restart, the node may not have applied the latest epoch, which it may already have promised. While a
        // snapshot is being installed, the names of the standbys are unknown.
        if (group.isRemoved()) {
            server.leave();
        } else if (seen.version() <= state.version() && group.stored().isPresent()) {
            server.guard(state.epoch() != 0 && state.orders().mode() != Orders.Mode.DISABLED);
            archive.report(state.epoch());
            act(own, seen);
        }
        connections.round(seen, seen.served() && !cutovers.isBusy(), clock.nanos());
        final Condition condition =
                control.explain(explainer.condition(own, control.desired().activity(), state, primary.condition()));
        final ServerReport described = own.withCondition(
                explainer.withWarnings(cutovers.explain(restarts.explain(condition, self.node(), state)), own));
        report(withColumns(described).with(archive.ahead(own, state, seen.served(), clock.nanos())));
        coordinate(own);
        if (knowsServers()) {
            leader.servers(state, group.members(), group::silence);
        } else if (lease.heldNanos(clock.nanos()) == 0) {
            leader.follow(view);
        }
        // Last, because the primary lease does not depend on it.
        reporter.obstacles(explainer.explain(described, seen), clock.nanos());
    }

    /** The end of the WAL stream is the first sign of a failed primary. */
    private boolean expectsOutage(ServerReport own, LeaderView seen) {
        final boolean received =
                observed != null && observed.server().upstream().receiving();
        return !seen.served()
                || state.orders().successor() != 0
                || (received && !own.upstream().receiving());
    }

    /** Only a standby that can take over needs the blocks of the primary. Loading them must not delay replay. */
    private boolean mayPrewarm(ServerReport own) {
        return control.desired().action() == Desired.Action.FOLLOW
                && own.member().priority() > 0
                && !isBehind(self.node());
    }

    private ServerReport withColumns(ServerReport own) {
        final ServerReport report =
                own.withColumn("cutover", cutovers.column()).withColumn("connections", connections.column());
        return prewarmer
                .percent()
                .map(percent -> report.withColumn("warm_percent", percent.toString()))
                .orElse(report);
    }

    /** Why no primary is elected. */
    public Obstacle withoutPrimary(FailoverState current, PrimaryDecision.Cluster cluster) {
        return NoPrimary.explain(decision, current, cluster, names);
    }

    /** Whether a leader with a lease answers the reports of this node. */
    public boolean isAnswered() {
        return view.version() != LeaderView.NONE.version() && !explainer.isLeaderSilent();
    }

    /** Why no leader answers. */
    public Obstacle withoutLeader() {
        return explainer.withoutLeader();
    }

    private void readState() throws PgraftException {
        final VersionedRecord record = stored();
        if (record.version() > state.version()) {
            state = FailoverState.decode(record.state());
        }
    }

    /** What happened before this node has started and caught up is not reported again. */
    @SuppressWarnings("ReferenceEquality") // each change of the state is a new object, and this runs in each round
    private void reportChange(LeaderView seen) {
        final FailoverState current = state;
        if (seen != LeaderView.NONE && seen.version() <= current.version() && reported != current) {
            if (reported != null) {
                reporter.changed(reported, current);
            }
            reported = current;
        }
    }

    private void act(ServerReport own, LeaderView seen) {
        final Optional<FailoverState> accepted =
                generation.accept(state, own, group.previousGeneration(), rebuild.copied());
        if (accepted.isPresent()) {
            // The server follows only afterwards. With WAL of the new timeline, it could no longer be checked.
            propose(accepted.get());
            return;
        }
        final FailoverState current = withoutFinishedCopy();
        control.withdrawRestart();
        primary.see(seen);
        server.compareRequirements(seen, state.primary());
        leader.learn(state, seen);
        // While this node leaves the group or stops, the members are unknown. Their slots must remain.
        if (!group.members().isEmpty()) {
            server.peers(ownSlot, peers(seen));
            // Poolers compare the timelines of a generation, so the WAL of this server must belong to it.
            if (!state.orders().recovery().isPending(self.node())) {
                server.announce(new PostgresServer.Membership(
                        group.generation(), self.node(), addresses(seen), group.removed()));
            }
        }
        server.archived(seen.unarchived(), archive.latestAfter(own.end().epoch()));
        final boolean planned =
                restarts.round(own, state, seen, control.desired().action(), clock.nanos());
        final CutoverService.Wish wish =
                cutovers.round(own, state, seen, group.members(), isLedElsewhere(), this::propose, clock.nanos());
        // Without a leader, its last answer can be outdated.
        control.apply(own, state, current, seen, planned && (lease.isHeld() || isLedElsewhere()), wish);
        if (control.desired().action() == Desired.Action.PROMOTE) {
            primary.prepare(current, self.node(), group.voters());
        }
        if (own.leads(current.epoch()) && current.primary() == self.node()) {
            primary.checkConnection(current, group.voters(), group.silent());
            primary.next(state, own, seen, group.voters()).filter(this::propose).ifPresent(primary::proposed);
        }
    }

    /** The order to copy the primary is fulfilled when the copy was put in place. */
    private FailoverState withoutFinishedCopy() {
        if (!rebuild.copied() || !state.orders().copies().contains(self.node())) {
            return state;
        }
        final FailoverState fulfilled = state.withOrders(state.orders().withCopy(self.node(), false));
        propose(fulfilled);
        return fulfilled;
    }

    private boolean othersSuffice() {
        final Set<Integer> members = group.voters();
        final long responding = members.stream()
                .filter(node -> node != self.node() && view.servers().containsKey(node))
                .count();
        return responding > members.size() / 2 || responding == members.size() - 1;
    }

    /** A shutdown cannot wait for a successor. */
    private HandOverWait delayOf(int node) {
        if (server.isStopping()) {
            return HandOverWait.NONE;
        }
        if (isAtSilentSite(node)) {
            return HandOverWait.SITE;
        }
        if (isBehind(node)) {
            return HandOverWait.REPLAY;
        }
        return isWorkingPrimary() && prewarmer.awaits(node) ? HandOverWait.PREWARM : HandOverWait.NONE;
    }

    private boolean isBehind(int node) {
        final Map<Integer, LeaderView.Server> servers = view.servers();
        final LeaderView.Server source = servers.get(state.primary());
        final LeaderView.Server standby = servers.get(node);
        return source != null && standby != null && ReplayLag.isFar(standby.end(), source.end());
    }

    /** During a switch, the voters of the old site are no majority while their primary restarts. */
    private boolean isAtSilentSite(int node) {
        final String target = state.orders().sites().target();
        return !target.isEmpty()
                && target.equals(state.orders().sites().of(node))
                && group.leader() != node
                && !view.servers().containsKey(node);
    }

    private boolean isLedElsewhere() {
        final int current = group.leader();
        return current != 0 && current != self.node() && lease.acquiredElsewhere();
    }

    private List<PostgresServer.Peer> peers(LeaderView seen) {
        final List<PostgresServer.Peer> peers = new ArrayList<>();
        for (int node : group.members()) {
            if (node != self.node() && !primary.isWitness(node)) {
                final LeaderView.Server known = seen.servers().get(node);
                peers.add(new PostgresServer.Peer(
                        node, SlotName.of(node, names.apply(node)), known == null ? 0 : known.end()));
            }
        }
        return peers;
    }

    private Map<Integer, String> addresses(LeaderView seen) {
        final Map<Integer, String> addresses = new HashMap<>();
        for (int node : group.members()) {
            if (!primary.isWitness(node)) {
                final LeaderView.Server known = seen.servers().get(node);
                addresses.put(node, known == null ? "" : known.address());
            }
        }
        return addresses;
    }

    /** Sends the report. For the primary, the answer renews its lease from the time of sending. */
    private void report(ServerReport own) {
        final long sent = clock.nanos();
        final FailoverReport report =
                new FailoverReport(own, control.needsRestart(), archive.latest(), restores.known());
        reports.send(report.encode(), servers -> answered(own, servers, sent));
    }

    /** Without failover, the leader still needs the status of the node. */
    private void reportWithoutServer() {
        if (group.leader() != 0 && group.leader() != self.node()) {
            reports.send(NO_SERVER, servers -> {});
        }
    }

    private void answered(ServerReport own, ByteBuffer servers, long sent) {
        if (!servers.hasRemaining()) {
            rounds.changed();
            return;
        }
        try {
            final LeaderView answer = LeaderView.decode(servers);
            if (answer.leaseNanos() > 0) {
                server.renewLease(own.end().epoch(), sent + answer.leaseNanos());
            }
            final LeaderView before = view;
            view = answer;
            sites.answered(answer, clock.nanos() - sent);
            explainer.answered();
            if (!answer.served() || !answer.hasSameServers(before)) {
                rounds.changed();
            }
        } catch (PgraftException e) {
            LOG.error("could not decode the answer of the leader", e);
        }
    }

    /** As the leader: answers the report of a server, see {@link ClusterAccess#report}. */
    public ByteBuffer answer(ByteBuffer server, VersionedRecord record) throws PgraftException {
        if (!server.hasRemaining()) {
            return NO_SERVER;
        }
        return leader.answer(server, stateOf(record), group.members(), lease.remainingNanos(clock.nanos()))
                .encode();
    }

    /** Whether this node is the leader and knows which servers respond. */
    public boolean knowsServers() {
        return leader.knowsServers(group.members(), lease.heldNanos(clock.nanos()));
    }

    /** Whether this node is the leader, a primary serves clients, and no order of an operator is in the way. */
    public boolean mayChangeMembers() {
        final Orders orders = state.orders();
        return lease.isHeld()
                && view.served()
                && knowsServers()
                && orders.mode() == Orders.Mode.ACTIVE
                && orders.successor() == 0
                && orders.sites().target().isEmpty()
                && !orders.cutover().phase().isOpen();
    }

    /** Whether a member belongs to another site, which is not read-only. */
    public boolean mayTakeOver(int node) {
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

    /** See {@link SiteLags#setKeptBytes}. */
    public void setKeptWal(long bytes) {
        lags.setKeptBytes(bytes);
    }

    /** How far the other sites are behind; empty while no leader answers. */
    public List<SiteLag> siteLags() {
        return explainer.silenceNanos() < LAG_NANOS ? lags.bySite(state, clock.nanos()) : List.of();
    }

    /** The replicated state. */
    public FailoverState stateOf(VersionedRecord record) throws PgraftException {
        final FailoverState decoded = record.version() == 0 ? FailoverState.INITIAL : state;
        return record.version() == decoded.version() ? decoded : FailoverState.decode(record.state());
    }

    private void coordinate(ServerReport own) {
        final long now = clock.nanos();
        final long held = lease.heldTerm(now);
        // The timeline of the first primary can be in the archive already, for example after a restore.
        if (held == 0 || ((state.epoch() == 0 || state.isRecovering()) && !archive.hasSearched())) {
            return;
        }
        if (view.served() && state.primary() != self.node()) {
            // The primary gets only what is left of this lease. That must last for two round trips to it.
            lease.renewEarly();
        }
        leader.archived(archive.latest());
        final Optional<FailoverState> next =
                leader.next(state, group.members(), held, lease.grantedUntilNanos(), lease.failedLeader());
        if (next.isPresent()) {
            propose(next.get());
        } else if (state.lastOutageUnknown()) {
            outages.before(state.epoch()).ifPresent(millis -> propose(state.withOutage(millis)));
        }
        if (next.isEmpty() && view.served() && knowsServers() && sites.lead(self.node(), state, cluster(state), now)) {
            rounds.changed();
        }
        final boolean hangs =
                !own.serving().fault().allowsReads(); // a former primary that hangs cannot restart as a standby
        final boolean settled =
                view.served() && !state.orders().cutover().phase().isFrozen();
        if (settled
                && (self.isWitness()
                        || server.isDelayed()
                        || own.upstream().receiving()
                        || hangs
                        || state.origin().supersedes(own))) {
            placement.follow(state, lease.heldNanos(now), now);
        }
    }

    /** Returns false if the previous proposal has no result yet. A later round then decides again. */
    private boolean propose(FailoverState next) {
        if (!proposal.isDone()) {
            return false;
        }
        proposal = record(next, PROPOSAL_NANOS);
        proposal.thenAccept(response -> {
            if (Responses.isOk(response)) {
                rounds.request();
            }
        });
        return true;
    }

    /** Replaces the replicated state, if nobody else has changed it. */
    public CompletableFuture<ByteBuffer> record(FailoverState next, long timeoutNanos) {
        return group.propose(ReplaceRecord.failover(next.version(), next.encode()), timeoutNanos);
    }

    /** Whether the last round has found this server to be the primary, and without a fault. */
    public boolean isWorkingPrimary() {
        final Observed last = observed;
        return last != null
                && last.server().leads(state.epoch())
                && last.server().serving().fault() == Fault.NONE;
    }

    /** The health of this server, as the last round has found it. */
    public ServerHealth health() {
        final Observed last = observed;
        if (last == null) {
            return ServerHealth.STARTING;
        }
        final long now = clock.nanos();
        return ServerHealth.of(
                last.server(),
                freshness.correct(explainer.shown(view), last.server()),
                last.readable(),
                freshness.isCurrent(now),
                last.state(),
                explainer.silenceNanos() < LAG_NANOS ? leader.written() : ServerStatus.UNKNOWN,
                server.serves(
                        last.server().end().epoch(), TimeUnit.MILLISECONDS.toNanos(settings.fenceWaitMillis()), now));
    }

    /** What this node knows about the primary, for people. Asks the leader for the servers. */
    public CompletableFuture<FailoverOverview> overview(long timeoutNanos) {
        return group.ask(new FailoverRequest.Status(), group.leader() == 0 ? 0 : timeoutNanos)
                .thenApply(response ->
                        FailoverOverview.of(state, view, ServerStatus.decodeAll(response), withoutLeader(), names));
    }
}
