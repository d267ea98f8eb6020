package org.pgraft.consensus.membership;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntFunction;
import org.pgraft.consensus.bootstrap.DirectoryProbe;
import org.pgraft.consensus.bootstrap.Handshake;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.lease.ChangeResult;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.MemberRecord;

/**
 * Prepares a new node for its addition: identifies its server, asks it to join, and registers it in the member table.
 *
 * <p>Immutable, never blocks.
 *
 * @param table the member table
 */
public record NodeJoin(
        JoinRequest joinRequest,
        DirectoryProbe probe,
        IntFunction<Optional<MemberRecord>> table,
        Log log,
        BootClock clock) {
    /** Appends an entry of the engine and waits for its result. */
    @FunctionalInterface
    public interface Log {
        CompletableFuture<ByteBuffer> append(Request request, long timeoutNanos);
    }

    /**
     * Asks the server at a node's address for its directory.
     *
     * @param next receives the handshake, and whether the cluster knows the server as this node
     * @param unreachable receives the error if there is no response
     */
    CompletableFuture<PeerMessage.Answer> identify(
            Member node,
            long timeoutNanos,
            BiFunction<Handshake, Boolean, CompletableFuture<PeerMessage.Answer>> next,
            Function<Throwable, CompletableFuture<PeerMessage.Answer>> unreachable) {
        return probe.ask(node, ChangeResult.waitNanos(timeoutNanos))
                .handle((handshake, failure) -> failure == null
                        ? next.apply(handshake, handshake.isFrom(table.apply(node.node())))
                        : unreachable.apply(failure))
                .thenCompose(Function.identity());
    }

    /** Whether the member table has a directory for this node, and its server responds with a new one. */
    CompletableFuture<Boolean> hasLostFiles(Member node, long timeoutNanos) {
        return probe.ask(node, timeoutNanos).handle((handshake, failure) -> {
            final Optional<MemberRecord> registered = table.apply(node.node()).filter(entry -> !entry.removed());
            return failure == null && registered.isPresent() && !handshake.member() && !handshake.isFrom(registered);
        });
    }

    /** Reasons against adding a node, also as a replacement. */
    Optional<Failure> conflict(Member newNode, List<Member> voters) {
        return voters.stream()
                .filter(voter -> voter.address().equals(newNode.address()))
                .findFirst()
                .map(voter -> MembershipErrors.of(table).addressInUse(voter.node(), newNode.address()))
                .or(() -> addressConflict(newNode));
    }

    /** The error if the id of a node is registered with another address. */
    Optional<Failure> addressConflict(Member newNode) {
        final int id = newNode.node();
        return table.apply(id)
                .map(member -> HostPort.format(member.host(), member.port()))
                .filter(known -> !known.equals(newNode.address()))
                .map(known -> MembershipErrors.idInUse(id, known, newNode.address()));
    }

    /**
     * Asks the new node to join and registers it, then continues with {@code next}. Otherwise responds with the reason.
     */
    CompletableFuture<PeerMessage.Answer> request(
            Member newNode, long deadline, Function<Request.NodeStart, CompletableFuture<PeerMessage.Answer>> next) {
        final Optional<UUID> removed =
                table.apply(newNode.node()).filter(MemberRecord::removed).map(MemberRecord::directory);
        return joinRequest
                .send(newNode, removed, MembershipErrors.of(table), ChangeResult.waitNanos(deadline - clock.nanos()))
                .thenCompose(reply -> reply.entry() == null
                        ? CompletableFuture.completedFuture(reply.refusal())
                        : register(reply.entry().at(HostPort.parse(newNode.address())), newNode, deadline, next));
    }

    /** Registers the new node in the member table. If the table rejects it, the caller receives that error. */
    private CompletableFuture<PeerMessage.Answer> register(
            Request.NodeStart entry,
            Member newNode,
            long deadline,
            Function<Request.NodeStart, CompletableFuture<PeerMessage.Answer>> next) {
        return log.append(entry, deadline - clock.nanos()).thenCompose(response -> {
            if (Responses.isError(response, SqlState.NOT_ACCEPTED)) {
                // The request is incomplete, because the new node was already asked to join.
                return CompletableFuture.completedFuture(ChangeResult.incomplete());
            }
            if (!Responses.isOk(response)) {
                return CompletableFuture.completedFuture(
                        new PeerMessage.Answer(PeerMessage.Verdict.ANSWERED, response));
            }
            // Another call may have registered the id with another address.
            return addressConflict(newNode)
                    .map(failure -> CompletableFuture.completedFuture(ChangeResult.failed(failure)))
                    .orElseGet(() -> next.apply(entry));
        });
    }
}
