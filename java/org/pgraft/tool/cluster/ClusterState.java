package org.pgraft.tool.cluster;

import org.pgraft.tool.sql.Session;

/**
 * What one server knows about its cluster.
 *
 * @param durability the value of {@code pgraft.durability}; null without failover
 */
record ClusterState(Members members, Servers servers, String durability) {
    static ClusterState read(Session session) {
        final Members members = Members.read(session);
        final String durability = session.text(
                "SELECT current_setting('pgraft.durability') WHERE current_setting('pgraft.failover') = 'on'");
        return new ClusterState(
                members,
                durability != null && members.leader().isPresent() ? Servers.read(session) : Servers.UNKNOWN,
                durability);
    }

    boolean hasFailover() {
        return durability != null;
    }
}
