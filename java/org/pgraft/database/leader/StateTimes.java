package org.pgraft.database.leader;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.database.health.status.ServerStatus;
import org.pgraft.database.rules.LeaderView.LastingState;
import org.pgraft.shared.health.ServerState;

/**
 * Since when the servers have their states. The leader finds that out, and its answers contain it. So the next leader
 * knows it, too.
 *
 * <p>Not thread-safe.
 */
final class StateTimes {
    private Map<Integer, LastingState> states = Map.of();

    /** Learns what the leader knows. */
    void learn(Map<Integer, LastingState> told) {
        states = told;
    }

    /**
     * Returns the same servers, each with the time since when it has its state. The time is unknown if no leader has
     * seen the change.
     */
    List<ServerStatus> see(List<ServerStatus> servers, long nowMillis) {
        final Map<Integer, LastingState> now = new HashMap<>();
        for (ServerStatus server : servers) {
            final ServerState state = server.condition().state();
            final LastingState last = states.get(server.node());
            final LastingState begins = last == null
                    ? new LastingState(state, LastingState.UNKNOWN, ServerState.UNKNOWN)
                    : new LastingState(state, nowMillis, last.state());
            now.put(server.node(), last != null && last.state() == state ? last : begins);
        }
        states = Map.copyOf(now);
        return servers.stream()
                .map(server -> server.lasting(states.get(server.node())))
                .toList();
    }

    /** The states by node. */
    Map<Integer, LastingState> all() {
        return states;
    }
}
