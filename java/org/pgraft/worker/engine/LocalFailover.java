package org.pgraft.worker.engine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.database.config.ConfigKeeper;
import org.pgraft.database.cutover.CutoverService;
import org.pgraft.database.cutover.TaskRunner;
import org.pgraft.database.datadir.ArchivedTimelines;
import org.pgraft.database.datadir.ServerRebuild;
import org.pgraft.database.failover.ClusterAccess;
import org.pgraft.database.failover.FailoverService;
import org.pgraft.database.failover.FlushedWalFile;
import org.pgraft.database.failover.LastBoot;
import org.pgraft.database.failover.MachineAccess;
import org.pgraft.database.failover.NodeNames;
import org.pgraft.database.failover.RestoreWatch;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.connections.ConnectionWatch;
import org.pgraft.database.health.connections.NewConnections;
import org.pgraft.database.prewarm.Prewarmer;
import org.pgraft.database.restore.StandbyBackup;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.node.identity.ClusterGeneration;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.BusyDisk;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.store.VersionedRecord;

/**
 * The failover of this node's PostgreSQL server, and the copies and archives that it uses.
 *
 * @param names the names of the nodes
 * @param rebuild copies the data of the primary
 */
record LocalFailover(
        FailoverService service,
        NodeNames names,
        ServerRebuild rebuild,
        ConnectionWatch connections,
        ArchivedTimelines archive,
        FlushedWalFile flushed,
        TaskRunner tasks,
        Prewarmer prewarmer,
        ClusterAccess group)
        implements AutoCloseable {
    /** @param replica has all components that its constructor creates before this one */
    static LocalFailover create(Replica replica) throws IOException {
        final Replica.Parts parts = replica.parts;
        final RaftGroup raft = replica.raft;
        final ConfigKeeper config = replica.config;
        final Settings settings = parts.settings();
        final FailoverSettings failover = settings.failover();
        final ServerRebuild rebuild = new ServerRebuild(
                settings.pgdata(),
                Path.of(failover.programs()),
                failover.tablespaceMapping(),
                new StandbyBackup(config),
                () -> new ServerRebuild.Options(
                        config.settings().copyRate(), config.settings().restoreCommand()));
        final ArchivedTimelines archive =
                new ArchivedTimelines(settings.pgdata(), settings.archivesWal(), settings.restoreCommand());
        final FlushedWalFile flushed = new FlushedWalFile(settings.dataDir());
        final RestoreWatch restores = new RestoreWatch(settings.pgdata(), flushed.read(), flushed::write);
        final NodeNames names =
                new NodeNames(node -> replica.store.get().flatMap(open -> open.member(node)), settings::nameOf);
        final ClusterGeneration generation = parts.run().identity().identity().generation();
        final Group group = new Group(replica, raft, names, generation.current(), generation.previous());
        final Rules rules = new Rules();
        final TaskRunner tasks = new TaskRunner(config::settings, replica.catalogs, group::replicationRole);
        final CutoverService cutovers = new CutoverService(rules, tasks, rebuild::cancel, raft::expectRestarts);
        final ConnectionWatch connections = watchConnections(parts, raft, group);
        final ServerReport.Member self = new ServerReport.Member(
                settings.nodeId(),
                HostPort.format(settings.advertisedHost(), failover.serverPort()),
                failover.priority());
        final Prewarmer prewarmer = new Prewarmer(
                self.node(),
                settings.pgdata(),
                parts.host().server().buffers(),
                new BufferPeers(
                        self.node(), replica.cluster, raft, parts.network().clients()),
                parts.host().clock());
        final BusyDisk data = new BusyDisk(settings.pgdata());
        final BusyDisk wal = new BusyDisk(settings.pgdata().resolve("pg_wal"));
        final FailoverService service = new FailoverService(
                new FailoverService.Options(
                        self, failover, settings.leaseMillis(), settings.electionTimeoutMillis(), rules),
                new MachineAccess(
                        parts.host().server(),
                        rebuild,
                        config,
                        cutovers,
                        connections,
                        archive,
                        restores,
                        prewarmer,
                        LastBoot.in(settings.dataDir()),
                        fault -> (fault == Fault.WAL ? wal : data).getAsBoolean()),
                group,
                parts.host().clock(),
                System::currentTimeMillis,
                parts.host().eventSink());
        return new LocalFailover(service, names, rebuild, connections, archive, flushed, tasks, prewarmer, group);
    }

    private static ConnectionWatch watchConnections(Replica.Parts parts, RaftGroup raft, ClusterAccess group) {
        final Settings settings = parts.settings();
        return new ConnectionWatch(
                settings.nodeId(),
                () -> group.ask(new FailoverRequest.Status(), TimeUnit.SECONDS.toNanos(2)),
                group::isLearner,
                new NewConnections(
                        settings.failover(),
                        raft::members,
                        parts.network().clients()::unconnected,
                        () -> KnownPeers.request(parts.run().cluster(), settings.nodeId()),
                        group::replicationRole));
    }

    private record Group(Replica replica, RaftGroup raft, NodeNames names, long generation, long previousGeneration)
            implements ClusterAccess {
        private static final long VOTE_NANOS = TimeUnit.SECONDS.toNanos(10);

        @Override
        public CompletableFuture<ByteBuffer> report(ByteBuffer server, long timeoutNanos) {
            final CompletableFuture<ByteBuffer> response = ask(replica.members.report(server), timeoutNanos);
            final CompletableFuture<ByteBuffer> servers = response.thenApply(replica.members::answered);
            // A report that is canceled must not be repeated.
            servers.whenComplete((answer, failure) -> response.cancel(false));
            return servers;
        }

        @Override
        public CompletableFuture<ByteBuffer> ask(Request request, long timeoutNanos) {
            return replica.askLeader(request, timeoutNanos);
        }

        @Override
        public CompletableFuture<ByteBuffer> propose(Request request, long timeoutNanos) {
            return replica.access.propose(request, timeoutNanos);
        }

        @Override
        public Optional<VersionedRecord> stored() {
            return replica.store.get().map(Store::failover);
        }

        @Override
        public LeaderLease lease() {
            return replica.access.lease();
        }

        @Override
        public void transferLeadership(int node) {
            replica.transferIfLeader(node);
        }

        @Override
        public CompletableFuture<Boolean> setVote(int node, boolean votes) {
            return replica.membership
                    .setVote(node, votes, VOTE_NANOS)
                    .handle((answer, failure) ->
                            failure == null && answer.verdict() == Verdict.ANSWERED && Responses.isOk(answer.body()));
        }

        @Override
        public Set<Integer> members() {
            return raft.members().keySet();
        }

        @Override
        public Set<Integer> removed() {
            return replica.store.get().map(Store::members).orElse(List.of()).stream()
                    .filter(MemberRecord::removed)
                    .map(MemberRecord::node)
                    .collect(Collectors.toSet());
        }

        @Override
        public Set<Integer> voters() {
            return raft.learners().isEmpty()
                    ? members()
                    : members().stream().filter(node -> !isLearner(node)).collect(Collectors.toSet());
        }

        @Override
        public boolean isLearner(int node) {
            return raft.learners().contains(node);
        }

        @Override
        public String replicationRole() {
            return replica.parts.network().keeper().role();
        }

        @Override
        public String foundClusterHint() {
            return replica.parts.network().existing().hint();
        }

        @Override
        public boolean isRemoved() {
            return raft.isRemoved();
        }

        @Override
        public int leader() {
            return raft.leader();
        }

        @Override
        public long heardNanos(long nowNanos) {
            return replica.access.lease().isHeld()
                    ? nowNanos
                    : replica.access.voter().logMessageNanos();
        }

        @Override
        public Set<Integer> silent() {
            return replica.knownPeers.silent();
        }

        @Override
        public Set<Integer> slowDisks() {
            return replica.slowDisks.nodes();
        }

        @Override
        public boolean refusesConnections(int node) {
            return replica.knownPeers
                    .failure(node)
                    .filter(ConnectionFailure::isRefusal)
                    .isPresent();
        }

        @Override
        public Obstacle silence(int node) {
            return replica.knownPeers
                    .failure(node)
                    .map(failure -> new Obstacle(failure.reason(), failure.hint()))
                    .orElse(Obstacle.NONE);
        }
    }

    @Override
    public void close() {
        rebuild.close();
        connections.close();
        archive.close();
        flushed.close();
        tasks.close();
        prewarmer.close();
    }
}
