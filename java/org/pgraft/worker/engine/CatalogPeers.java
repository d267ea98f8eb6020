package org.pgraft.worker.engine;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.database.cutover.work.Folders;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.upgrade.CatalogFile;
import org.pgraft.database.upgrade.CatalogSource;
import org.pgraft.node.proto.FailoverProtos.CatalogRequestProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.NodeLabels;

/** Transfers the new catalog of a major upgrade through the peer port. Thread-safe. */
record CatalogPeers(int self, UUID cluster, RaftGroup raft, PeerClients clients, Path data, NodeLabels labels)
        implements CatalogSource {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    @Override
    public Set<Integer> members() {
        return raft.members().keySet();
    }

    @Override
    public ByteBuffer read(int node, long cutover, long offset) throws IOException, InterruptedException {
        final InetSocketAddress address = raft.members().get(node);
        if (address == null) {
            throw new IOException(labels.of(node) + " is not a member");
        }
        final ByteBuffer request = Messages.encode(
                CatalogRequestProto.newBuilder().setCutover(cutover).setOffset(offset));
        try {
            final byte[] message = new PeerMessage(PeerMessage.Kind.CATALOG, cluster, self, request).encode();
            final Answer answer = Answer.decode(clients.bulk()
                    .callWhenReachable(address, message, TIMEOUT_NANOS)
                    .get());
            if (answer.verdict() != Verdict.ANSWERED) {
                throw new IOException(labels.of(node) + " does not have it");
            }
            return answer.body();
        } catch (ExecutionException | PgraftException e) {
            throw new IOException(labels.of(node) + " does not respond", e);
        }
    }

    /** Does not block. */
    CompletableFuture<Answer> answer(ByteBuffer body) throws PgraftException {
        final CatalogRequestProto request = Messages.decode(body, CatalogRequestProto.parser(), "request");
        return CompletableFuture.supplyAsync(() -> part(request), EngineThreads.blocking("pgraft-catalog"));
    }

    private Answer part(CatalogRequestProto request) {
        try {
            final Folders folders = new Folders(new ServerFiles(data), request.getCutover());
            return new Answer(Verdict.ANSWERED, new CatalogFile(folders).part(request.getOffset()));
        } catch (IOException e) {
            return Answer.refused(e.toString());
        }
    }
}
