package org.pgraft.database.connections;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.condition.Obstacle;

/**
 * The tests of the connections to all other members. They run one after the other. After a reload or a change of the
 * primary, all tests of all members are due. Together, their TLS handshakes and processes could delay the renewal of
 * the leases.
 *
 * <p>One thread calls the methods. They do not block.
 */
final class MemberConnections {
    /** A test that takes longer probably waits for the network, so the next one begins. */
    private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final ConnectionProbe probe;
    private final Executor executor;
    private final Map<Integer, MemberConnection> connections = new TreeMap<>();

    MemberConnections(ConnectionProbe probe, Executor executor) {
        this.probe = probe;
        this.executor = executor;
    }

    /** Takes the results, forgets all members but these, and starts the test that has waited longest. */
    void round(List<OtherMember> members, long nowNanos) {
        for (int node : List.copyOf(connections.keySet())) {
            if (members.stream().noneMatch(member -> member.node() == node)) {
                connections.remove(node).cancel();
            }
        }
        members.forEach(member -> to(member).takeResult(nowNanos));
        if (connections.values().stream()
                .noneMatch(connection -> connection.isRunning() && nowNanos - connection.startedNanos() < TURN_NANOS)) {
            members.stream()
                    .filter(member -> to(member).isDue(member, nowNanos))
                    .min(Comparator.comparingLong(member -> to(member).startedNanos()))
                    .ifPresent(member -> to(member).start(member, nowNanos));
        }
    }

    private MemberConnection to(OtherMember member) {
        return connections.computeIfAbsent(member.node(), node -> new MemberConnection(probe, executor));
    }

    /** The last result for each member, in the order of the node ids. Untested ones are absent. */
    Map<Integer, Obstacle> found() {
        final Map<Integer, Obstacle> found = new TreeMap<>();
        connections.forEach((node, connection) -> connection.found().ifPresent(result -> found.put(node, result)));
        return found;
    }
}
