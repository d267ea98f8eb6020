package org.pgraft.worker.http;

import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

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
        Optional<Server> server) {
    /** A limit that every standby meets, even if its lag is unknown. */
    static final long ANY_LAG = Long.MAX_VALUE;

    /** The role of a PostgreSQL server, with Patroni's names. */
    public enum Role {
        PRIMARY,
        REPLICA,
        /** Clients can neither write nor read, for example because its data is being replaced. */
        NONE
    }

    /**
     * A PostgreSQL server with failover.
     *
     * @param state what it does, in one word
     * @param synchronous whether commits may wait for this standby
     * @param lagBytes how far it is behind the primary; negative if unknown
     */
    public record Server(Role role, String state, boolean synchronous, long lagBytes) {
        private boolean isBehind(long maximumLag) {
            return role == Role.REPLICA && maximumLag != ANY_LAG && (lagBytes < 0 || lagBytes > maximumLag);
        }
    }

    /** Returns the health for a load balancer that does not use standbys with a higher lag, in bytes. */
    Health withMaximumLag(long maximumLag) {
        return new Health(
                node,
                participates,
                storeOpen,
                leader,
                holdsLease,
                term,
                accepting,
                server.map(known -> known.isBehind(maximumLag)
                        ? new Server(Role.NONE, known.state(), false, known.lagBytes())
                        : known));
    }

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
        return has(Role.PRIMARY);
    }

    /**
     * Whether clients can read from a standby here. Without failover: whether the node is ready but is not the leader.
     */
    boolean isReplica() {
        return server.isPresent() ? accepting && has(Role.REPLICA) : isReady() && !holdsLease;
    }

    /** Whether clients can read from PostgreSQL here. Without failover: whether the node is ready. */
    boolean isReadable() {
        return server.isPresent() ? isPrimary() || isReplica() : isReady();
    }

    /** Whether clients can read from a synchronous standby here. */
    boolean isSynchronous() {
        return isReplica() && server.filter(Server::synchronous).isPresent();
    }

    /** Whether clients can read from an asynchronous standby here. */
    boolean isAsynchronous() {
        return isReplica() && server.filter(standby -> !standby.synchronous()).isPresent();
    }

    private boolean has(Role role) {
        return server.filter(known -> known.role() == role).isPresent();
    }

    /** Details for people. Load balancers use the HTTP status only. */
    String toJson() {
        final Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("node_id", node);
        if (server.isPresent()) {
            final Server known = server.get();
            fields.put("role", known.role().name().toLowerCase(Locale.ROOT));
            fields.put("state", known.state());
            if (known.role() == Role.REPLICA) {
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
