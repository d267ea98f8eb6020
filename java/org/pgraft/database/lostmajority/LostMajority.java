package org.pgraft.database.lostmajority;

import static org.pgraft.node.protocol.PgraftException.refused;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.pgraft.consensus.backup.Backups;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Kind;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.identity.ClusterGeneration;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.proto.PeerProtos.RecoverProto;
import org.pgraft.node.proto.PeerProtos.SurveyProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.HostPort;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.LogPosition;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.store.VersionedRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers the cluster from a lost majority. The node of the session asks all members what they have, and lets the
 * {@link Survivors#founder founder} begin a new generation. The other members are not changed here. They enter the
 * generation when they learn of it, as do those that return later.
 *
 * <p>The only durable step is that the founder records the generation in its identity. Its next engine completes the
 * change of the files.
 *
 * <p>Threads: each request of a session has a thread. Work on the files runs on the thread for backups, which never
 * waits for another member.
 */
public final class LostMajority {
    private static final Logger LOG = LoggerFactory.getLogger(LostMajority.class);

    /** A member that does not respond at all within this time is lost. */
    private static final long CONTACT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** This node and then the others wait for the WAL archive, each for this fraction of the session's time. */
    private static final int ARCHIVE_SHARE = 4;

    /** No member has left this generation, so none keeps its data. */
    private static final long UNKNOWN_GENERATION = -1;

    private static final String REPEAT = "Run pgraft status. If the cluster does not work, repeat the command.";

    /** What the engine of this node provides. Any thread calls it. */
    public interface Node {
        /**
         * Copies the store with all entries of the log, committed or not.
         *
         * @return false if the copy is of an earlier generation, because the server does not belong to the present one
         *     yet
         */
        boolean copyStore(Path directory) throws PgraftException, IOException;

        boolean hasLeader();

        /** See {@link Survivor#configurations}; empty if they are unknown. */
        List<Set<Integer>> configurations();

        /** Empty without failover: a recovery then concerns only the keys. */
        Optional<ServerReport> server() throws PgraftException;

        /** Whether the server has replayed all of its WAL, and does not delay that. */
        boolean hasReplayed();

        /** What the WAL archive has after this end. Blocks for at most this time. */
        ArchivedWal archived(WalEnd end, FailoverState state, long limitNanos);

        /** Restarts the engine after the pending responses were sent. */
        void restart();
    }

    /** A copy of the store in the staging directory. */
    private record Copy(
            Map<Integer, MemberRecord> members,
            Set<Integer> removed,
            FailoverState state,
            LogPosition log,
            long revision,
            boolean current) {
        /** Returns this copy, unless the cluster has removed the member that asks for it. */
        Copy askedBy(int sender) throws PgraftException {
            if (removed.contains(sender)) {
                throw refused(
                        "this server was removed from the cluster, which still has other members",
                        "",
                        "Run the command on one of them. If this server has joined again, stop the members that have"
                                + " missed that.");
            }
            return this;
        }

        String nameOf(int node) {
            return Optional.ofNullable(members.get(node))
                    .map(MemberRecord::name)
                    .filter(name -> !name.isEmpty())
                    .orElse(Integer.toString(node));
        }
    }

    private final int self;
    private final UUID cluster;
    private final DataDirectory files;
    private final IdentityFiles identity;
    private final Node node;
    private final Backups backups;
    private final PeerClients clients;
    private final BootClock clock;

    /** When a recovery has last asked what this node has. Only the thread for backups uses it. */
    private long askedNanos;

    public LostMajority(
            UUID cluster,
            DataDirectory files,
            IdentityFiles identity,
            Node node,
            Backups backups,
            PeerClients clients,
            BootClock clock) {
        this.self = identity.identity().nodeId();
        this.cluster = cluster;
        this.files = files;
        this.identity = identity;
        this.node = node;
        this.backups = backups;
        this.clients = clients;
        this.clock = clock;
    }

    /**
     * Carries out the request of a session.
     *
     * @param founder the name of the member that the operator has accepted; empty to change nothing
     */
    public CompletableFuture<ByteBuffer> recover(String founder, long deadlineNanos) {
        return EngineThreads.respond(EngineThreads.blocking("pgraft-recovery"), () -> {
            try {
                return coordinate(founder, deadlineNanos);
            } catch (PgraftException e) {
                return Responses.error(e.failure());
            }
        });
    }

    private ByteBuffer coordinate(String accepted, long deadlineNanos) throws PgraftException {
        final long patienceNanos = deadlineNanos - clock.nanos();
        // The archive must not prevent a recovery. It does not change the choice, so the order does not ask it again.
        final long archiveNanos = accepted.isEmpty() ? patienceNanos / ARCHIVE_SHARE : 0;
        final CompletableFuture<Copy> read = new CompletableFuture<>();
        final Survivor own = Survivor.decode(result(backups.work(() -> {
                    askedNanos = clock.nanos();
                    read.complete(copy());
                    return Responses.ok(survivor(read.join(), archiveNanos).encode());
                })
                .join()));
        final Copy copy = read.join();
        final Map<Integer, Survivor> found = others(copy, archiveNanos, deadlineNanos);
        found.put(self, own);
        final Survivors survivors =
                new Survivors(new Rules(), copy.members().keySet(), found, copy.state(), copy::nameOf);
        final int founder = survivors.founder().node();
        if (!accepted.isEmpty()) {
            if (!accepted.equals(copy.nameOf(founder))) {
                throw refused(
                        "server \"" + accepted + "\" is not the survivor with the most data",
                        "That is \"" + copy.nameOf(founder) + "\".",
                        "Repeat the command.");
            }
            final ByteBuffer order = Messages.encode(RecoverProto.newBuilder()
                    .setLatestEpoch(survivors.latestEpoch())
                    .setPatienceNanos(patienceNanos));
            result(
                    founder == self
                            ? found(self, order).join()
                            : await(call(copy, founder, Kind.RECOVER, order, deadlineNanos), copy.nameOf(founder)));
        }
        return NamedRow.response(survivors.rows());
    }

    /** A large store takes long to copy. So a first call tells members that are lost from those that are slow. */
    private Map<Integer, Survivor> others(Copy copy, long archiveNanos, long deadlineNanos) throws PgraftException {
        final Map<Integer, CompletableFuture<byte[]>> contacts = new HashMap<>();
        copy.members().keySet().stream()
                .filter(other -> other != self)
                .forEach(other -> contacts.put(
                        other,
                        clients.callWhenReachable(
                                address(copy, other), KnownPeers.request(cluster, self), CONTACT_NANOS)));
        final Map<Integer, CompletableFuture<byte[]>> calls = new HashMap<>();
        for (int other : contacts.keySet()) {
            if (responds(contacts.get(other), copy.nameOf(other))) {
                final ByteBuffer survey =
                        Messages.encode(SurveyProto.newBuilder().setArchiveNanos(archiveNanos));
                calls.put(other, call(copy, other, Kind.SURVIVOR, survey, deadlineNanos));
            }
        }
        final Map<Integer, Survivor> found = new HashMap<>();
        for (Map.Entry<Integer, CompletableFuture<byte[]>> call : calls.entrySet()) {
            final String name = copy.nameOf(call.getKey());
            // It is lost if it is empty, or belongs to another cluster or to an earlier generation.
            if (!Set.of(Verdict.REFUSED, Verdict.UNKNOWN)
                    .contains(answer(call.getValue(), name).verdict())) {
                final Survivor survivor = Survivor.decode(result(await(call.getValue(), name)));
                if (survivor.node() == call.getKey()) {
                    found.put(survivor.node(), survivor);
                }
            }
        }
        return found;
    }

    /** A member with other credentials can be the primary, and would never learn of the recovery. */
    private static boolean responds(CompletableFuture<byte[]> contact, String name) throws PgraftException {
        final Optional<ConnectionFailure> failure = contact.handle(
                        (bytes, thrown) -> Optional.ofNullable(thrown).map(ConnectionFailure::of))
                .join();
        if (failure.isPresent() && failure.get().kind() == ConnectionFailure.Kind.REJECTED) {
            throw refused(
                    "server \"" + name + "\" runs, but has other credentials, so a recovery could not fence it",
                    "The connection has failed: " + failure.get().reason() + ".",
                    failure.get().hint() + " To continue without that server, stop it for good.");
        }
        return failure.isEmpty();
    }

    private InetSocketAddress address(Copy copy, int other) {
        final MemberRecord member = copy.members().get(other);
        return HostPort.parse(clients.moved().of(other, HostPort.format(member.host(), member.port())));
    }

    private CompletableFuture<byte[]> call(Copy copy, int other, Kind kind, ByteBuffer body, long deadlineNanos) {
        return clients.call(
                address(copy, other),
                new PeerMessage(kind, cluster, self, body).encode(),
                deadlineNanos - clock.nanos());
    }

    private static Answer answer(CompletableFuture<byte[]> call, String name) throws PgraftException {
        try {
            return Answer.decode(call.get());
        } catch (ExecutionException | PgraftException e) {
            throw refused(
                    "server \"" + name + "\" runs, but has not answered",
                    "",
                    REPEAT + " If that does not help, stop this server.");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw refused("the recovery was interrupted", "", REPEAT);
        }
    }

    /** The response that the other member has made for the session. */
    private static ByteBuffer await(CompletableFuture<byte[]> call, String name) throws PgraftException {
        final Answer answer = answer(call, name);
        if (answer.verdict() != Verdict.ANSWERED) {
            throw refused("server \"" + name + "\" takes part in another recovery", "", REPEAT);
        }
        return answer.body();
    }

    private static ByteBuffer result(ByteBuffer response) throws PgraftException {
        return Responses.body(Responses.require(response));
    }

    /* ---------- on each survivor ---------- */

    /** Responds to {@link Kind#SURVIVOR} or {@link Kind#RECOVER}. */
    public CompletableFuture<Answer> answer(PeerMessage message) {
        if (!identity.identity().member()) {
            return CompletableFuture.completedFuture(Answer.refused("the server is not a member"));
        }
        final int sender = message.from();
        final ByteBuffer body = message.body();
        return (message.kind() == Kind.RECOVER ? found(sender, body) : backups.work(() -> describe(sender, body)))
                .thenApply(response -> new Answer(Verdict.ANSWERED, response));
    }

    /** A member that has a leader ends the recovery anyway, and needs no copy. */
    private ByteBuffer describe(int sender, ByteBuffer survey) throws PgraftException, IOException {
        if (node.hasLeader()) {
            throw Survivors.notNeeded();
        }
        askedNanos = clock.nanos();
        final SurveyProto in = Messages.decode(survey, SurveyProto.parser(), "question for a survivor");
        return Responses.ok(
                survivor(copy().askedBy(sender), in.getArchiveNanos()).encode());
    }

    private Copy copy() throws PgraftException, IOException {
        if (identity.identity().generation().changing()) {
            throw refused("another recovery is in progress", "", REPEAT);
        }
        final boolean current = node.copyStore(backups.staging());
        try (Store store = DetachedStore.open(backups.staging())) {
            final VersionedRecord failover = store.failover();
            return new Copy(
                    store.members().stream()
                            .filter(member -> !member.removed())
                            .collect(Collectors.toMap(MemberRecord::node, member -> member)),
                    store.members().stream()
                            .filter(MemberRecord::removed)
                            .map(MemberRecord::node)
                            .collect(Collectors.toSet()),
                    failover.version() == 0 ? FailoverState.INITIAL : FailoverState.decode(failover.state()),
                    store.position(),
                    store.stats().revision(),
                    current);
        }
    }

    private Survivor survivor(Copy copy, long archiveNanos) throws PgraftException {
        // In the other order, the end of the WAL could be from before the end of the replay.
        final boolean replayed = node.hasReplayed();
        final Optional<ServerReport> server = node.server();
        final FailoverState state = copy.state();
        final WalEnd wal = server.map(report -> Survivor.walOf(report, state)).orElse(WalEnd.EMPTY);
        final String obstacle = copy.members().containsKey(self)
                ? server.map(report -> Survivor.obstacleOf(report, state))
                        .orElseGet(() -> Survivor.obstacleWithoutFailover(state))
                : "is not a member";
        final boolean asks = archiveNanos > 0 && server.isPresent() && obstacle.isEmpty() && !node.hasLeader();
        return new Survivor(
                self,
                node.hasLeader(),
                copy.members().keySet(),
                node.configurations(),
                copy.log(),
                copy.revision(),
                wal,
                Math.max(state.epoch(), server.map(ServerReport::promised).orElse(0L)),
                obstacle,
                server.filter(report -> Survivor.isRecovered(report, state, copy.current()))
                        .isPresent(),
                replayed,
                asks ? node.archived(wal, state, archiveNanos) : ArchivedWal.NOTHING);
    }

    private CompletableFuture<ByteBuffer> found(int sender, ByteBuffer order) {
        return backups.work(() -> {
            final RecoverProto in = Messages.decode(order, RecoverProto.parser(), "order to recover");
            final Copy copy = copy().askedBy(sender);
            final Survivor own = survivor(copy, 0);
            new Survivors(new Rules(), own.members(), Map.of(self, own), copy.state(), copy::nameOf).founder();
            final long previous = identity.identity().generation().current();
            final Optional<VersionedRecord> failover = node.server()
                    .map(server -> new NewGeneration(new Rules())
                            .begin(
                                    copy.state(),
                                    copy.current() ? previous : UNKNOWN_GENERATION,
                                    self,
                                    copy.members().keySet(),
                                    in.getLatestEpoch()))
                    .map(first -> new VersionedRecord(first.version(), first.encode()));
            DetachedStore.check(backups.staging());
            DetachedStore.prepareNewGeneration(backups.staging(), failover);
            final long generation = ClusterGeneration.after(previous, self, System.currentTimeMillis());
            final Path recovered = files.recovered(generation);
            DurableFile.createDirectory(recovered);
            DurableFile.rename(
                    DetachedStore.file(backups.staging()), DetachedStore.file(recovered), DirectorySync.FSYNC);
            try {
                enter(generation, in.getPatienceNanos());
            } catch (PgraftException e) {
                DurableFile.delete(recovered);
                throw e;
            }
            LOG.warn("recovering the cluster with the data of this server, by order of an operator");
            node.restart();
            return Responses.success();
        });
    }

    /** This node can have been frozen, or have waited for its disk. The lost members can have returned meanwhile. */
    private void enter(long generation, long patienceNanos) throws PgraftException, IOException {
        if (node.hasLeader()) {
            throw Survivors.notNeeded();
        }
        if (clock.nanos() - askedNanos > patienceNanos) {
            LOG.warn("not recovering the cluster, because the order has timed out");
            throw refused("the recovery has timed out", "", REPEAT);
        }
        if (!identity.enter(generation)) {
            throw refused("another recovery is in progress", "", REPEAT);
        }
    }
}
