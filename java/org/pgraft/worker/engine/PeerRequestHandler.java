package org.pgraft.worker.engine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.pgraft.consensus.bootstrap.ExistingCluster;
import org.pgraft.consensus.bootstrap.HandshakeServer;
import org.pgraft.consensus.bootstrap.PeerMessageDecoder;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.RaftLeaseQuorum;
import org.pgraft.consensus.membership.CredentialExchange;
import org.pgraft.consensus.membership.MemberRegistration;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.consensus.peer.SlowDisks;
import org.pgraft.database.config.ConfigKeeper;
import org.pgraft.database.prewarm.Prewarmer;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.identity.KnownDirectory;
import org.pgraft.node.identity.PresentedDirectory;
import org.pgraft.node.proto.PrewarmProtos.BuffersRequestProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.MemberRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Responds to requests of other members.
 *
 * <p>Thread-safe; runs on the threads of the peer port, and blocks only to write to disk.
 */
final class PeerRequestHandler implements PeerMessageDecoder.Receiver {
    private static final Logger LOG = LoggerFactory.getLogger(PeerRequestHandler.class);

    private final int self;
    private final String clusterId;
    private final BootClock clock;
    private final ExistingCluster existing;
    private final IdentityFiles identity;
    private final HandshakeServer handshakeServer;
    private final Function<PeerMessage, Answer> raftMessages;
    private final RaftGroup raft;
    private final CurrentStore store;
    private final KnownPeers knownPeers;
    private final SlowDisks slowDisks;
    private final LeaderAccess access;
    private final LeaderRequestHandler leaderRequests;
    private final MemberRegistration memberRegistration;
    private final CredentialExchange credentials;
    private final ConfigKeeper config;
    private final CatalogPeers catalogs;
    private final Prewarmer prewarmer;

    /** The response to the last join request that started this node's Raft group, which takes a moment. */
    private CompletableFuture<Answer> joining = CompletableFuture.completedFuture(null);

    PeerRequestHandler(
            Replica.Parts parts,
            RaftGroup raft,
            Function<PeerMessage, Answer> raftMessages,
            CurrentStore store,
            KnownPeers knownPeers,
            SlowDisks slowDisks,
            LeaderAccess access,
            LeaderRequestHandler leaderRequests,
            MemberRegistration memberRegistration,
            CredentialExchange credentials,
            ConfigKeeper config,
            CatalogPeers catalogs,
            Prewarmer prewarmer) {
        this.self = parts.settings().nodeId();
        this.clusterId = parts.settings().clusterId();
        this.clock = parts.host().clock();
        this.existing = parts.network().existing();
        this.identity = parts.run().identity();
        this.handshakeServer = new HandshakeServer(self, identity, parts.run().joinVerifier());
        this.raftMessages = raftMessages;
        this.raft = raft;
        this.store = store;
        this.knownPeers = knownPeers;
        this.slowDisks = slowDisks;
        this.access = access;
        this.leaderRequests = leaderRequests;
        this.memberRegistration = memberRegistration;
        this.credentials = credentials;
        this.config = config;
        this.catalogs = catalogs;
        this.prewarmer = prewarmer;
    }

    @Override
    public void contactedBy(int member) {
        existing.contactedBy(member);
    }

    @Override
    public Answer hello(int from, PresentedDirectory shown, boolean participates) {
        if (participates) {
            knownPeers.starting(from);
        }
        if (!raft.isOpen()) {
            return handshakeServer.answerWithoutLog(from, shown, participates);
        }
        return handshakeServer.answer(
                from,
                shown,
                participates,
                raft.members().keySet(),
                store.complete().flatMap(open -> open.member(from)).map(PeerRequestHandler::known));
    }

    static KnownDirectory known(MemberRecord member) {
        return new KnownDirectory(member.directory(), member.start(), member.removed());
    }

