package org.pgraft.worker.engine;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.database.prewarm.Prewarmer;
import org.pgraft.node.proto.PrewarmProtos.BuffersProto;
import org.pgraft.node.proto.PrewarmProtos.BuffersRequestProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;

/** Asks the primary through its peer port which blocks it uses. Thread-safe. */
record BufferPeers(int self, UUID cluster, RaftGroup raft, PeerClients clients) implements Prewarmer.Members {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    @Override
    public BuffersProto ask(int node, BuffersRequestProto request) throws IOException, InterruptedException {
        final InetSocketAddress address = raft.addressOf(node).orElseThrow(() -> new IOException("it is not a member"));
        final PeerMessage message =
                new PeerMessage(PeerMessage.Kind.BUFFERS, cluster, self, Messages.encode(request.toBuilder()));
        try {
            return Messages.decode(
                    Answer.await(clients.callWhenReachable(address, message.encode(), TIMEOUT_NANOS)),
                    BuffersProto.parser(),
                    "list of blocks");
        } catch (PgraftException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
