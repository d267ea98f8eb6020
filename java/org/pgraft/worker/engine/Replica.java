package org.pgraft.worker.engine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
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
 * the log, and the threads of the Raft group start to call them. The classes that connect many components get the
 * replica itself, and read its fields.
 *
 * <p>Threads: threads that hold the engine's monitor call the constructor, {@link #start}, {@link #begin} and
 * {@link #close}, in this order; these block. Any thread may call the other methods, which do not block. The class has
 * no locks.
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

    final Parts parts;
    final Settings settings;
    final int self;
    final UUID cluster;
    final BootClock clock;
    final NodeLabels labels = new NodeLabels(this::nameOf);
    final AppliedIndex applied = new AppliedIndex();
    final PeerStatusTable peerStatus = new PeerStatusTable();
    final CurrentStore store;
    final RaftGroup raft;
    final KnownPeers knownPeers;
    final SlowDisks slowDisks;
    final MemberView members;
    final LeaderAccess access;
    final Membership membership;
    final MemberRegistration memberRegistration;
    final ConfigKeeper config;
    final CatalogPeers catalogs;
    final LocalFailover failover;
    final Lessor lessor;
    final AutoCompactor autoCompactor;
    final LeaderRequestHandler leaderRequests;
    final LeaderClient leader;
    final ReadBarrier barrier;
    final CredentialExchange credentials;
    final RequestRouter requestRouter;
    final LeaderEvents leaders;
    final StatusReporter reporter;
    final Watchdog watchdog;
    private final RatisServer server;
    private final DiskSpeed disk;
    private final MemberKeeper memberKeeper;

    /** Creates a replica without starting it. Fails if the disk does. */
    Replica(Parts parts) throws IOException {
        this.parts = parts;
        this.settings = parts.settings();
        this.self = settings.nodeId();
        this.cluster = parts.run().cluster();
        this.clock = parts.host().clock();
        final Host host = parts.host();
        final Threads threads = parts.threads();
        final PeerClients clients = parts.network().clients();

        // the log and the store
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
        knownPeers = new KnownPeers(self, cluster, raft::members, clients, clock);
        slowDisks = new SlowDisks(self, cluster, disk, parts.files().root(), raft::members, clients, clock);
        members = new MemberView(self, raft, store::get, applied, peerStatus, clock, settings.electionTimeoutMillis());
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
        catalogs = new CatalogPeers(self, cluster, raft, clients, settings.pgdata(), labels);
        failover = LocalFailover.create(this);
        lessor = new Lessor(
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
        leaderRequests = new LeaderRequestHandler(
                store::get, applied, members, membership, lessor, failover.service(), operators, access.log());
        memberKeeper = new MemberKeeper(
                members::asLeader,
                join,
                failover.service()::mayChangeMembers,
                failover.service()::mayTakeOver,
                leaderRequests);

        // requests and events
        leader = new LeaderClient(access.log(), access.lease(), clock, threads.routing(), leaderRequests);
        final ConditionWaiter waiter = new ConditionWaiter(clock, threads.routing());
        barrier = new ReadBarrier(leader, applied, store, waiter);
        credentials = new CredentialExchange(self, cluster, parts.network().keeper(), raft, clients, failover.names());
        final ConfigRequests configRequests =
                new ConfigRequests(settings.failover().enabled(), configStore, new ConfigPeers(this, clients), clock);
        requestRouter = RequestRouter.create(this, operators, configRequests, waiter);
        leaders = new LeaderEvents(host.eventSink(), labels);
        reporter = new StatusReporter(this);
        final BusyDisk busyDisk = new BusyDisk(parts.files().root());
        access.stall().observe(failover.service()::isWorkingPrimary, busyDisk);
        watchdog = new Watchdog(clock, settings.hangTimeoutMillis(), busyDisk);
    }

    /** The leader can be this node. Then its own failover answers, so the two refer to each other. */
    CompletableFuture<ByteBuffer> askLeader(Request request, long timeoutNanos) {
        return leader.execute(request.encode(), clock.nanos() + timeoutNanos, LeaderClient.Policy.read());
    }

    private CompletableFuture<ByteBuffer> catchUp(long deadlineNanos) {
        return barrier.pass(deadlineNanos);
    }

    private void leaveSlowDisk(int node) {
        LOG.warn(
                "transferring leadership to {}, because an fsync takes longer than pgraft.fsync_timeout",
                labels.of(node));
        transferIfLeader(node);
    }

    /** A leader that has released its lease is already transferring the leadership. */
    void transferIfLeader(int node) {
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
        final PeerRequestHandler peerRequests = new PeerRequestHandler(this, server::answer);
        server.start(
                new EngineEvents(this),
                new RatisServer.Peers(
                        parts.network().port(),
                        parts.network().clients(),
                        new PeerMessageDecoder(cluster, parts.network().existing(), peerRequests),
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
        new PeriodicTasks(this, raft.health()).begin();
    }

    /** Repeated, because the log is applied only when there is a leader. */
    private void refuseCommands() {
        if (store.get().filter(OpenPort::hasCommands).isPresent()) {
            parts.failed().accept(OpenPort.distrusted(settings));
        }
    }

    /** A leader without its lease may be isolated, so it contacts the others, too. */
    private void contactWithoutLeader() {
        final int known = raft.leader();
        if ((known == 0 || (known == self && !access.lease().isHeld())) && raft.isMember()) {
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
        final long silentNanos = clock.nanos() - access.voter().logMessageNanos();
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

    @Override
    public RaftGroup raft() {
        return raft;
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

    String nameOf(int node) {
        return failover.names().apply(node);
    }
}
