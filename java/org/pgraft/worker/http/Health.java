package org.pgraft.worker.http;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.pgraft.database.health.status.ServerHealth;
import org.pgraft.database.health.status.ServerHealth.Use;

/**
 * The state of a node, for health checks. With failover, load balancers look for the PostgreSQL primary and its
 * standbys, as they do with Patroni. Without it, they look for the leader of the cluster.
 *
 * @param participates whether its engine runs as a member of the cluster
 * @param storeOpen whether its store can be read
 * @param leader the node that it believes to be the leader, 0 if there is none
 * @param holdsLease whether it holds the leader lease at this moment
 * @param accepting whether its PostgreSQL server accepts connections
 * @param server its PostgreSQL server; empty if failover is turned off
 */
public record Health(
        int node,
        boolean participates,
        boolean storeOpen,
        int leader,
        boolean holdsLease,
        long term,
        boolean accepting,
        Optional<ServerHealth> server) {
    /** A limit that every standby meets, even if its lag is unknown. */
    static final long ANY_LAG = Long.MAX_VALUE;

    /** Whether clients can connect, and their sessions can read and write keys, as far as the node knows. */
    boolean isReady() {
        return accepting && participates && storeOpen && (leader != 0 || holdsLease);
    }

    /** Whether clients can connect to PostgreSQL here. Without failover: whether the node is a member. */
    boolean isHealthy() {
        return server.isPresent() ? accepting : participates;
    }

    /** Whether clients can connect to the primary here. Without failover: to the leader. */
    boolean isLeader() {
        return server.isPresent() ? isPrimary() : accepting && holdsLease;
    }

    /**
     * Whether clients can write to PostgreSQL here. A primary in a smart shutdown accepts no new connections, but no
     * other server does either, and its sessions still work.
     */
    boolean isPrimary() {
        return server.filter(known -> known.use() == Use.WRITES).isPresent();
    }

    /**
     * Whether clients can read from a standby here. Without failover: whether the node is ready but is not the leader.
     *
     * @param maximumLag the highest lag that the load balancer accepts for a standby, in bytes
     */
    boolean isReplica(long maximumLag) {
        return server.map(known -> accepting && known.use() == Use.READS && !isBehind(known.lagBytes(), maximumLag))
                .orElse(isReady() && !holdsLease);
    }

    private static boolean isBehind(long lagBytes, long maximumLag) {
        return maximumLag != ANY_LAG && (lagBytes < 0 || lagBytes > maximumLag);
    }

    /** Whether clients can read from PostgreSQL here. Without failover: whether the node is ready. */
    boolean isReadable(long maximumLag) {
        return server.isPresent() ? isPrimary() || isReplica(maximumLag) : isReady();
    }

    /** Whether clients can read from a synchronous standby here. */
    boolean isSynchronous(long maximumLag) {
        return isReplica(maximumLag) && server.filter(ServerHealth::synchronous).isPresent();
    }

    /** Whether clients can read from an asynchronous standby here. */
    boolean isAsynchronous(long maximumLag) {
        return server.isPresent() && isReplica(maximumLag) && !isSynchronous(maximumLag);
    }

    /** Details for people, with Patroni's names of the roles. Load balancers use the HTTP status only. */
    String toJson() {
        final Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("node_id", node);
        if (server.isPresent()) {
            final ServerHealth known = server.get();
            fields.put("role", isPrimary() ? "primary" : known.use() == Use.READS ? "replica" : "none");
            fields.put("state", known.state().word());
            if (known.use() == Use.READS) {
                fields.put("synchronous", known.synchronous());
                fields.put("lag_bytes", known.lagBytes() < 0 ? null : known.lagBytes());
            }
        } else {
            fields.put("role", holdsLease ? "leader" : participates ? "replica" : "none");
            fields.put("leader", leader == 0 ? null : leader);
            fields.put("term", term);
        }
        fields.put("accepts_connections", accepting);
        return Json.encode(fields) + "\n";
    }
}
