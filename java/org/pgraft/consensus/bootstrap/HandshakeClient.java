package org.pgraft.consensus.bootstrap;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.identity.PresentedDirectory;
import org.pgraft.node.proto.PeerProtos.HelloProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.shared.os.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs handshakes with other members.
 *
 * <p>Used by one thread at a time; blocks for about a second at most.
 */
public record HandshakeClient(int self, UUID cluster, PeerClients clients) {
    private static final Logger LOG = LoggerFactory.getLogger(HandshakeClient.class);
    private static final long CALL_NANOS = TimeUnit.MILLISECONDS.toNanos(1000);

    /**
     * Performs handshakes with several members at once.
     *
     * @param members their addresses by id
     * @param mine this node's directory and run
     * @param participates whether this node is about to participate, or only asks whether it may
     * @param member whether this node is a member of its cluster
     * @return the responses, by the id in the response
     * @throws EngineException if a member forbids the start of this node
     */
    Map<Integer, Handshake> handshakeAll(
            Map<Integer, String> members, PresentedDirectory mine, boolean participates, boolean member)
            throws EngineException {
        final Map<Integer, CompletableFuture<byte[]>> calls = new HashMap<>();
        final byte[] hello = hello(cluster, self, mine, participates, member);
        members.forEach((id, address) -> calls.put(id, clients.call(HostPort.parse(address), hello, CALL_NANOS)));
        final Map<Integer, Handshake> handshakes = new HashMap<>();
        for (Map.Entry<Integer, CompletableFuture<byte[]>> call : calls.entrySet()) {
            final Optional<Handshake> handshake = answer(members.get(call.getKey()), call.getValue());
            if (handshake.isPresent()) {
                handshake.get().check(self, mine, !member);
                // Two addresses may belong to the same server.
                handshakes.put(handshake.get().node(), handshake.get());
            }
        }
        return handshakes;
    }

    /** Why the last request to the member at an address has failed; empty if it has not. Any thread may call it. */
    Optional<ConnectionFailure> failure(String address) {
        return clients.failure(HostPort.parse(address));
    }

    /** The handshake request. */
    static byte[] hello(UUID cluster, int self, PresentedDirectory mine, boolean participates, boolean member) {
        final HelloProto.Builder out = HelloProto.newBuilder()
                .setDirectory(Messages.directory(mine.directory()))
                .setPrevious(mine.previous())
                .setRun(mine.run())
                .setParticipates(participates)
                .setMember(member);
        mine.predecessor().map(Messages::directory).ifPresent(out::setPredecessor);
        return new PeerMessage(PeerMessage.Kind.HELLO, cluster, self, Messages.encode(out)).encode();
    }

    /** The names of the members are not known before the start. */
    private Optional<Handshake> answer(String address, CompletableFuture<byte[]> call) throws EngineException {
        try {
            final PeerMessage.Answer answer = PeerMessage.Answer.decode(call.get(2 * CALL_NANOS, TimeUnit.NANOSECONDS));
            if (answer.verdict() == PeerMessage.Verdict.REFUSED) {
                throw new EngineException(
                        "the member at " + address + " rejected this node: " + answer.reason(),
                        "Compare the settings of both servers.");
            }
            if (answer.verdict() != PeerMessage.Verdict.ANSWERED) {
                LOG.debug("the member at {} is not ready for a handshake", address);
                return Optional.empty();
            }
            return Optional.of(Handshake.decode(answer.body()));
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("no handshake with the member at {}: {}", address, e.toString());
        } catch (PgraftException e) {
            LOG.warn("the member at {} sent a malformed handshake", address);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return Optional.empty();
    }
}
