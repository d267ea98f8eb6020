package org.pgraft.worker.engine;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.pgraft.consensus.backup.Backups;
import org.pgraft.consensus.backup.GenerationFiles;
import org.pgraft.consensus.backup.ServerPath;
import org.pgraft.consensus.bootstrap.AddressExchange;
import org.pgraft.consensus.bootstrap.Bootstrap;
import org.pgraft.consensus.bootstrap.ExistingCluster;
import org.pgraft.consensus.bootstrap.GenerationGuard;
import org.pgraft.consensus.bootstrap.HandshakeClient;
import org.pgraft.consensus.bootstrap.HandshakeOnlyServer;
import org.pgraft.consensus.bootstrap.JoinVerifier;
import org.pgraft.consensus.bootstrap.OpenPort;
import org.pgraft.consensus.bootstrap.RemovedException;
import org.pgraft.consensus.bootstrap.RemovedSenders;
import org.pgraft.consensus.bootstrap.StartFailure;
import org.pgraft.consensus.group.GroupStorage;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.membership.CredentialKeeper;
import org.pgraft.consensus.membership.DeclaredMembers;
import org.pgraft.consensus.peer.ConnectionLimiter;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.consensus.ratis.GroupFiles;
import org.pgraft.database.config.ConfigKeeper;
import org.pgraft.database.datadir.ServerRebuild;
import org.pgraft.database.failover.FlushedWalFile;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.status.FailoverOverview;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.lostmajority.LostMajority;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.sites.SiteLag;
import org.pgraft.node.identity.Identity;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Incarnations;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.DiskError;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.Phase;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.Latencies;
import org.pgraft.node.settings.ClusterMember;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.TlsAcceptor;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.worker.repair.LocalRequests;
import org.pgraft.worker.repair.RemovedMember;
import org.pgraft.worker.repair.RepairMessages;
import org.pgraft.worker.repair.SurvivingNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The consensus engine of one node. It claims the data directory, asks the other members for permission to start
 * ({@link Bootstrap}), and then runs one {@link Replica} until it stops or fails. It does not depend on PostgreSQL:
 * requests and responses are bytes.
 *
 * <p>Threads: the worker's threads call {@link #start} and {@link #stop} once each; both block. Any thread may call
 * {@link #submit}, {@link #status} and {@link #failure}; they never block. The engine has four threads: for timeouts,
 * for the leader lease, for slow reads, and for backups. All other threads belong to Ratis and the network. All are
 * daemon threads.
 */
public final class Engine {
    private static final Logger LOG = LoggerFactory.getLogger(Engine.class);

    /** Store readers reserved for threads of the engine, in addition to those for sessions. */
    private static final int ENGINE_READERS = 32;

    /** The time for a last response before the engine restarts. */
    private static final long RESPONSE_MILLIS = 300;

    private final Settings settings;
    private final Host host;
    private final DirectorySync sync;
    private final int self;
    private final DataDirectory files;

    /** Tests wait for their end before they start another engine with the same files. */
    final Threads threads = new Threads();

    private final AtomicReference<EngineException> failure = new AtomicReference<>();
    private final Latencies latencies = new Latencies();
    private final Network network;
    private final Backups backups;
    private volatile Phase phase = Phase.STARTING;
    private volatile boolean leaving;
    private final CompletableFuture<Replica> ready = new CompletableFuture<>();

    /** See {@link Credentials#loads}; the first one is that of the start. Used by the worker's main thread. */
    private long reportedLoads = 1;

    /** The newest settings. Only those that can change while the engine runs are read from here. */
    private volatile Settings reloaded;

    /** Null until this node has claimed its data directory. */
    private volatile Run run;

    /** Null until this node has permission to start. */
    private volatile Replica replica;

    /**
     * Creates an engine without starting it.
     *
     * @param settings this node's settings
     * @param credentials the TLS credentials for connections between members
     */
    public Engine(Settings settings, Credentials credentials, Host host) {
        this(settings, credentials, host, DirectorySync.FSYNC);
    }

    /** As above, with another way to make files durable, for tests. */
    Engine(Settings settings, Credentials credentials, Host host, DirectorySync sync) {
        this.settings = settings;
        this.reloaded = settings;
        this.host = host;
        this.sync = sync;
        this.self = settings.nodeId();
        this.files = new DataDirectory(settings.dataDir());
        this.network = new Network(
                credentials,
                new CredentialKeeper(settings, credentials),
                new PeerPort(
                        new InetSocketAddress(settings.listenHost(), settings.port()),
                        RaftGroup.idOf(settings.clusterId()),
                        new ConnectionLimiter(
                                ConnectionLimiter.Limits.ofThisProcess(),
                                host.clock(),
                                new TlsAcceptor(credentials)::addTo)),
                new PeerClients(credentials.clientContext()),
                new ExistingCluster(settings, host.clock()));
        this.backups = new Backups(
                settings.clusterId(),
                self,
                new ServerPath(List.of(settings.pgdata(), settings.dataDir())),
                files.staging(),
                System::currentTimeMillis,
                () -> OpenPort.trustsConfiguration(settings),
                threads.saving());
    }

    /**
     * Starts the engine. Returns when the peer port is open; there may be no leader yet, and the node may not be a
     * member of a cluster.
     *
     * @throws EngineException if the port is in use, the data directory belongs to another node, or files are corrupted
     */
    public void start() throws EngineException {
        files.create();
        try {
            new RemovedMember(settings, files).startOver();
        } catch (IOException e) {
            throw StartFailure.of(e, settings, files.root());
        }
        threads.routing().scheduleWithFixedDelay(network.keeper()::check, 1, 1, TimeUnit.HOURS);
        threads.routing().scheduleWithFixedDelay(network.keeper()::checkIfExpired, 30, 30, TimeUnit.SECONDS);
        final IdentityFiles identity =
                IdentityFiles.claim(files.root(), settings.pgdata(), settings.clusterId(), self, sync);
        final UUID cluster = RaftGroup.idOf(
                settings.clusterId(), identity.identity().generation().current());
        final GroupStorage storage = new GroupFiles(files, cluster, identity, sync);
        final RepairMessages repair = repairMessages(cluster, identity, storage);
        try {
            repair.addresses().start();
            enterGeneration(identity, storage);
            storage.confirm();
            OpenPort.check(settings, identity.identity().member());
        } catch (IOException e) {
            throw StartFailure.of(e, settings, files.root());
        }
        if (!identity.identity().member()) {
            // An existing standby must not fall behind while this node waits for the others.
            host.server().apply(PostgresServer.NO_CLUSTER, PostgresServer.Action.FOLLOW, "");
        }
        final long previous = identity.identity().run();
        final long number = Incarnations.after(previous, new SecureRandom());
        final JoinVerifier joinVerifier = new JoinVerifier(
                self,
                identity,
                number,
                settings.initialMembers().stream()
                        .filter(member -> !network.keeper().hasFormedCluster())
                        .collect(Collectors.toMap(ClusterMember::nodeId, ClusterMember::address)),
                identity.identity().member() ? Map.of() : declaredMembers(),
                settings::nameOf,
                new HandshakeClient(self, cluster, network.clients()),
                network.existing());
        run = new Run(identity, storage, joinVerifier, repair, previous, number);
        network.port().filter(repair);
        network.clients()
                .onLaterGeneration(notice -> EngineThreads.blocking("pgraft-generation")
                        .execute(() -> repair.guard().received(notice)));
        final Bootstrap bootstrap = new Bootstrap(
                joinVerifier,
                new HandshakeOnlyServer(self, cluster, network.port(), identity, joinVerifier, network.existing()),
                threads.slow(),
                this::startReplica,
                this::fail);
        try {
            if (!bootstrap.start()) {
                phase = Phase.WAITING;
            }
        } catch (RemovedException e) {
            leave();
            throw e;
        } catch (IOException e) {
            stop();
            throw StartFailure.of(e, settings, files.root());
        }
        new LocalRequests(
                        files.requests(),
                        (request, limit) -> submit(request, host.clock().nanos() + limit.toNanos()))
                .begin(threads.slow());
        host.wakeWorker().run();
    }

    private Map<Integer, String> declaredMembers() throws EngineException {
        try {
            final Optional<Path> file = settings.membersFile();
            return file.isPresent() ? DeclaredMembers.read(file.get()).addresses() : Map.of();
        } catch (ConfigException e) {
            throw new EngineException(e.getMessage(), e.hint(), e);
        }
    }

    private RepairMessages repairMessages(UUID cluster, IdentityFiles identity, GroupStorage storage) {
        final Supplier<Optional<Replica>> running = () -> Optional.ofNullable(ready.isDone() ? replica : null);
        final PeerClients clients = network.clients();
        final SurvivingNode node = new SurvivingNode(
                settings,
                host.server(),
                identity,
                storage,
                storeLimits(),
                this,
                this::isOffline,
                (directory, group) -> new GroupFiles(directory, group, identity, DirectorySync.FSYNC),
                () -> running.get().map(SurvivingNode.Running.class::cast),
                () -> reloaded.restoreCommand(),
                () -> threads.routing().schedule(this::leaveGeneration, RESPONSE_MILLIS, TimeUnit.MILLISECONDS));
        final IntFunction<Optional<MemberRecord>> table = id -> running.get().flatMap(open -> open.member(id));
        final RemovedSenders senders = new RemovedSenders(
                cluster,
                identity,
                table,
                new Rules()::mayFence,
                () -> leaseRemainingNanos(host.clock().nanos()) > 0,
                clients,
                host.clock());
        return new RepairMessages(
                cluster,
                new GenerationGuard(cluster, identity, table, senders, clients, this::fence, this::leaveGeneration),
                senders,
                new LostMajority(cluster, files, identity, node, backups, clients, host.clock()),
                new AddressExchange(
                        cluster,
                        files.root(),
                        identity,
                        clients,
                        () -> running.get().map(Replica::addresses).orElse(Map.of()),
                        threads.slow()),
                removed -> {
                    if (settings.membersFile().isPresent()
                            && removed.equals(identity.identity().directory())) {
                        fail(new RemovedException());
                    }
                });
    }

    private void fence() {
        Optional.ofNullable(replica).ifPresent(current -> current.access.lease().lost("the cluster was recovered"));
    }

    /** The worker exits without closing anything. So nothing can renew the leases afterwards. */
    private void leaveGeneration() {
        leaving = true;
        fence();
        host.wakeWorker().run();
    }

    /** Whether this node has entered another generation of its cluster. Its process must then restart at once. */
    public boolean mustRestart() {
        return leaving;
    }

    /** Completes a change of the generation. The server stays fenced until the new leader lets it follow. */
    private void enterGeneration(IdentityFiles identity, GroupStorage storage) throws IOException {
        final Identity own = identity.identity();
        if (own.member()
                && own.generation().current() != 0
                && (own.generation().changing() || own.members().isEmpty())) {
            host.server().isolate(host.clock().nanos());
        }
        if (own.generation().changing()) {
            if (own.member()) {
                Files.deleteIfExists(FlushedWalFile.in(files.root()));
                ServerRebuild.forgetSource(settings.pgdata());
                new GenerationFiles(files, identity, storage, network.clients().moved()).replaceGroup();
            }
            identity.entered();
        }
    }

    /** Opens the log and the store. From now on, this node votes and follows the leader. */
    private synchronized void startReplica() throws EngineException {
        if (phase == Phase.STOPPING || phase == Phase.STOPPED) {
            return;
        }
        try {
            // The run must also be recorded if there was no other member to ask.
            run.identity().beginRun(run.number());
            if (!run.isMember() && run.joinVerifier().granted()) {
                run.storage()
                        .create(settings.initialMembers().stream()
                                .map(member -> new Member(member.nodeId(), member.address()))
                                .toList());
                run.storage().confirm();
            }
            if (run.isMember()) {
                run.storage().requireVotes();
            }
            replica = new Replica(new Replica.Parts(
                    settings,
                    files,
                    storeLimits(),
                    host,
                    threads,
                    network,
                    run,
                    backups,
                    latencies,
                    sync,
                    () -> phase == Phase.RUNNING,
                    this::fail));
            // The settings may have changed before the replica existed, or may change during this loop.
            Settings current;
            do {
                current = reloaded;
                replica.reload(current);
            } while (current != reloaded);
            replica.start();
        } catch (IOException | RuntimeException e) {
            stop();
            throw StartFailure.of(e, settings, files.root());
        }
        final EngineException early = failure.get();
        if (early != null) {
            stop();
            throw early;
        }
        phase = Phase.RUNNING;
        ready.complete(replica);
        replica.begin();
        host.wakeWorker().run();
    }

    /** The LMDB map is larger than the quota, because pages may wait for readers. It costs address space only. */
    private Store.Limits storeLimits() {
        return new Store.Limits(
                Store.Limits.mapBytesFor(settings.maxStoreBytes()), settings.maxProcesses() + ENGINE_READERS);
    }

    /**
     * Whether this is a member that waits for permission to start; its log and store are closed. Requires the monitor.
     */
    private boolean isOffline() {
        return phase == Phase.WAITING && replica == null && run.isMember();
    }

    /**
     * Carries out a request.
     *
     * @param request the encoded request; must not change afterwards
     * @param deadlineNanos when the sender stops waiting, on the engine's clock
     * @return the encoded response; completes normally, soon after the deadline at the latest
     */
    public CompletableFuture<ByteBuffer> submit(ByteBuffer request, long deadlineNanos) {
        // Without a response, the slot of the request would never be free again.
        return route(request, deadlineNanos).exceptionally(thrown -> {
            LOG.error("a request failed", EngineThreads.cause(thrown));
            return Responses.error(Errors.requestFailed());
        });
    }

    private CompletableFuture<ByteBuffer> route(ByteBuffer request, long deadlineNanos) {
        final Op op = Requests.peek(request).orElse(null);
        final Replica current = replica;
        if (ready.isDone() && current != null && op != Op.Local.RECOVER && op != Op.Local.BACKUP_VERIFY) {
            return current.requestRouter.submit(request, deadlineNanos);
        }
        // These two requests also work while this node waits for the other members.
        try {
            final Request decoded = Requests.decode(request);
            if (decoded instanceof AdminRequest.BackupVerify verify) {
                return backups.verify(verify.path(), () -> host.clock().nanos() >= deadlineNanos);
            }
            if (decoded instanceof AdminRequest.Recover recover) {
                return run.isMember()
                        ? run.repair().recovery().recover(recover.founder(), deadlineNanos)
                        : Responses.failed(Errors.notInitialized());
            }
        } catch (PgraftException e) {
            return Responses.failed(e.failure());
        }
        return ready.copy()
                .orTimeout(Math.max(0, deadlineNanos - host.clock().nanos()), TimeUnit.NANOSECONDS)
                .handle((opened, late) -> late == null
                        ? opened.requestRouter.submit(request, deadlineNanos)
                        : Responses.failed(Errors.notJoinedYet(waitReason().orElse("is still starting"), waitHint())))
                .thenCompose(Function.identity());
    }

    /** See {@link RepairMessages#secondCluster}. */
    public Obstacle secondCluster() {
        return run == null ? Obstacle.NONE : run.repair().secondCluster();
    }

    /** How many seconds each passive site is behind. */
    public List<SiteLag> siteLags() {
        final Replica current = replica;
        return current == null ? List.of() : current.failover.service().siteLags();
    }

    /** The current status of this node. */
    public EngineStatus status() {
        final Replica current = replica;
        if (current == null) {
            return EngineStatus.withoutLog(
                    self, settings.clusterId(), phase, EngineStatus.SnapshotStatus.NONE, EngineStatus.Counters.ZERO);
        }
        if (phase == Phase.RUNNING) {
            current.leaders.check(current.raft::leader);
        }
        final Phase shown = phase == Phase.RUNNING && !current.raft.isMember() ? Phase.WAITING : phase;
        return current.reporter.report(shown);
    }

    /**
     * A number that changes if the term, the leader, the log or the store does, with very rare exceptions. It can be
     * called much more often than {@link #status}. 0 before the node participates.
     */
    public long progress() {
        final Replica current = replica;
        return current == null ? 0 : current.reporter.progress();
    }

    /** How long writes, applies and fsyncs take. */
    public Latencies latencies() {
        return latencies;
    }

    /** The number of this node's requests that wait to be sent to the leader. */
    public int queuedRequests() {
        final Replica current = replica;
        return current == null ? 0 : current.access.queue().queued();
    }

    /** The number of snapshots taken since the engine started. */
    public long snapshotsFinished() {
        final Replica current = replica;
        return current == null ? 0 : current.raft.snapshots().finishedCount();
    }

    /** The remaining time of this node's leader lease in nanoseconds; 0 if it has no lease. */
    public long leaseRemainingNanos(long nowNanos) {
        final Replica current = replica;
        return current == null ? 0 : current.access.lease().remainingNanos(nowNanos);
    }

    /** The health of this node's PostgreSQL server; empty if failover is turned off. */
    public Optional<ServerHealth> serverHealth() {
        final Replica current = replica;
        return settings.failover().enabled()
                ? Optional.of(
                        current == null
                                ? ServerHealth.STARTING
                                : current.failover.service().health())
                : Optional.empty();
    }

    /** The settings of failover with which this node has started. */
    public FailoverSettings failoverSettings() {
        return settings.failover();
    }

    /** What keeps the configuration of the server; empty before the node participates. */
    public Optional<ConfigKeeper> config() {
        return Optional.ofNullable(replica).map(current -> current.config);
    }

    /** The name of the primary that this node's server follows; empty if there is none. */
    public String followedPrimary() {
        final Replica current = replica;
        return current == null
                ? ""
                : serverHealth()
                        .flatMap(health -> health.followed(self))
                        .map(current::nameOf)
                        .orElse("");
    }

    /**
     * What this node knows about the primary, for people. Completes soon after the timeout, with less if no leader
     * answers.
     */
    public CompletableFuture<FailoverOverview> failoverOverview(long timeoutNanos) {
        final Replica current = replica;
        final Obstacle waits = new Obstacle(
                waitReason().map(reason -> "this member " + reason).orElse("this member is starting"), waitHint());
        return current == null
                ? CompletableFuture.completedFuture(new FailoverOverview(Optional.empty(), waits, List.of()))
                : current.failover.service().overview(timeoutNanos);
    }

    /**
     * Why this node does not participate in a cluster yet, or any more; empty if it does or if there is no reason to
     * report.
     */
    public Optional<String> waitReason() {
        final Run current = run;
        if (phase == Phase.WAITING) {
            return current == null
                    ? Optional.empty()
                    : current.joinVerifier().status().or(network.existing()::describe);
        }
        if (phase != Phase.RUNNING || replica.raft.isMember() || replica.raft.isOpen()) {
            return Optional.empty();
        }
        return run.isMember()
                ? Optional.of("is no longer a member of the cluster, or its engine is about to restart")
                : network.existing().describe();
    }

    /** What an operator can do about {@link #waitReason}; empty if that says it. */
    public String waitHint() {
        final Run current = run;
        if (current == null) {
            return "";
        }
        if (phase != Phase.WAITING) {
            return current.isMember() ? "" : network.existing().hint();
        }
        return current.joinVerifier().waitReason().isPresent()
                ? current.joinVerifier().waitHint()
                : current.isMember()
                        ? "Wait. This can take minutes on a slow disk."
                        : network.existing().hint();
    }

    /** Why the engine failed. A failed engine has stopped participating. Empty if it has not failed. */
    public Optional<EngineException> failure() {
        return Optional.ofNullable(failure.get());
    }

    /**
     * The health checks that have failed for longer than {@code pgraft.hang_timeout}; empty if there are none. Must be
     * called repeatedly by one thread, the worker's main thread.
     */
    public Optional<String> overdue() {
        return phase == Phase.RUNNING ? replica.watchdog.overdue() : Optional.empty();
    }

    private void leave() {
        host.server().leave();
        new RemovedMember(settings, files).remember();
    }

    private void fail(Throwable cause) {
        if (cause instanceof RemovedException) {
            leave();
        }
        final EngineException known = cause instanceof EngineException exception
                ? exception
                : EngineException.ofLaterVersion(cause)
                        .or(() -> DiskError.of(cause, files.root()))
                        .orElseGet(() -> new EngineException(
                                "the pgraft engine failed: " + cause,
                                "Check the server log for the reason. The node restarts automatically.",
                                cause));
        if (failure.compareAndSet(null, known)) {
            LOG.error("the engine failed: {}", known.getMessage(), cause);
            final Replica current = replica;
            if (current != null) {
                current.access.lease().lost("the engine failed: " + known.getMessage());
            }
            threads.slow().execute(this::stop);
            host.wakeWorker().run();
        }
    }

    /**
     * Applies the settings that can change while the engine runs.
     *
     * @throws ConfigException if the certificates cannot be used; the previous ones stay in use, and all other settings
     *     apply
     */
    public void reload(Settings changed) throws ConfigException {
        reloaded = changed;
        final Replica current = replica;
        if (current != null) {
            current.reload(changed);
        }
        network.keeper().reload(changed);
        reloadCredentials(changed);
    }

    private void reloadCredentials(Settings changed) throws ConfigException {
        try {
            network.credentials().reload(changed.tls(), settings.advertisedHost());
        } catch (ConfigException e) {
            host.eventSink().report(EventKind.CERTIFICATES_REFUSED, e.getMessage());
            throw e;
        }
        final long loads = network.credentials().loads();
        if (loads == reportedLoads) {
            return;
        }
        reportedLoads = loads;
        network.credentials()
                .expiry()
                .ifPresent(expiry -> host.eventSink()
                        .report(EventKind.CERTIFICATES_RELOADED, "this node's is valid until " + expiry));
    }

    /**
     * Transfers leadership to another member if this node is the leader, then closes everything. Blocks for up to 4 s.
     */
    public synchronized void stop() {
        if (phase == Phase.STOPPED) {
            return;
        }
        phase = Phase.STOPPING;
        ready.cancel(false);
        try {
            final Replica current = replica;
            if (current != null) {
                current.close(failure.get() == null);
            }
        } finally {
            network.port().close();
            network.clients().close();
            threads.shutdown();
            phase = Phase.STOPPED;
            host.wakeWorker().run();
        }
    }

    /** Prepares for the exit of the process without {@link #stop}: transfers leadership if this node is the leader. */
    public synchronized void prepareExit() {
        final Replica current = replica;
        if (current != null && failure.get() == null) {
            current.transferLeadership();
        }
    }
}
