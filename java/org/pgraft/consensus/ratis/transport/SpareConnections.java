package org.pgraft.consensus.ratis.transport;

import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.pgraft.node.runtime.HostNames;

/**
 * The connections that a follower keeps for the time when it is the leader. Clients would otherwise wait for two TLS
 * handshakes with each member. A spare connection can be dead without notice, so its user must check that.
 *
 * <p>Thread-safe, never blocks. The monitor guards the map.
 */
public final class SpareConnections {
    private record Spare(InetSocketAddress address, LogConnection connection) {}

    private final LogTransport transport;
    private final Map<RaftPeerId, Spare> spares = new HashMap<>();
    private int attempt;

    SpareConnections(LogTransport transport) {
        this.transport = transport;
    }

    /**
     * Connects to these members, unless there is a connection, and closes those to all others. Called regularly.
     *
     * @param members their unresolved addresses
     * @param header names this node, its group and a member
     */
    public synchronized void keep(
            Map<RaftPeerId, InetSocketAddress> members, Function<RaftPeerId, RaftRpcRequestProto> header) {
        for (RaftPeerId member : Map.copyOf(spares).keySet()) {
            final Spare spare = spares.get(member);
            if (!spare.connection().isOpen() || !spare.address().equals(members.get(member))) {
                spares.remove(member).connection().close();
            }
        }
        final int selected = attempt++;
        members.forEach((member, address) -> {
            if (!spares.containsKey(member)) {
                // If the name cannot be resolved, the next call tries again.
                HostNames.KNOWN
                        .resolve(address.getHostString())
                        .thenAccept(resolved -> open(
                                member,
                                address,
                                LogTransport.select(resolved, address.getPort(), selected),
                                header.apply(member)));
            }
        });
    }

    private void open(
            RaftPeerId member, InetSocketAddress address, InetSocketAddress resolved, RaftRpcRequestProto header) {
        final LogConnection connection = new LogConnection(transport, resolved);
        // The member closes a connection on which it receives nothing. A message without a term has no other effect.
        connection.introduce(
                AppendEntriesRequestProto.newBuilder().setServerRequest(header).build());
        put(member, address, connection);
    }

    /** Keeps a connection that is no longer used. */
    synchronized void put(RaftPeerId member, InetSocketAddress address, LogConnection connection) {
        connection.listen(LogConnection.Listener.NONE);
        if (spares.putIfAbsent(member, new Spare(address, connection)) != null) {
            connection.close();
        }
    }

    /** Removes the connection to a member, and returns it if it seems to work. */
    synchronized Optional<LogConnection> take(RaftPeerId member, InetSocketAddress address) {
        final Spare spare = spares.remove(member);
        if (spare == null) {
            return Optional.empty();
        }
        if (spare.address().equals(address) && spare.connection().isActive()) {
            return Optional.of(spare.connection());
        }
        spare.connection().close();
        return Optional.empty();
    }
}
