package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.pgraft.consensus.lease.RaftLeaseQuorum;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.identity.PresentedDirectory;

/**
 * The server on the peer port while this node may not participate yet. It only responds to handshakes, so that nodes
 * that start together can verify each other. Ratis is not running, so this node neither votes nor appends entries.
 *
 * <p>One thread opens and closes it; the threads of the peer port handle messages.
 */
public record HandshakeOnlyServer(
        int self,
        UUID cluster,
        PeerPort port,
        IdentityFiles identity,
        JoinVerifier joinVerifier,
        ExistingCluster existing)
        implements PeerMessageDecoder.Receiver {

    void open() throws IOException {
        port.serve(new PeerMessageDecoder(cluster, existing, this));
        existing.startedListening();
    }

    @Override
    public Answer hello(int from, PresentedDirectory shown, boolean participates) {
        return new HandshakeServer(self, identity, joinVerifier).answerWithoutLog(from, shown, participates);
    }

    @Override
    public CompletionStage<Answer> join(int asNode, String clusterId, Optional<UUID> removed) {
        if (!identity.identity().member() && identity.identity().generation().current() != 0) {
            // The engine has just restarted for the generation of the leader, and has not found its cluster yet.
            return CompletableFuture.completedFuture(Answer.of(Verdict.UNKNOWN));
        }
        return CompletableFuture.completedFuture(
                Answer.refused("the server " + joinVerifier.waitReason().orElse("is still starting")));
    }

    @Override
    public CompletionStage<Answer> answer(PeerMessage message, long timeoutNanos) {
        final Answer answer = switch (message.kind()) {
            case LEASE -> RaftLeaseQuorum.refusal(self, identity.identity().directory());
            case FORWARD, EXECUTE -> Answer.of(Verdict.NOT_LEADER);
            // Only a node that participates needs to know.
            case SLOW_DISK -> Answer.of(Verdict.ANSWERED);
            default -> Answer.refused("it is starting");
        };
        return CompletableFuture.completedFuture(answer);
    }

    @Override
    public Answer members(Map<Integer, String> announced) {
        joinVerifier.learn(announced);
        return Answer.of(Verdict.UNKNOWN);
    }

    /** Further calls wait until this node participates. */
    void close() {
        port.pause();
    }
}