    /** Synchronized, because join requests of two leaders, or repeated ones, may overlap. */
    @Override
    public synchronized CompletionStage<Answer> join(int asNode, String clusterId, Optional<UUID> removed) {
        if (asNode != self) {
            return answered(Answer.refused("the node that listens there is node " + self + ", not node " + asNode));
        }
        if (!clusterId.equals(this.clusterId)) {
            return answered(Answer.refused(
                    "the server is configured for cluster \"" + this.clusterId + "\", not \"" + clusterId + "\""));
        }
        if (!joining.isDone()) {
            return joining;
        }
        if (raft.isOpen()) {
            // An earlier join request was accepted, but the configuration change failed. Wait for the next one.
            return !raft.isMember()
                    ? answered(becomeMember(removed))
                    : answered(Answer.refused(
                            "the server is already a member of a cluster; if that cluster was created by mistake with"
                                    + " pgraft_init(), stop the server, delete its pgraft directory and the file"
                                    + " pgraft.identity in its data directory, start it, and repeat the call"));
        }
        if (identity.identity().member()) {
            return answered(Answer.refused(
                    "the server was removed from the cluster and has its old directory; " + Errors.ADD_REMOVED_NODE));
        }
        joining = raft.create(List.of()).handle((nothing, failure) -> {
            if (failure == null) {
                return becomeMember(removed);
            }
            LOG.error("could not join the cluster", failure);
            return Answer.refused("the server could not start its Raft group: " + failure);
        });
        return joining;
    }

    /** The response contains this node's record. The leader adds it to the member table before the node may vote. */
    private Answer becomeMember(Optional<UUID> removed) {
        try {
            identity.becomeMember(removed);
            return new Answer(Verdict.ANSWERED, memberRegistration.entry().encode());
        } catch (IOException e) {
            return Answer.refused("the server could not write its identity: " + e);
        }
    }

    /**
     * Confirms the current term in the response to a log message. See {@code LogTransport}.
     *
     * @param receivedNanos when the message arrived
     * @return the term
     */
    long confirmTerm(long receivedNanos) {
        return access.voter().confirm(raft::openTerm, receivedNanos).term();
    }

    @Override
    public Answer confirmLease() {
        final UUID directory = identity.identity().directory();
        return raft.isOpen()
                ? RaftLeaseQuorum.answer(access.voter().confirm(raft::currentTerm), clock.nanos(), directory)
                : RaftLeaseQuorum.refusal(self, directory);
    }

    @Override
    public CompletionStage<Answer> forwarded(int from, ByteBuffer batch) {
        return isMember(from)
                ? access.log().appendForwarded(batch).whenComplete((answer, failure) -> raft.awaited(from))
                : answered(Answer.of(Verdict.NOT_LEADER));
    }

    @Override
    public CompletionStage<Answer> execute(int from, ByteBuffer request, long timeoutNanos) {
        if (!isMember(from)) {
            return answered(Answer.of(Verdict.NOT_LEADER));
        }
        final boolean isBarrier =
                Requests.peek(request).filter(Op.Leader.BARRIER::equals).isPresent();
        final CompletionStage<Answer> answer = leaderRequests.execute(request, timeoutNanos);
        if (isBarrier) {
            raft.awaited(from);
        }
        return answer;
    }

    @Override
    public Answer raft(PeerMessage message) {
        return raftMessages.apply(message);
    }

    @Override
    public Answer members(Map<Integer, String> announced) {
        return new Answer(Verdict.ANSWERED, KnownPeers.encode(raft.members().keySet()));
    }

    @Override
    public void slowDisk(int from) {
        slowDisks.reported(from);
    }

    @Override
    public Answer credentials(int from, ByteBuffer body) {
        return isMember(from) ? credentials.receive(body) : Answer.refused("the sender is not a member");
    }

    @Override
    public CompletionStage<Answer> config(int from, ByteBuffer body) throws PgraftException {
        return isMember(from)
                ? config.answer(body).thenApply(response -> new Answer(Verdict.ANSWERED, response))
                : answered(Answer.refused("the sender is not a member"));
    }

    @Override
    public CompletionStage<Answer> catalog(int from, ByteBuffer body) throws PgraftException {
        return isMember(from) ? catalogs.answer(body) : answered(Answer.refused("the sender is not a member"));
    }

    @Override
    public Answer buffers(int from, ByteBuffer body) throws PgraftException {
        final BuffersRequestProto request = Messages.decode(body, BuffersRequestProto.parser(), "request");
        return isMember(from)
                ? new Answer(Verdict.ANSWERED, Messages.encode(prewarmer.answer(from, request).toBuilder()))
                : Answer.refused("the sender is not a member");
    }

    /** Rejects removed nodes, which may not know yet that they were removed. */
    private boolean isMember(int node) {
        return raft.members().containsKey(node);
    }

    private static CompletableFuture<Answer> answered(Answer answer) {
        return CompletableFuture.completedFuture(answer);
    }
}
