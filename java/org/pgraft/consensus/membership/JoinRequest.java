package org.pgraft.consensus.membership;

import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.lease.ChangeResult;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.proto.PeerProtos.JoinProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Requests;
import org.pgraft.shared.os.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks a node to join the cluster. If the node agrees, it responds with its entry for the member table, and waits for
 * the leader. Repeated requests have no further effect.
 *
 * <p>Immutable, never blocks.
 */
public record JoinRequest(int self, UUID cluster, String clusterId, PeerClients clients) {
    private static final Logger LOG = LoggerFactory.getLogger(JoinRequest.class);

    /** Time for a server that is just starting to open its port. */
    private static final long STARTUP_NANOS = TimeUnit.SECONDS.toNanos(10);

    /**
     * The response of the new node. Exactly one component is set.
     *
     * @param entry entry of the new node for the member table
     * @param refusal response for the client that wanted to add the node
     */
    record Reply(Request.NodeStart entry, PeerMessage.Answer refusal) {
        private static Reply refusal(String reason) {
            return new Reply(null, PeerMessage.Answer.refused(reason));
        }
    }

    /**
     * Sends the request. The future always completes normally, after the timeout or ten seconds at the latest.
     *
     * @param removed the node's previous directory, if the node was removed. The new directory records it, because a
     *     member that missed the removal still expects the previous one
     */
    CompletableFuture<Reply> send(Member newNode, Optional<UUID> removed, MembershipErrors errors, long timeoutNanos) {
        final int id = newNode.node();
        final long deadline = System.nanoTime() + Math.min(timeoutNanos, STARTUP_NANOS);
        final Supplier<CompletableFuture<byte[]>> call = () -> clients.callWhenReachable(
                HostPort.parse(newNode.address()), request(id, removed), deadline - System.nanoTime());
        return call.get()
                // The node closes the connection when it restarts its engine for the generation of this cluster.
                .exceptionallyCompose(failure -> ConnectionFailure.of(failure).kind() == ConnectionFailure.Kind.CLOSED
                        ? call.get()
                        : CompletableFuture.failedFuture(failure))
                .handle((bytes, failure) -> failure == null
                        ? reply(newNode, bytes)
                        : new Reply(
                                null,
                                ChangeResult.failed(
                                        errors.couldNotConnect(id, newNode.address(), ConnectionFailure.of(failure)))));
    }

    private byte[] request(int id, Optional<UUID> removed) {
        final JoinProto.Builder out = JoinProto.newBuilder().setNode(id).setClusterId(clusterId);
        removed.map(Messages::directory).ifPresent(out::setRemoved);
        return new PeerMessage(PeerMessage.Kind.JOIN, cluster, self, Messages.encode(out)).encode();
    }

    private static Reply reply(Member newNode, byte[] bytes) {
        try {
            final PeerMessage.Answer answer = PeerMessage.Answer.decode(bytes);
            if (answer.verdict() == PeerMessage.Verdict.UNKNOWN) {
                // It restarts its engine for the generation of this cluster.
                return new Reply(null, ChangeResult.retry());
            }
            if (answer.verdict() != PeerMessage.Verdict.ANSWERED) {
                return Reply.refusal(answer.refusal().getReason());
            }
            if (Requests.decode(answer.body()) instanceof Request.NodeStart entry && entry.node() == newNode.node()) {
                return new Reply(entry, null);
            }
            LOG.debug("unexpected response from {}", newNode);
        } catch (PgraftException e) {
            LOG.debug("could not decode the response from {}", newNode, e);
        }
        return Reply.refusal(
                "the server at " + newNode.address() + " is not a pgraft node, or has an incompatible version");
    }
}
