package org.pgraft.consensus.peer;

import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import org.pgraft.node.proto.PeerProtos.AddressesProto;
import org.pgraft.node.proto.PeerProtos.MovedMemberProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.os.HostPort;

/**
 * The present addresses of the members that have moved. The Raft log keeps the address with which a member was added,
 * because a change of the log needs a majority that can already reach each other. Only the member itself makes its
 * entry, and the later one wins. So the members can exchange their entries in any order.
 *
 * <p>Thread-safe. Readers take no lock.
 */
public final class MovedMembers {
    /** @param version the time of the move in milliseconds since 1970, by the clock of the member */
    public record Move(String address, long version) {}

    private static final BinaryOperator<Move> LATER =
            BinaryOperator.maxBy(Comparator.comparingLong(Move::version).thenComparing(Move::address));

    private volatile Map<Integer, Move> moves = Map.of();

    /** The entries by node id. Immutable; another object after each change. */
    public Map<Integer, Move> all() {
        return moves;
    }

    /** The present address of a member, as host:port. */
    public String of(int node, String added) {
        final Move move = moves.get(node);
        return move == null ? added : move.address();
    }

    /**
     * Adds the entries of another member, or those of a file.
     *
     * @throws PgraftException if the bytes are malformed
     */
    public void add(ByteBuffer bytes) throws PgraftException {
        final Map<Integer, Move> received = new HashMap<>();
        for (MovedMemberProto member :
                Messages.decode(bytes, AddressesProto.parser(), "addresses").getMembersList()) {
            try {
                HostPort.parse(member.getAddress());
            } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
                throw PgraftException.malformed("addresses");
            }
            received.put(member.getNode(), new Move(member.getAddress(), member.getVersion()));
        }
        add(received);
    }

    /** Adds the entries that are later than the known ones. */
    public synchronized void add(Map<Integer, Move> received) {
        final Map<Integer, Move> all = new HashMap<>(moves);
        received.forEach((node, move) -> all.merge(node, move, LATER));
        if (!all.equals(moves)) {
            moves = Map.copyOf(all);
        }
    }

    /** The binary format. */
    public static ByteBuffer encode(Map<Integer, Move> moves) {
        final AddressesProto.Builder out = AddressesProto.newBuilder();
        new TreeMap<>(moves)
                .forEach((node, move) -> out.addMembers(MovedMemberProto.newBuilder()
                        .setNode(node)
                        .setAddress(move.address())
                        .setVersion(move.version())));
        return Messages.encode(out);
    }
}
