package org.pgraft.worker.engine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.pgraft.consensus.backup.Backups;
import org.pgraft.consensus.bootstrap.DirectoryProbe;
import org.pgraft.consensus.bootstrap.OpenPort;
import org.pgraft.consensus.bootstrap.PeerMessageDecoder;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.LeaderEvents;
import org.pgraft.consensus.lease.LeadershipTransfer;
import org.pgraft.consensus.membership.CredentialExchange;
import org.pgraft.consensus.membership.JoinRequest;
import org.pgraft.consensus.membership.MemberKeeper;
import org.pgraft.consensus.membership.MemberRegistration;
import org.pgraft.consensus.membership.Membership;
import org.pgraft.consensus.membership.MembershipEvents;
import org.pgraft.consensus.membership.NodeJoin;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerStatusTable;
import org.pgraft.consensus.peer.SlowDisks;
import org.pgraft.consensus.proposal.LeaderClient;
import org.pgraft.consensus.ratis.RatisServer;
import org.pgraft.database.config.ConfigKeeper;
import org.pgraft.database.config.ConfigRequests;
import org.pgraft.database.config.ConfigStore;
import org.pgraft.database.health.status.FailoverOverview;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.sites.SiteLag;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.ConditionWaiter;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.Latencies;
import org.pgraft.node.runtime.NodeLabels;
import org.pgraft.node.runtime.Watchdog;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.BusyDisk;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DiskSpeed;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.store.files.StoreDirectory;
import org.pgraft.worker.repair.SurvivingNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's replica of the Raft group: log, store, leader lease, and request handling. An {@link Engine} creates it
 * once, when the node may participate, and closes it. A node that is not a member of a cluster has a replica without a
 * group.
 *
 * <p>The constructor creates the components, each after those that it uses. All of them exist when {@link #start} opens
 * the log, and the threads of the Raft group start to call them.
 *
 * <p>Threads: threads that hold the engine's monitor call the constructor, {@link #start}, {@link #begin} and
 * {@link #close}, in this order; these block. The worker's main thread calls {@link #overdue}. Any thread may call the
 * other methods, which do not block. The class has no locks.
 */
final class Replica implements SurvivingNode.Running {
    private static final Logger LOG = LoggerFactory.getLogger(Replica.class);
    private static final long TRANSFER_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);
    private static final long CONNECT_SECONDS = 2;

    /**
     * What the engine passes to the replica.
     *
     * @param limits how the store is opened
     * @param sync makes files durable
     * @param running whether the node participates: from {@link #begin} until the engine stops
     * @param failed receives errors that must stop the engine
     */
    record Parts(
            Settings settings,
            DataDirectory files,
            Store.Limits limits,
            Host host,
            Threads threads,
            Network network,
            Run run,
            Backups backups,
            Latencies latencies,
            DirectorySync sync,
            BooleanSupplier running,
            Consumer<Throwable> failed) {}

    private final Parts parts;
    private final Settings settings;
    private final int self;
    private final UUID cluster;
    private final CurrentStore store;
    private final RatisServer server;
    private final RaftGroup raft;
    private final KnownPeers knownPeers;
    private final DiskSpeed disk;
    private final SlowDisks slowDisks;
    private final LeaderAccess access;
    private final Membership membership;
    private final MemberRegistration memberRegistration;
    private final MemberKeeper memberKeeper;
    private final ConfigKeeper config;
    private final LocalFailover failover;
    private final LeaderClient leaderClient;
    private final ReadBarrier barrier;
    private final RequestRouter requestRouter;
    private final AutoCompactor autoCompactor;
    private final LeaderEvents leaders;
    private final StatusReporter reporter;
    private final Watchdog watchdog;
    private final PeerRequestHandler peerRequests;
    private final EngineEvents events;

    /** Creates a replica without starting it. Fails if the disk does. */
    Replica(Parts parts) throws IOException {
        this.parts = parts;
        this.settings = parts.settings();
        this.self = settings.nodeId();
        this.cluster = parts.run().cluster();
        final Host host = parts.host();
        final BootClock clock = host.clock();
        final Threads threads = parts.threads();
        final PeerClients clients = parts.network().clients();

        // the log and the store
        final AppliedIndex applied = new AppliedIndex();
        store = new CurrentStore(host.sink(), () -> {
            host.storeChanged().run();
            host.wakeWorker().run();
        });
        disk = new DiskSpeed(settings.fsyncTimeoutMillis());
        server = new RatisServer(new RatisServer.Parts(
                settings,
                cluster,
                clients.moved(),
                parts.files(),
                new StoreDirectory(parts.files().store(), parts.limits()),
                parts.run().storage(),
                applied,
                parts.network().credentials().clientContext(),
                clock,
                parts.latencies(),
                host.eventSink(),
                parts.sync(),
                disk,
                threads.routing(),
                threads.slow()));
        raft = server.group();

        // the other members, and the leader
        final PeerStatusTable peerStatus = new PeerStatusTable();
        knownPeers = new KnownPeers(self, cluster, raft::members, clients, clock);
        slowDisks = new SlowDisks(self, cluster, disk, parts.files().root(), raft::members, clients, clock);
        final MemberView members =
                new MemberView(self, raft, store::get, applied, peerStatus, clock, settings.electionTimeoutMillis());
        access = LeaderAccess.create(parts, raft, store::get, applied, peerStatus);
        final IntFunction<Optional<MemberRecord>> memberTable = this::member;
        final NodeJoin join = new NodeJoin(
                new JoinRequest(self, cluster, settings.clusterId(), clients),
                new DirectoryProbe(self, cluster, parts.run().presented(), clients),
                memberTable,
                access::propose,
                clock);
        membership = new Membership(
                self,
                raft,
                access.lease(),
                join,
                members::asLeader,
                memberTable,
                access::propose,
                new LeadershipTransfer(self, raft, access.lease(), members::asLeader, transferTimeoutNanos()),
                clock);
        access.stall().onSlowDisk(node -> threads.routing().execute(() -> leaveSlowDisk(node)));
        memberRegistration = new MemberRegistration(
                self,
                parts.run().identity(),
                parts.run().previous(),
                parts.run().number(),
                settings,
                access.internal(),
                access.log(),
                parts.failed());

        // failover, and what only the leader does
        final ConfigStore configStore = new ConfigStore(store::get, this::catchUp, access::propose);
        config = new ConfigKeeper(settings, configStore, host.server(), host.eventSink(), clock);
        final CatalogPeers catalogs =
                new CatalogPeers(self, cluster, raft, clients, settings.pgdata(), new NodeLabels(this::nameOf));
        failover = LocalFailover.create(
                parts,
                raft,
                store::get,
                access,
                knownPeers,
                slowDisks,
                members,
                config,
                catalogs,
                this::askLeader,
                this::transferIfLeader,
                membership);
        final Lessor lessor = new Lessor(
                store::get,
                () -> access.lease().heldTerm(clock.nanos()),
                access.internal()::appendAsLeader,
                clock,
                threads.routing());
        autoCompactor = new AutoCompactor(
                access.lease()::isHeld,
                access.internal()::appendAsLeader,
                settings.compactionThreshold(),
                settings.compactionAgeMillis(),
                settings.maxStoreBytes());
        final OperatorRequestHandler operators =
                new OperatorRequestHandler(settings, failover.service(), failover.names(), failover.group()::voters);
        final LeaderRequestHandler leaderRequests = new LeaderRequestHandler(
                store::get, applied, members, membership, lessor, failover.service(), operators, access.log());
        memberKeeper = new MemberKeeper(
                members::asLeader,
                join,
                failover.service()::mayChangeMembers,
                failover.service()::mayTakeOver,
                leaderRequests);

        // requests and events
        leaderClient = new LeaderClient(access.log(), access.lease(), clock, threads.routing(), leaderRequests);
        final ConditionWaiter waiter = new ConditionWaiter(clock, threads.routing());
        barrier = new ReadBarrier(leaderClient, applied, store, waiter);
        final CredentialExchange credentials =
                new CredentialExchange(self, cluster, parts.network().keeper(), raft, clients, failover.names());
        requestRouter = RequestRouter.create(
                parts,
                raft,
                store,
                applied,
                access,
                leaderClient,
                operators,
                memberRegistration,
                credentials,
                new ConfigRequests(
                        settings.failover().enabled(),
                        configStore,
                        new ConfigPeers(self, cluster, raft, clients, this::askLeader, config),
                        clock),
                waiter,
                barrier);
        peerRequests = new PeerRequestHandler(
                parts,
                raft,
                server::answer,
                store,
                knownPeers,
                slowDisks,
                access,
                leaderRequests,
                memberRegistration,
                credentials,
                config,
                catalogs,
                failover.prewarmer());
        final NodeLabels labels = new NodeLabels(this::nameOf);
        leaders = new LeaderEvents(host.eventSink(), labels);
        reporter = new StatusReporter(
                self,
                settings.clusterId(),
                raft,
                store::get,
                applied,
                members,
                access.requestCounters(),
                access.lease());
        final BusyDisk busyDisk = new BusyDisk(parts.files().root());
        access.stall().observe(failover.service()::isWorkingPrimary, busyDisk);
        watchdog = new Watchdog(clock, settings.hangTimeoutMillis(), busyDisk);
        events = new EngineEvents(
                parts,
                raft,
                store,
                leaders,
                new MembershipEvents(host.eventSink(), labels),
                access.lease(),
                peerStatus,
                reporter,
                memberRegistration,
                autoCompactor,
                lessor,
                failover.service(),
                config);
    }

    /** The leader can be this node. Then its own failover answers, so the two refer to each other. */
    private CompletableFuture<ByteBuffer> askLeader(Request request, long timeoutNanos) {
        return leaderClient.execute(
                request.encode(), parts.host().clock().nanos() + timeoutNanos, LeaderClient.Policy.read());
    }

    private CompletableFuture<ByteBuffer> catchUp(long deadlineNanos) {
        return barrier.pass(deadlineNanos);
    }

    private void leaveSlowDisk(int node) {
        LOG.warn(
                "transferring leadership to {}, because an fsync takes longer than pgraft.fsync_timeout",
                new NodeLabels(this::nameOf).of(node));
        transferIfLeader(node);
    }

    /** A leader that has released its lease is already transferring the leadership. */
    private void transferIfLeader(int node) {
        if (access.lease().isRenewing()) {
            membership.transferLeadership(node, transferTimeoutNanos());
        }
    }

    /** Enough for a repeated election. */
    private long transferTimeoutNanos() {
        return TimeUnit.MILLISECONDS.toNanos(3L * settings.electionTimeoutMillis());
    }

    /** Opens the log, the store and the peer port. From now on, this node votes and follows the leader. */
    void start() throws IOException {
        server.start(
                events,
                new RatisServer.Peers(
                        parts.network().port(),
                        parts.network().clients(),
                        new PeerMessageDecoder(cluster, peerRequests),
                        knownPeers::include,
                        parts.network().existing()::contactedBy,
                        peerRequests::confirmTerm));
        parts.network().existing().startedListening();
        HealthChecks.enter(
                watchdog, raft, parts.threads().routing(), parts.threads().leasing(), parts.network());
    }

    /** Starts the periodic tasks. */
    void begin() {
        memberRegistration.begin();
        final long contactMillis =
                Math.max(1, settings.electionTimeoutMillis() / KnownPeers.CONTACTS_PER_ELECTION_TIMEOUT);
        parts.threads()
                .routing()
                .scheduleWithFixedDelay(
                        this::contactWithoutLeader, contactMillis, contactMillis, TimeUnit.MILLISECONDS);
        parts.threads().routing().scheduleWithFixedDelay(this::keepConnected, 0, CONNECT_SECONDS, TimeUnit.SECONDS);
        if (OpenPort.canMisleadOthers(settings)) {
            parts.threads().routing().scheduleWithFixedDelay(this::refuseCommands, 0, 1, TimeUnit.SECONDS);
        }
        failover.service().begin(parts.threads().leasing());
        settings.membersFile()
                .ifPresent(file -> memberKeeper.begin(file, parts.threads().slow()));
        new PeriodicTasks(
                        self,
                        store,
                        autoCompactor,
                        memberRegistration,
                        raft.health(),
                        slowDisks,
                        barrier,
                        parts.host().clock(),
                        parts.threads().slow(),
                        parts.running(),
                        parts.failed())
                .begin();
    }

    /** Repeated, because the log is applied only when there is a leader. */
    private void refuseCommands() {
        if (store.get().filter(OpenPort::hasCommands).isPresent()) {
            parts.failed().accept(OpenPort.distrusted(settings));
        }
    }

    /** A leader without its lease may be isolated, so it contacts the others, too. */
    private void contactWithoutLeader() {
        final int leader = raft.leader();
        if ((leader == 0 || (leader == self && !access.lease().isHeld())) && raft.isMember()) {
            knownPeers.contactMembers();
        } else {
            knownPeers.endContact();
        }
    }

    private void keepConnected() {
        if (raft.isMember()) {
            knownPeers.keepConnected(raft.leader() != 0);
            raft.prepareLeadership();
            parts.run().repair().guard().contactSilent(raft);
        }
    }

    /** See {@link Engine#submit}. */
    CompletableFuture<ByteBuffer> submit(ByteBuffer request, long deadlineNanos) {
        return requestRouter.submit(request, deadlineNanos);
    }

    /** The record of a node in the member table, with its present address. */
    Optional<MemberRecord> member(int node) {
        final MovedMembers.Move move = parts.network().clients().moved().all().get(node);
        return store.get()
                .flatMap(open -> open.member(node))
                .map(found -> move == null ? found : found.at(HostPort.parse(move.address())));
    }

    /** Host and port of each member. */
    Map<Integer, String> addresses() {
        final Map<Integer, String> addresses = new HashMap<>();
        raft.members().forEach((node, at) -> addresses.put(node, HostPort.format(at.getHostString(), at.getPort())));
        return addresses;
    }

    /** A leader without a majority keeps its role for a while, but not its lease. */
    @Override
    public boolean hasLeader() {
        if (raft.leader() == self) {
            return access.lease().isHeld();
        }
        // The connection can work in one direction only.
        final long silentNanos = parts.host().clock().nanos() - access.voter().logMessageNanos();
        return failover.service().isAnswered()
                || (raft.leader() != 0
                        && silentNanos < TimeUnit.MILLISECONDS.toNanos(settings.electionTimeoutMillis()));
    }

    /** Blocks. */
    @Override
    public void copyStore(Path directory) throws PgraftException, IOException {
        final Supplier<PgraftException> closed = () -> new PgraftException(Errors.installingSnapshot());
        raft.log().orElseThrow(closed).copy(store.get().orElseThrow(closed), directory);
    }

    List<SiteLag> siteLags() {
        return failover.service().siteLags();
    }

    @Override
    public RaftGroup raft() {
        return raft;
    }

    LeaderAccess access() {
        return access;
    }

    ConfigKeeper config() {
        return config;
    }

    StatusReporter reporter() {
        return reporter;
    }

    /** Reports an event if there is no leader any more. */
    void checkLeader() {
        leaders.check(raft::leader);
    }

    /** See {@link Engine#serverHealth}. */
    Optional<ServerHealth> serverHealth() {
        return settings.failover().enabled() ? Optional.of(failover.service().health()) : Optional.empty();
    }

    /** See {@link Engine#followedPrimary}. */
    String followedPrimary() {
        return serverHealth()
                .flatMap(health -> health.followed(settings.nodeId()))
                .map(failover.names()::apply)
                .orElse("");
    }

    /** See {@link Engine#failoverOverview}. */
    CompletableFuture<FailoverOverview> failoverOverview(long timeoutNanos) {
        return failover.service().overview(timeoutNanos);
    }

    /** See {@link Engine#overdue}. */
    Optional<String> overdue() {
        return watchdog.overdue();
    }

    /** Applies the settings that can change while the engine runs. */
    void reload(Settings changed) {
        watchdog.setLimit(changed.hangTimeoutMillis());
        access.stall().setLimits(changed.fsyncTimeoutMillis(), changed.hangTimeoutMillis());
        disk.setTimeout(changed.fsyncTimeoutMillis());
        raft.snapshots().setInterval(changed.snapshotInterval());
        access.lease().setInterval(changed.heartbeatIntervalMillis());
        autoCompactor.setHistory(changed.compactionThreshold(), changed.compactionAgeMillis());
        failover.archive().setCommand(changed.restoreCommand());
        failover.prewarmer().setRate(changed.prewarmRate());
        failover.service().setKeptWal(changed.keptWalBytes());
        config.reload(changed);
    }

    /**
     * Closes the log, the store and the peer port. Blocks for a few seconds at most.
     *
     * @param transfer whether to transfer leadership to another member first, if this node is the leader
     */
    void close(boolean transfer) {
        if (transfer) {
            transferLeadership();
        }
        access.lease().lost("the engine stops");
        failover.close();
        config.close();
        access.queue().close();
        server.close();
    }

    /**
     * Transfers leadership to another member if this node is the leader. Blocks until there is a new leader, for a
     * limited time.
     */
    void transferLeadership() {
        if (access.lease().isRenewing()) {
            membership.transferBeforeStop(TRANSFER_NANOS);
        }
    }

    private String nameOf(int node) {
        return failover.names().apply(node);
    }
}
