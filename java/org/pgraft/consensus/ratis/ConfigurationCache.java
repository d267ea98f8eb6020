package org.pgraft.consensus.ratis;

import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftConfiguration;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.shared.os.HostPort;

/**
 * The members of a configuration. The result for the last configuration is kept, because each message of another member
 * needs it.
 *
 * <p>Thread-safe.
 */
final class ConfigurationCache {
    private record Known(
            RaftConfiguration configuration,
            Map<Integer, MovedMembers.Move> moves,
            Map<Integer, InetSocketAddress> addresses,
            List<Set<Integer>> voters,
            Set<Integer> learners) {}

    private volatile Known last = new Known(null, Map.of(), Map.of(), List.of(), Set.of());
    private final MovedMembers moved;

    ConfigurationCache(MovedMembers moved) {
        this.moved = moved;
    }

    /**
     * The addresses by node id, in the order of the configuration. During a membership change, this includes the
     * previous members.
     */
    Map<Integer, InetSocketAddress> addresses(RaftConfiguration configuration) {
        return known(configuration).addresses();
    }

    /** The current voters, followed by the previous ones during a membership change. */
    List<Set<Integer>> voters(RaftConfiguration configuration) {
        return known(configuration).voters();
    }

    Set<Integer> learners(RaftConfiguration configuration) {
        return known(configuration).learners();
    }

    @SuppressWarnings("ReferenceEquality") // each message needs this, and equals() compares all members
    private Known known(RaftConfiguration configuration) {
        Known known = last;
        // Configurations are immutable.
        final Map<Integer, MovedMembers.Move> moves = moved.all();
        if (known.configuration() != configuration || !known.moves().equals(moves)) {
            final Set<Integer> current = RatisPeers.nodes(configuration.getCurrentPeers());
            final Set<Integer> previous = RatisPeers.nodes(configuration.getPreviousPeers());
            known = new Known(
                    configuration,
                    moves,
                    parse(configuration),
                    previous.isEmpty() ? List.of(current) : List.of(current, previous),
                    RatisPeers.nodes(configuration.getCurrentPeers(RaftPeerRole.LISTENER)));
            last = known;
        }
        return known;
    }

    private Map<Integer, InetSocketAddress> parse(RaftConfiguration configuration) {
        final Map<Integer, InetSocketAddress> addresses = new LinkedHashMap<>();
        for (RaftPeerRole role : List.of(RaftPeerRole.FOLLOWER, RaftPeerRole.LISTENER)) {
            for (RaftPeer peer : configuration.getAllPeers(role)) {
                final int node = RatisPeers.node(peer.getId());
                addresses.put(node, HostPort.parse(moved.of(node, peer.getAddress())));
            }
        }
        return Collections.unmodifiableMap(addresses);
    }
}
