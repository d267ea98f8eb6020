package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.pgraft.consensus.group.Follower;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.identity.ClusterGeneration;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.identity.KnownDirectory;
import org.pgraft.node.proto.PeerProtos.GenerationProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.MemberRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link ClusterGeneration generations} of a cluster apart. The header of each message shows its generation,
 * and a message of another one has no effect. The member of the earlier generation learns of the later one, whichever
 * of them has called. It records that durably, and restarts its engine.
 *
 * <p>Two clusters can have the same name. So a member believes only a sender that knows its directory. It also ignores
 * {@link RemovedSenders removed senders}.
 *
 * <p>Thread-safe. {@link #answer} and {@link #received} block on the disk and on other members.
 */
public final class GenerationGuard {
    private static final Logger LOG = LoggerFactory.getLogger(GenerationGuard.class);
    private static final long CALL_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A follower that is silent for so long may not know this generation. */
    private static final long SILENCE_MILLIS = 1000;

    private final UUID cluster;
    private final long generation;
    private final IdentityFiles identity;
    private final IntFunction<Optional<MemberRecord>> table;
    private final RemovedSenders removed;
    private final PeerClients clients;
    private final Runnable fence;
    private final Runnable left;

    /**
     * @param table the member table, as far as it can be read
     * @param fence ends the leader lease, without the disk
     * @param left restarts the engine
     */
    public GenerationGuard(
            UUID cluster,
            IdentityFiles identity,
            IntFunction<Optional<MemberRecord>> table,
            RemovedSenders removed,
            PeerClients clients,
            Runnable fence,
            Runnable left) {
        this.cluster = cluster;
        this.generation = identity.identity().generation().current();
        this.identity = identity;
        this.table = table;
        this.removed = removed;
        this.clients = clients;
        this.fence = fence;
        this.left = left;
    }

    /** Responds to a message of another generation of this cluster. */
    public Answer answer(PeerMessage message) {
        final long other = RaftGroup.generationOf(message.cluster(), cluster, generation);
        if (other < 0) {
            return Answer.of(Verdict.UNKNOWN);
        }
        // A server that is no member yet has nothing to lose.
        if (!identity.identity().member() && (other > generation || message.kind() == PeerMessage.Kind.JOIN)) {
            enter(other);
        } else if (other < generation) {
            return new Answer(Verdict.LATER_GENERATION, notice(message.from()));
        } else if (message.kind() == PeerMessage.Kind.GENERATION) {
            received(message.body());
        }
        return Answer.of(Verdict.UNKNOWN);
    }

    private ByteBuffer notice(int node) {
        final GenerationProto.Builder out = GenerationProto.newBuilder()
                .setGeneration(generation)
                .setSender(identity.identity().nodeId())
                .setSenderDirectory(Messages.directory(identity.identity().directory()));
        table.apply(node)
                .map(MemberRecord::directory)
                .or(() -> Optional.ofNullable(
                                identity.identity().peerDirectories().get(node))
                        .map(KnownDirectory::directory))
                .map(Messages::directory)
                .ifPresent(out::setDirectory);
        return Messages.encode(out);
    }

    /** Receives the notice of a later generation. */
    public void received(ByteBuffer notice) {
        try {
            final GenerationProto in = Messages.decode(notice, GenerationProto.parser(), "generation");
            final boolean known = Messages.uuid(in.hasDirectory(), in.getDirectory())
                    .equals(Optional.of(identity.identity().directory()));
            if (in.getGeneration() > generation && (!identity.identity().member() || (known && removed.accepts(in)))) {
                enter(in.getGeneration());
            }
        } catch (PgraftException e) {
            LOG.debug("received a malformed notice of a generation", e);
        }
    }

    private void enter(long next) {
        // The disk can hang.
        fence.run();
        try {
            if (identity.enter(next)) {
                if (identity.identity().member()) {
                    LOG.warn(
                            "the cluster was recovered at {}; this server is fenced until it has rejoined",
                            ClusterGeneration.time(next));
                }
                left.run();
            }
        } catch (IOException e) {
            // The next engine learns it again. Until then, this server must not accept writes.
            LOG.error("could not record that the cluster was recovered", e);
            left.run();
        }
    }

    /**
     * As the leader of a recovered cluster: contacts the members that do not follow. One of an earlier generation
     * enters this one. Afterwards it needs to know the voters, because only they can allow its start. Does not block.
     */
    public void contactSilent(RaftGroup raft) {
        if (generation == 0) {
            return;
        }
        final int self = identity.identity().nodeId();
        for (Follower follower : raft.followers()) {
            if (follower.matchIndex() < 0 || follower.silentMillis() > SILENCE_MILLIS) {
                final int node = follower.member().node();
                final InetSocketAddress address = HostPort.parse(
                        clients.moved().of(node, follower.member().address()));
                final Map<Integer, InetSocketAddress> voters = new HashMap<>(raft.members());
                voters.keySet().removeAll(raft.learners());
                voters.put(node, address);
                clients.call(
                        address,
                        new PeerMessage(PeerMessage.Kind.GENERATION, cluster, self, notice(node)).encode(),
                        CALL_NANOS);
                clients.call(address, KnownPeers.announcement(cluster, self, voters), CALL_NANOS);
            }
        }
    }
}
