package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.Txn;
import org.pgraft.node.proto.MemberProtos.MemberRecordProto;
import org.pgraft.node.protocol.Incarnations;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.NodeLabels;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.shared.version.Version;

/**
 * All current and former members. Also decides whether a node that starts may participate: it must have its own
 * directory, in the latest state, and must not have been removed.
 *
 * <p>Table "member": node (4) to {@link MemberRecordProto}.
 *
 * <p>Not thread-safe; apply thread only.
 */
final class MemberTable {
    private final Dbi<ByteBuffer> table;
    private final TreeMap<Integer, MemberRecord> members = new TreeMap<>();
    private final ByteBuffer key = ByteBuffer.allocateDirect(Integer.BYTES);
    private List<MemberRecord> all = List.of();

    MemberTable(Dbi<ByteBuffer> table) {
        this.table = table;
    }

    void load(Txn<ByteBuffer> txn) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            for (boolean found = cursor.first(); found; found = cursor.next()) {
                final MemberRecord member = read(cursor.val());
                members.put(member.node(), member);
            }
        }
        all = List.copyOf(members.values());
    }

    /** All records, in the order of their ids. Immutable. */
    List<MemberRecord> all() {
        return all;
    }

    /**
     * Checks that all members have last started with this version, or a later one.
     *
     * @throws PgraftException if one has not
     */
    static void requireVersion(List<MemberRecord> all, Version wanted) throws PgraftException {
        final List<MemberRecord> current =
                all.stream().filter(member -> !member.removed()).toList();
        final String older = current.stream()
                .filter(member -> wanted.isAfter(member.version()))
                .map(member -> member.version() + " on " + label(member) + " (id " + member.node() + ")")
                .collect(Collectors.joining(", "));
        if (current.isEmpty() || !older.isEmpty()) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "not all members run pgraft " + wanted,
                    current.isEmpty() ? "No member has registered yet." : "Older versions: " + older + ".",
                    "Install the new version on all machines, and restart the servers. Start members that are down."
                            + " Remove those that are lost, or whose join has failed, with pgraft_remove_node(id).");
        }
    }

    /**
     * Whether batches of a run must be rejected because its node was removed afterwards. The node may return with a new
     * directory, whose runs are numbered from the start again.
     */
    boolean retired(int node, long start) {
        final MemberRecord known = members.get(node);
        return known != null && (start == known.retiredStart() || (known.removed() && start == known.start()));
    }

    /**
     * Registers the start of a node. A node id keeps the address of its first registration.
     *
     * @param cluster the version of the cluster
     * @throws PgraftException if the node must not participate
     */
    void start(Txn<ByteBuffer> txn, Request.NodeStart request, Version cluster) throws PgraftException {
        if (cluster.isAfter(request.version())) {
            throw refused(
                    NodeLabels.of(request.node(), request.name()) + " runs pgraft " + request.version()
                            + ", but the cluster needs " + cluster,
                    LaterVersionException.HINT);
        }
        final MemberRecord known = members.get(request.node());
        long retired = MemberRecord.NO_START;
        if (known != null) {
            check(known, request);
            retired = known.removed() ? known.start() : known.retiredStart();
        }
        write(
                txn,
                new MemberRecord(
                        request.node(),
                        request.directory(),
                        request.start(),
                        known == null ? request.host() : known.host(),
                        known == null ? request.port() : known.port(),
                        request.name(),
                        request.version(),
                        false,
                        retired));
    }

    private static void check(MemberRecord known, Request.NodeStart request) throws PgraftException {
        final boolean same = known.directory().equals(request.directory());
        if (known.removed()) {
            if (same) {
                throw refused(
                        label(known) + " was removed from the cluster",
                        "To add it again, give it an empty pgraft directory and run pgraft_add_node() on a member.");
            }
            return;
        }
        if (!same) {
            throw refused(
                    label(known) + " is registered with another pgraft directory",
                    "Restore the node's own directory. " + replaceLost(known));
        }
        if (request.start() == known.start()) {
            // A repeated registration of the same start: the response was lost.
            return;
        }
        if (request.previous() != known.start()
                && Incarnations.start(request.previous()) <= Incarnations.start(known.start())) {
            throw refused(
                    "the pgraft directory of " + label(known)
                            + " is an old copy: the cluster has registered start "
                            + Incarnations.start(known.start()) + ", but the last start in the directory is "
                            + Incarnations.start(request.previous()),
                    "Restore the latest directory. " + replaceLost(known));
        }
    }

    private static String label(MemberRecord member) {
        return NodeLabels.of(member.node(), member.name());
    }

    private static String replaceLost(MemberRecord known) {
        return "If it is lost, run pgraft join --replace NAME. Without pgraft init or without a primary, start"
                + " the node with an empty pgraft directory and run pgraft_replace_node("
                + known.node() + ", " + known.node() + ", '" + known.host() + "', " + known.port()
                + ") on another member.";
    }

    private static PgraftException refused(String message, String hint) {
        return new PgraftException(SqlState.WRONG_STATE, message, "", hint);
    }

    /**
     * Records the removal of a node. A node that never started is recorded too, so that a repeated removal finds it.
     */
    void remove(Txn<ByteBuffer> txn, Request.NodeRemoved request) {
        final MemberRecord known = members.getOrDefault(request.node(), MemberRecord.neverStarted(request));
        if (!known.removed()) {
            write(txn, known.asRemoved());
        }
    }

    private void write(Txn<ByteBuffer> txn, MemberRecord member) {
        final ByteBuffer bytes = Messages.encode(MemberRecordProto.newBuilder()
                .setNode(member.node())
                .setDirectory(Messages.directory(member.directory()))
                .setStart(member.start())
                .setHost(member.host())
                .setPort(member.port())
                .setName(member.name())
                .setVersion(member.version().number())
                .setRemoved(member.removed())
                .setRetiredStart(member.retiredStart()));
        table.reserve(txn, key.putInt(0, member.node()), bytes.remaining()).put(bytes);
        members.put(member.node(), member);
        all = List.copyOf(members.values());
    }

    private static MemberRecord read(ByteBuffer bytes) {
        try {
            final MemberRecordProto in = Messages.decodeStored(bytes, MemberRecordProto.parser(), "member");
            return new MemberRecord(
                    in.getNode(),
                    Messages.uuid(in.getDirectory()),
                    in.getStart(),
                    in.getHost(),
                    in.getPort(),
                    in.getName(),
                    new Version(in.getVersion()),
                    in.getRemoved(),
                    in.getRetiredStart());
        } catch (PgraftException e) {
            throw CorruptFileException.unchecked("a member record is invalid");
        }
    }
}
