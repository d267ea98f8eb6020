package org.pgraft.consensus.bootstrap;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.node.identity.PresentedDirectory;
import org.pgraft.node.proto.PeerProtos.HelloProto;
import org.pgraft.node.proto.PeerProtos.JoinProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decodes messages of other members and passes them to the receiver. It rejects messages of other clusters and
 * malformed messages.
 *
 * <p>Runs on the threads of the peer port. Stateless, without locks.
 */
public record PeerMessageDecoder(UUID cluster, ExistingCluster existing, Receiver receiver)
        implements PeerPort.Handler {
    private static final Logger LOG = LoggerFactory.getLogger(PeerMessageDecoder.class);

    /** Handles the messages. The methods must not block, except to write to disk. */
    public interface Receiver {
        /**
         * Handles a handshake.
         *
         * @param participates whether the requesting node is about to participate, or only asks whether it may
         */
        Answer hello(int from, PresentedDirectory shown, boolean participates);

        /**
         * Makes this node a member of the sender's cluster.
         *
         * @param removed the directory with which the node was a member before it was removed; empty if there is none
         */
        CompletionStage<Answer> join(int asNode, String clusterId, Optional<UUID> removed);

        /**
         * The ids of the members of the current configurations, encoded by {@code KnownPeers.encode}.
         *
         * @param announced the members, if a leader tells them
         */
        Answer members(Map<Integer, String> announced);

        /** Handles a message of any other kind. */
        CompletionStage<Answer> answer(PeerMessage message, long timeoutNanos) throws PgraftException;
    }

    @Override
    public CompletionStage<byte[]> handle(byte[] request, long timeoutNanos) {
        try {
            final PeerMessage message = PeerMessage.decode(request);
            if (!message.cluster().equals(cluster)) {
                return CompletableFuture.completedFuture(Answer.refused(
                                "the server at this address belongs to another cluster; compare pgraft.cluster_id on"
                                        + " both servers")
                        .encode());
            }
            return answer(message, timeoutNanos).thenApply(Answer::encode);
        } catch (PgraftException e) {
            LOG.debug("received a malformed message on the peer port", e);
            return CompletableFuture.completedFuture(
                    Answer.refused("the message is malformed").encode());
        }
    }

    private Answer hello(int from, ByteBuffer body) throws PgraftException {
        final HelloProto in = Messages.decode(body, HelloProto.parser(), "handshake");
        if (in.getMember()) {
            existing.contactedBy(from);
        }
        final PresentedDirectory shown = new PresentedDirectory(
                Messages.uuid(in.getDirectory()),
                in.getPrevious(),
                in.getRun(),
                Messages.uuid(in.hasPredecessor(), in.getPredecessor()));
        return receiver.hello(from, shown, in.getParticipates());
    }

    private CompletionStage<Answer> join(ByteBuffer body) throws PgraftException {
        final JoinProto in = Messages.decode(body, JoinProto.parser(), "join request");
        return receiver.join(in.getNode(), in.getClusterId(), Messages.uuid(in.hasRemoved(), in.getRemoved()));
    }

    private CompletionStage<Answer> answer(PeerMessage message, long timeoutNanos) throws PgraftException {
        final ByteBuffer body = message.body();
        if (message.kind() != PeerMessage.Kind.HELLO && message.kind() != PeerMessage.Kind.JOIN) {
            existing.contactedBy(message.from());
        }
        return switch (message.kind()) {
            case HELLO -> CompletableFuture.completedFuture(hello(message.from(), body));
            case JOIN -> join(body);
            case MEMBERS -> CompletableFuture.completedFuture(receiver.members(KnownPeers.announced(body)));
            default -> receiver.answer(message, timeoutNanos);
        };
    }
}
