package org.pgraft.database.health.connections;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.os.HostPort;

/**
 * A member that works, as far as the leader knows. Immutable.
 *
 * @param server address of its PostgreSQL server; empty if this member never streams from it
 * @param reloads changes when one of the two servers starts, or reads its configuration again
 */
public record OtherMember(int node, String name, Optional<InetSocketAddress> server, String reloads) {
    /**
     * Returns the members to which a node must be able to connect. A member that does not work is left out, because its
     * state already shows that.
     *
     * @param servers the rows of {@code pgraft_failover_status()}
     */
    static List<OtherMember> of(int self, List<Map<String, String>> servers, IntPredicate isLearner) {
        final Map<Integer, Map<String, String>> working = new TreeMap<>();
        servers.stream()
                .filter(server -> ServerState.of(server.get("state")).works())
                .forEach(server -> working.put(Integer.valueOf(server.get("node_id")), server));
        final Map<String, String> own = working.remove(self);
        if (own == null) {
            return List.of();
        }
        final List<OtherMember> others = new ArrayList<>();
        working.forEach((node, other) -> {
            // A learner has priority 0 until it gets its vote.
            final boolean mayFollow =
                    hasData(own) && hasData(other) && (!"0".equals(other.get("priority")) || isLearner.test(node));
            others.add(new OtherMember(
                    node,
                    other.get("name"),
                    mayFollow ? Optional.of(HostPort.parse(other.get("address"))) : Optional.empty(),
                    own.get("reload_id") + " " + other.get("reload_id")));
        });
        return List.copyOf(others);
    }

    private static boolean hasData(Map<String, String> server) {
        return !"witness".equals(server.get("role"));
    }
}
