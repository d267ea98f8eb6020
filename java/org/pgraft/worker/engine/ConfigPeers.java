package org.pgraft.worker.engine;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.database.config.ConfigMembers;
import org.pgraft.node.protocol.FailoverRequest;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.Errors;
import org.pgraft.shared.health.ServerState;

/** Sends questions about the configuration through the peer port. Thread-safe. */
record ConfigPeers(Replica replica, PeerClients clients) implements ConfigMembers {
    private static final Failure SILENT = new Failure(SqlState.NOT_ACCEPTED, "does not respond", "", "");

    @Override
    public List<ConfigMembers.Member> all(long timeoutNanos) throws PgraftException {
        return NamedRow.decodeAll(Responses.require(replica.askLeader(new FailoverRequest.Status(), timeoutNanos)
                        .join()))
                .stream()
                .map(row -> new ConfigMembers.Member(
                        Integer.parseInt(row.get("node_id")),
                        row.get("name"),
                        !ServerState.UNREACHABLE.word().equals(row.get("state"))))
                .toList();
    }

    @Override
    public CompletableFuture<ByteBuffer> ask(int node, ByteBuffer question, long timeoutNanos) {
        if (node == replica.self) {
            try {
                return replica.config
                        .answer(question)
                        .completeOnTimeout(Responses.error(SILENT), timeoutNanos, TimeUnit.NANOSECONDS);
            } catch (PgraftException e) {
                return Responses.failed(e.failure());
            }
        }
        final InetSocketAddress address = replica.raft.members().get(node);
        final PeerMessage message = new PeerMessage(PeerMessage.Kind.CONFIG, replica.cluster, replica.self, question);
        return address == null
                ? Responses.failed(SILENT)
                : clients.callWhenReachable(address, message.encode(), timeoutNanos)
                        .handle((bytes, failure) -> failure == null ? decode(bytes) : Responses.error(SILENT));
    }

    private static ByteBuffer decode(byte[] bytes) {
        try {
            final Answer answer = Answer.decode(bytes);
            return answer.verdict() == Verdict.ANSWERED ? answer.body() : Responses.error(SILENT);
        } catch (PgraftException e) {
            return Responses.error(Errors.wrongState(e.getMessage(), ""));
        }
    }
}
