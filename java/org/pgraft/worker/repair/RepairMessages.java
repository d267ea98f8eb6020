package org.pgraft.worker.repair;

import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.pgraft.consensus.bootstrap.AddressExchange;
import org.pgraft.consensus.bootstrap.GenerationGuard;
import org.pgraft.consensus.bootstrap.RemovedSenders;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.lostmajority.LostMajority;
import org.pgraft.node.proto.PeerProtos.JoinProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;

/**
 * Responds to the messages that repair a cluster without a majority: about generations, recoveries and addresses. They
 * also work while this node does not participate.
 *
 * <p>Stateless; runs on the threads of the peer port.
 *
 * @param replaced receives the removed directory that a request to join names. It can be that of this node, if it has
 *     missed its removal
 */
public record RepairMessages(
        UUID cluster,
        GenerationGuard guard,
        RemovedSenders removed,
        LostMajority recovery,
        AddressExchange addresses,
        Consumer<UUID> replaced)
        implements PeerPort.Filter {
    /** What operators must know while a removed member reports a recovery; otherwise {@link Obstacle#NONE}. */
    public Obstacle secondCluster() {
        return removed.report()
                .map(report -> new Obstacle(
                        "two clusters accept writes: the removed member " + report.member()
                                + " continues after a recovery at " + report.recovered(),
                        "Keep all clients away from it. To stop it and keep its data, run pgraft leave --force on "
                                + report.member() + " and on the servers that follow it."))
                .orElse(Obstacle.NONE);
    }

    @Override
    public Optional<CompletionStage<byte[]>> handle(byte[] request) {
        try {
            return answer(PeerMessage.decode(request)).map(answer -> answer.thenApply(Answer::encode));
        } catch (PgraftException e) {
            return Optional.of(CompletableFuture.completedFuture(
                    Answer.refused("the message is malformed").encode()));
        }
    }

    private Optional<CompletableFuture<Answer>> answer(PeerMessage message) throws PgraftException {
        if (!message.cluster().equals(cluster)) {
            return RaftGroup.isSameCluster(message.cluster(), cluster) ? now(guard.answer(message)) : Optional.empty();
        }
        return switch (message.kind()) {
            case GENERATION -> now(removed.answer(message.body()));
            case ADDRESSES ->
                now(
                        removed.includes(message.from())
                                ? Answer.refused("the sender is not a member")
                                : addresses.answer(message.body()));
            case SURVIVOR, RECOVER -> Optional.of(recovery.answer(message));
            case JOIN -> {
                final JoinProto join = Messages.decode(message.body(), JoinProto.parser(), "join request");
                Messages.uuid(join.hasRemoved(), join.getRemoved()).ifPresent(replaced);
                yield Optional.empty();
            }
            default -> Optional.empty();
        };
    }

    private static Optional<CompletableFuture<Answer>> now(Answer answer) {
        return Optional.of(CompletableFuture.completedFuture(answer));
    }
}
