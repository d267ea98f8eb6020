package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.identity.KnownDirectory;
import org.pgraft.node.identity.PresentedDirectory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Responds to handshakes of other nodes, and records the directory of each node.
 *
 * <p>Thread-safe. A new directory is written to disk before the response is sent.
 */
public record HandshakeServer(int self, IdentityFiles identity, JoinVerifier joinVerifier) {
    private static final Logger LOG = LoggerFactory.getLogger(HandshakeServer.class);

    /**
     * @param from the requesting node
     * @param shown its directory and its run
     * @param participates whether it is about to participate, so that its directory is recorded; otherwise it only asks
     * @param members the members of the current configurations; empty if this node is not a member
     * @param registered the node's record in the replicated member table, if this node can read it
     */
    public Answer answer(
            int from,
            PresentedDirectory shown,
            boolean participates,
            Set<Integer> members,
            Optional<KnownDirectory> registered) {
        final boolean listed = members.contains(from);
        try {
            final Optional<KnownDirectory> known = listed || joinVerifier.concerns(from)
                    ? known(from, shown, participates, listed, registered)
                    : registered;
            return new Answer(
                    Verdict.ANSWERED,
                    handshake(!members.isEmpty(), listed, known).encode());
        } catch (IOException e) {
            LOG.error("could not record the directory of {}", joinVerifier.describe(from), e);
            return Answer.of(Verdict.UNKNOWN);
        }
    }

    /**
     * Responds from the identity, before the log is open or after it was closed. A removed node does so, too: the last
     * member can have stopped before it recorded the removal, and then needs this response to start.
     */
    public Answer answerWithoutLog(int from, PresentedDirectory shown, boolean participates) {
        final Set<Integer> members =
                identity.identity().member() ? joinVerifier.remembered().keySet() : Set.of();
        return answer(from, shown, participates, members, Optional.empty());
    }

    private Handshake handshake(boolean member, boolean listed, Optional<KnownDirectory> known) {
        return new Handshake(
                self, member, listed, known, Optional.of(identity.identity().directory()));
    }

    /**
     * The member table takes precedence. The local record applies to nodes and runs that the table does not contain
     * yet.
     */
    private Optional<KnownDirectory> known(
            int from,
            PresentedDirectory shown,
            boolean participates,
            boolean listed,
            Optional<KnownDirectory> registered)
            throws IOException {
        if (registered.filter(known -> known.forbids(shown)).isPresent()) {
            return registered;
        }
        final KnownDirectory recorded = identity.identity().peerDirectories().get(from);
        final boolean replaced = recorded != null
                && !recorded.directory().equals(shown.directory())
                && registered
                        .filter(known -> (known.removed() && !listed)
                                || known.directory().equals(shown.directory()))
                        .isPresent();
        final boolean binding = identity.identity().member() && !replaced;
        final Optional<KnownDirectory> objection = participates
                ? identity.recordPeer(from, shown, binding)
                : identity.objection(from, shown).filter(before -> binding);
        return objection.or(() -> registered);
    }
}
