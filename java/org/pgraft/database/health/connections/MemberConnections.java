package org.pgraft.database.health.connections;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.health.Obstacle;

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
        final List<OtherMember> waiting = new ArrayList<>();
        for (OtherMember member : members) {
            final MemberConnection connection = to(member);
            connection.takeResult(nowNanos);
            if (!connection.isDue(member, nowNanos)) {
                continue;
            }
            if (connection.hasFailed()) {
                // Failures are rare, and operators wait for the effect of their corrections.
                connection.start(member, nowNanos);
            } else {
                waiting.add(member);
            }
        }
        if (connections.values().stream().noneMatch(connection -> hasTurn(connection, nowNanos))) {
            waiting.stream().min(order()).ifPresent(member -> to(member).start(member, nowNanos));
        }
    }

    private static boolean hasTurn(MemberConnection connection, long nowNanos) {
        return connection.isRunning() && !connection.hasFailed() && nowNanos - connection.startedNanos() < TURN_NANOS;
    }

    /** Among untested members, the highest id is first, because a new member needs the result for its vote. */
    private Comparator<OtherMember> order() {
        return Comparator.<OtherMember>comparingLong(member -> to(member).startedNanos())
                .thenComparing(OtherMember::node, Comparator.reverseOrder());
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
