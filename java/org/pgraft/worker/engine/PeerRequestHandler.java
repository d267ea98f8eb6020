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
import org.pgraft.consensus.bootstrap.HandshakeServer;
import org.pgraft.consensus.bootstrap.PeerMessageDecoder;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.RaftLeaseQuorum;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.identity.KnownDirectory;
import org.pgraft.node.identity.PresentedDirectory;
import org.pgraft.node.proto.PrewarmProtos.BuffersProto;
import org.pgraft.node.proto.PrewarmProtos.BuffersRequestProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Requests;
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

    private final Replica replica;
    private final RaftGroup raft;
    private final Function<PeerMessage, Answer> raftMessages;
    private final IdentityFiles identity;
    private final HandshakeServer handshakeServer;

    /** The response to the last join request that started this node's Raft group, which takes a moment. */
    private CompletableFuture<Answer> joining = CompletableFuture.completedFuture(null);

    PeerRequestHandler(Replica replica, Function<PeerMessage, Answer> raftMessages) {
        this.replica = replica;
        this.raft = replica.raft;
        this.raftMessages = raftMessages;
        this.identity = replica.parts.run().identity();
        this.handshakeServer =
                new HandshakeServer(replica.self, identity, replica.parts.run().joinVerifier());
    }

    @Override
    public CompletionStage<Answer> answer(PeerMessage message, long timeoutNanos) throws PgraftException {
        return switch (message.kind()) {
            case LEASE -> answered(confirmLease());
            case FORWARD -> forwarded(message.from(), message.body());
            case EXECUTE -> execute(message.from(), message.body(), timeoutNanos);
            case VOTE, SNAPSHOT, START_ELECTION -> answered(raftMessages.apply(message));
            case SLOW_DISK -> {
                replica.slowDisks.reported(message.from());
                yield answered(Answer.of(Verdict.ANSWERED));
            }
            default ->
                isMember(message.from())
                        ? answerMember(message)
                        : answered(Answer.refused("the sender is not a member"));
        };
    }

    private CompletionStage<Answer> answerMember(PeerMessage message) throws PgraftException {
        final ByteBuffer body = message.body();
        return switch (message.kind()) {
            case CREDENTIALS -> answered(replica.credentials.receive(body));
            case CONFIG -> replica.config.answer(body).thenApply(response -> new Answer(Verdict.ANSWERED, response));
            case CATALOG -> replica.catalogs.answer(body);
            case BUFFERS -> answered(buffers(message.from(), body));
            default -> throw new IllegalArgumentException("no handler for " + message.kind());
        };
    }

    @Override
    public Answer hello(int from, PresentedDirectory shown, boolean participates) {
        if (participates) {
            replica.knownPeers.starting(from);
        }
        if (!raft.isOpen()) {
            return handshakeServer.answerWithoutLog(from, shown, participates);
        }
        return handshakeServer.answer(
                from,
                shown,
                participates,
                raft.members().keySet(),
                replica.store.complete().flatMap(open -> open.member(from)).map(PeerRequestHandler::known));
    }

    static KnownDirectory known(MemberRecord member) {
        return new KnownDirectory(member.directory(), member.start(), member.removed());
    }

    /** Synchronized, because join requests of two leaders, or repeated ones, may overlap. */
    @Override
    public synchronized CompletionStage<Answer> join(int asNode, String clusterId, Optional<UUID> removed) {
        final int self = replica.self;
        final String ownId = replica.settings.clusterId();
        if (asNode != self) {
            return answered(Answer.refused("the node that listens there is node " + self + ", not node " + asNode));
        }
        if (!clusterId.equals(ownId)) {
            return answered(Answer.refused(
                    "the server is configured for cluster \"" + ownId + "\", not \"" + clusterId + "\""));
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
            return new Answer(
                    Verdict.ANSWERED, replica.memberRegistration.entry().encode());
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
        return replica.access.voter().confirm(raft::openTerm, receivedNanos).term();
    }

    private Answer confirmLease() {
        final UUID directory = identity.identity().directory();
        return raft.isOpen()
                ? RaftLeaseQuorum.answer(
                        replica.access.voter().confirm(raft::currentTerm), replica.clock.nanos(), directory)
                : RaftLeaseQuorum.refusal(replica.self, directory);
    }

    private CompletionStage<Answer> forwarded(int from, ByteBuffer batch) {
        return isMember(from)
                ? replica.access.log().appendForwarded(batch).whenComplete((answer, failure) -> raft.awaited(from))
                : answered(Answer.of(Verdict.NOT_LEADER));
    }

    private CompletionStage<Answer> execute(int from, ByteBuffer request, long timeoutNanos) {
        if (!isMember(from)) {
            return answered(Answer.of(Verdict.NOT_LEADER));
        }
        final boolean isBarrier =
                Requests.peek(request).filter(Op.Leader.BARRIER::equals).isPresent();
        final CompletionStage<Answer> answer = replica.leaderRequests.execute(request, timeoutNanos);
        if (isBarrier) {
            raft.awaited(from);
        }
        return answer;
    }

    @Override
    public Answer members(Map<Integer, String> announced) {
        return new Answer(Verdict.ANSWERED, KnownPeers.encode(raft.members().keySet()));
    }

    private Answer buffers(int from, ByteBuffer body) throws PgraftException {
        final BuffersRequestProto request = Messages.decode(body, BuffersRequestProto.parser(), "request");
        final BuffersProto blocks = replica.failover.prewarmer().answer(from, request);
        return new Answer(Verdict.ANSWERED, Messages.encode(blocks.toBuilder()));
    }

    /** Rejects removed nodes, which may not know yet that they were removed. */
    private boolean isMember(int node) {
        return raft.members().containsKey(node);
    }

    private static CompletableFuture<Answer> answered(Answer answer) {
        return CompletableFuture.completedFuture(answer);
    }
}
