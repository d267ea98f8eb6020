package org.pgraft.consensus.membership;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.proto.PeerProtos.CredentialsInUseProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.Errors;
import org.pgraft.shared.credentials.SharedCredentials;

/**
 * Passes the shared credentials between the members. They are not in the log, which backups contain and some roles can
 * read. They go only to the addresses of members, and never into a response. So an old certificate is not enough to ask
 * for the new credentials.
 *
 * <p>Thread-safe, does not block.
 *
 * @param names the names of the nodes
 */
public record CredentialExchange(
        int self,
        UUID cluster,
        CredentialKeeper keeper,
        RaftGroup raft,
        PeerClients clients,
        IntFunction<String> names) {
    private static final long CALL_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Sends the credentials in use to all members. Responds with the rows of {@code pgraft_send_credentials()}. */
    public CompletableFuture<ByteBuffer> send() {
        keeper.check();
        final Optional<SharedCredentials> own = keeper.used();
        if (own.isEmpty()) {
            return Responses.failed(Errors.wrongState(
                    "pgraft does not manage the credentials of this server",
                    "It does so for servers that pgraft init or pgraft join has set up."));
        }
        final byte[] request = new PeerMessage(
                        PeerMessage.Kind.CREDENTIALS,
                        cluster,
                        self,
                        ByteBuffer.wrap(own.get().encode()))
                .encode();
        final List<CompletableFuture<NamedRow>> rows = new ArrayList<>();
        raft.members()
                .forEach((node, address) -> rows.add((node == self
                                ? CompletableFuture.completedFuture(state().encode())
                                : clients.callWhenReachable(address, request, CALL_NANOS))
                        .handle((bytes, failure) -> row(bytes, failure).text("member", names.apply(node)))));
        return CompletableFuture.allOf(rows.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> NamedRow.response(
                        rows.stream().map(CompletableFuture::join).toList()));
    }

    private static NamedRow row(byte[] bytes, Throwable failure) {
        if (failure != null) {
            return new NamedRow().text("error", ConnectionFailure.of(failure).reason());
        }
        try {
            final Answer answer = Answer.decode(bytes);
            if (answer.verdict() != Verdict.ANSWERED) {
                return new NamedRow().text("error", answer.refusal().getReason());
            }
            final CredentialsInUseProto state =
                    Messages.decode(answer.body(), CredentialsInUseProto.parser(), "state of the credentials");
            return new NamedRow().text("fingerprint", state.getFingerprint()).text("error", state.getError());
        } catch (PgraftException e) {
            return new NamedRow().text("error", e.getMessage());
        }
    }

    /** Receives the credentials of another member, and responds with the fingerprint of those in use. */
    public Answer receive(ByteBuffer body) {
        final Optional<SharedCredentials> own = keeper.used();
        if (own.isEmpty()) {
            return Answer.refused("it has no usable pgraft.credentials_dir");
        }
        final byte[] bytes = new byte[body.remaining()];
        body.get(bytes);
        try {
            final SharedCredentials offered = SharedCredentials.decode(bytes);
            if (own.get().replaces(offered)) {
                // A rotation was interrupted here, and continues on the sender.
                send();
            } else {
                keeper.offer(offered);
            }
            return state();
        } catch (IOException e) {
            return Answer.refused(e.getMessage());
        }
    }

    private Answer state() {
        return new Answer(
                Verdict.ANSWERED,
                Messages.encode(CredentialsInUseProto.newBuilder()
                        .setFingerprint(keeper.used().orElseThrow().fingerprint())
                        .setError(keeper.error())));
    }
}
