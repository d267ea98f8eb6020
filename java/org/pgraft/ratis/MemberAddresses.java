package org.pgraft.ratis;

import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftConfiguration;
import org.pgraft.config.HostPort;

/**
 * The addresses of the members of a configuration. The result for the last configuration is kept, because each message
 * of another member needs it.
 *
 * <p>Thread-safe.
 */
final class MemberAddresses {
    private record Known(RaftConfiguration configuration, Map<Integer, InetSocketAddress> addresses) {}

    private volatile Known last = new Known(null, Map.of());

    /**
     * The addresses by node id, in the order of the configuration. During a membership change, this includes the
     * previous members.
     */
    Map<Integer, InetSocketAddress> of(RaftConfiguration configuration) {
        Known known = last;
        // Configurations are immutable.
        if (known.configuration() != configuration) {
            known = new Known(configuration, parse(configuration));
            last = known;
        }
        return known.addresses();
    }

    private static Map<Integer, InetSocketAddress> parse(RaftConfiguration configuration) {
        final Map<Integer, InetSocketAddress> addresses = new LinkedHashMap<>();
        for (RaftPeer peer : configuration.getAllPeers()) {
            addresses.put(RatisPeers.node(peer.getId()), HostPort.parse(peer.getAddress()));
        }
        return Collections.unmodifiableMap(addresses);
    }
}
