package org.pgraft.consensus.bootstrap;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import org.pgraft.node.identity.KnownDirectory;
import org.pgraft.node.identity.PresentedDirectory;
import org.pgraft.node.proto.PeerProtos.HandshakeProto;
import org.pgraft.node.proto.PeerProtos.KnownDirectoryProto;
import org.pgraft.node.protocol.Incarnations;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.Errors;
import org.pgraft.store.MemberRecord;

/**
 * A member's response in the handshake that every node performs before it participates. It tells the requesting node
 * whether its directory is lost, old or a copy, before the node could vote with it.
 *
 * @param node the responding node
 * @param member whether the responding node is a member of a cluster
 * @param listed whether the responding node's configuration contains the requesting node
 * @param record the requesting node's directory as the responding node knows it
 * @param directory the responding node's directory; empty from old versions
 */
public record Handshake(
        int node, boolean member, boolean listed, Optional<KnownDirectory> record, Optional<UUID> directory) {
    public ByteBuffer encode() {
        final HandshakeProto.Builder out =
                HandshakeProto.newBuilder().setNode(node).setMember(member).setListed(listed);
        record.ifPresent(known -> out.setRecord(KnownDirectoryProto.newBuilder()
                .setDirectory(Messages.directory(known.directory()))
                .setRun(known.run())
                .setRemoved(known.removed())));
        directory.map(Messages::directory).ifPresent(out::setDirectory);
        return Messages.encode(out);
    }

    /** @throws PgraftException if the bytes are malformed */
    public static Handshake decode(ByteBuffer bytes) throws PgraftException {
        final HandshakeProto in = Messages.decode(bytes, HandshakeProto.parser(), "handshake");
        return new Handshake(
                in.getNode(),
                in.getMember(),
                in.getListed(),
                in.hasRecord() ? Optional.of(read(in.getRecord())) : Optional.empty(),
                Messages.uuid(in.hasDirectory(), in.getDirectory()));
    }

    private static KnownDirectory read(KnownDirectoryProto in) {
        return new KnownDirectory(Messages.uuid(in.getDirectory()), in.getRun(), in.getRemoved());
    }

    /**
     * Whether the responding node's cluster does not contain the directory of the requesting node, which is not a
     * member yet.
     */
    public boolean excludes(PresentedDirectory mine) {
        return member
                && (!listed || (record.isPresent() && !record.get().directory().equals(mine.directory())));
    }

    /**
     * Whether the responding server is the node that the cluster knows, and not another server with the same id and
     * address. If there is no directory to compare, any server that is a member is accepted.
     *
     * @param registered the node's record in the replicated member table
     */
    public boolean isFrom(Optional<MemberRecord> registered) {
        final Optional<MemberRecord> current = registered.filter(known -> !known.removed());
        return (current.isPresent() && directory.isPresent()) ? !current.get().isAnother(directory.get()) : member;
    }

    /**
     * Checks whether this node may start.
     *
     * @param nodeId this node's id
     * @param mine the directory and the run with which this node is about to participate
     * @param notMember whether this node is not a member yet; then it may wait to replace a lost member
     * @throws EngineException if the responding member forbids it
     */
    public void check(int nodeId, PresentedDirectory mine, boolean notMember) throws EngineException {
        if (node == nodeId) {
            throw new EngineException(
                    "another server of this cluster has the same node id, " + nodeId,
                    "Set a unique pgraft.name or pgraft.node_id, and a separate pgraft.data_dir, for each server.");
        }
        if (record.isEmpty() || !record.get().forbids(mine)) {
            return;
        }
        final KnownDirectory known = record.get();
        if (known.removed()) {
            throw new RemovedException();
        }
        final String replace = Errors.replaceLostDirectory(nodeId);
        if (!known.directory().equals(mine.directory())) {
            if (notMember) {
                return;
            }
            throw new EngineException(
                    "this server's directory is not the one that the cluster has recorded for it",
                    "Restore the node's own directory. " + replace);
        }
        throw new EngineException(
                "the directory of this server is an old copy: the cluster recorded start "
                        + Incarnations.start(known.run()) + ", but the last start in the directory is "
                        + Incarnations.start(mine.previous()),
                "Restore the newest directory. " + replace);
    }
}
