package org.pgraft.engine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.pgraft.clusterconfig.ConfigKeeper;
import org.pgraft.command.FailoverRequest;
import org.pgraft.command.Request;
import org.pgraft.config.FailoverSettings;
import org.pgraft.config.HostPort;
import org.pgraft.config.Settings;
import org.pgraft.cutover.CutoverService;
import org.pgraft.cutover.restore.StandbyBackup;
import org.pgraft.failover.ServerReport;
import org.pgraft.failover.condition.Obstacle;
import org.pgraft.failover.connections.ConnectionWatch;
import org.pgraft.failover.connections.NewConnections;
import org.pgraft.failover.rebuild.ServerRebuild;
import org.pgraft.failover.service.ArchivedTimelines;
import org.pgraft.failover.service.ClusterAccess;
import org.pgraft.failover.service.FailoverService;
import org.pgraft.failover.service.NodeNames;
import org.pgraft.failover.service.RestoreWatch;
import org.pgraft.membership.CredentialKeeper;
import org.pgraft.peer.ConnectionFailure;
import org.pgraft.peer.KnownPeers;
import org.pgraft.peer.SlowDisks;
import org.pgraft.raft.RaftGroup;
import org.pgraft.store.Store;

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
        RestoreWatch restores,
        CutoverService cutovers,
        ClusterAccess group)
        implements AutoCloseable {
    /** Sends a request that the leader answers, which may be this node. */
    @FunctionalInterface
    interface Leader {
        CompletableFuture<ByteBuffer> ask(Request request, long timeoutNanos);
    }

    static LocalFailover create(
            Replica.Parts parts,
            RaftGroup raft,
            Supplier<Optional<Store>> store,
            LeaderAccess access,
            KnownPeers knownPeers,
            SlowDisks slowDisks,
            MemberView members,
            ConfigKeeper config,
            CatalogPeers catalogs,
            Leader leader,
            IntConsumer transferLeadership)
            throws IOException {
        final Settings settings = parts.settings();
        final FailoverSettings failover = settings.failover();
        final ServerRebuild rebuild = new ServerRebuild(
                settings.pgdata(),
                Path.of(failover.programs()),
                failover.tablespaceMapping(),
                new StandbyBackup(config));
        final ArchivedTimelines archive = new ArchivedTimelines(settings.pgdata(), settings.restoreCommand());
        final RestoreWatch restores = new RestoreWatch(settings.pgdata(), settings.dataDir());
        final NodeNames names = new NodeNames(node -> store.get().flatMap(open -> open.member(node)), settings::nameOf);
        final Group group = new Group(
                raft,
                access,
                knownPeers,
                slowDisks,
                members,
                leader,
                parts.network().keeper());
        final CutoverService cutovers = new CutoverService(
                config::settings,
                catalogs,
                rebuild::cancel,
                raft::expectRestarts,
                () -> parts.network().keeper().role());
        final ConnectionWatch connections = watchConnections(parts, raft, group);
        final FailoverService service = new FailoverService(
                new ServerReport.Member(
                        settings.nodeId(),
                        HostPort.format(settings.advertisedHost(), failover.serverPort()),
                        failover.priority()),
                names,
                failover,
                parts.host().server(),
                rebuild,
                connections,
                archive,
                restores,
                config,
                cutovers,
                store,
                access.lease(),
                group,
                transferLeadership,
                parts.host().clock(),
                settings.leaseMillis(),
                settings.electionTimeoutMillis(),
                parts.host().eventSink());
        return new LocalFailover(service, names, rebuild, connections, archive, restores, cutovers, group);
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
                        () -> KnownPeers.request(RaftGroup.idOf(settings.clusterId()), settings.nodeId()),
                        group::replicationRole));
    }

    private record Group(
            RaftGroup raft,
            LeaderAccess access,
            KnownPeers knownPeers,
            SlowDisks disks,
            MemberView memberView,
            Leader leaderNode,
            CredentialKeeper keeper)
            implements ClusterAccess {
        @Override
        public CompletableFuture<ByteBuffer> report(ByteBuffer server, long timeoutNanos) {
            final CompletableFuture<ByteBuffer> response = ask(memberView.report(server), timeoutNanos);
            final CompletableFuture<ByteBuffer> servers = response.thenApply(memberView::answered);
            // A report that is canceled must not be repeated.
            servers.whenComplete((answer, failure) -> response.cancel(false));
            return servers;
        }

        @Override
        public CompletableFuture<ByteBuffer> ask(Request request, long timeoutNanos) {
            return leaderNode.ask(request, timeoutNanos);
        }

        @Override
        public CompletableFuture<ByteBuffer> propose(Request request, long timeoutNanos) {
            return access.propose(request, timeoutNanos);
        }

        @Override
        public Set<Integer> members() {
            return raft.members().keySet();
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
            return keeper.role();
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
            return access.lease().isHeld() ? nowNanos : access.voter().logMessageNanos();
        }

        @Override
        public Set<Integer> silent() {
            return knownPeers.silent();
        }

        @Override
        public Set<Integer> slowDisks() {
            return disks.nodes();
        }

        @Override
        public boolean refusesConnections(int node) {
            return knownPeers.failure(node).filter(ConnectionFailure::isRefusal).isPresent();
        }

        @Override
        public Obstacle silence(int node) {
            return knownPeers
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
        restores.close();
        cutovers.close();
    }
}
