package org.pgraft.consensus.bootstrap;

import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.identity.PresentedDirectory;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.os.HostPort;

/**
 * Asks the server at a node's address for its identity. Another server may have the same id and address. Only the data
 * directory, with its votes and its log, identifies a member.
 *
 * <p>Immutable; does not block.
 *
 * @param mine this node's directory, which every handshake contains
 */
public record DirectoryProbe(int self, UUID cluster, PresentedDirectory mine, PeerClients clients) {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** The server's handshake. The future fails if the server does not respond as the given node of this cluster. */
    public CompletableFuture<Handshake> ask(Member node, long timeoutNanos) {
        return clients.callWhenReachable(
                        HostPort.parse(node.address()),
                        HandshakeClient.hello(cluster, self, mine, false, true),
                        Math.min(timeoutNanos, TIMEOUT_NANOS))
                .thenApply(bytes -> handshake(node, bytes));
    }

    private static Handshake handshake(Member node, byte[] bytes) {
        try {
            final Answer answer = Answer.decode(bytes);
            if (answer.verdict() != Verdict.ANSWERED) {
                throw new IllegalStateException(
                        answer.verdict() == Verdict.REFUSED ? answer.reason() : "the server is still starting");
            }
            final Handshake handshake = Handshake.decode(answer.body());
            if (handshake.node() != node.node()) {
                throw new IllegalStateException("the server at this address is node " + handshake.node());
            }
            return handshake;
        } catch (PgraftException e) {
            throw new CompletionException(e);
        }
    }
}
