package org.pgraft.common;

/**
 * Events that the engine reports. The worker reports others, for example the crash of the JVM. {@code PgraftEventKind}
 * in {@code native/shmem/shared.h} lists all events with their names in SQL; the codes must match.
 */
public enum EventKind {
    ENGINE_FAILED(4),
    /** The Raft group has another leader, or none. */
    LEADER_CHANGED(5),
    /** This node acquired the leader lease. */
    LEASE_ACQUIRED(6),
    /** The leader lease of this node expired or was cleared. */
    LEASE_LOST(7),
    /** This node released its leader lease. */
    LEASE_RELEASED(8),
    MEMBER_ADDED(9),
    MEMBER_REMOVED(10),
    SNAPSHOT_TAKEN(11),
    /** A snapshot from the leader replaced the store of this node. */
    SNAPSHOT_INSTALLED(12),
    /** The store of this node was rebuilt from snapshot and log. */
    STORE_REBUILT(13),
    CERTIFICATES_RELOADED(14),
    /** A reload found invalid certificates; the previous ones stay in use. */
    CERTIFICATES_REFUSED(15),
    /** A PostgreSQL server was elected as the primary. */
    PRIMARY_ELECTED(16),
    /** The primary was lost, has restarted or hands over, and another one is being elected. */
    PRIMARY_LOST(17),
    /** The data of this server was replaced by a copy of the primary. */
    SERVER_REBUILT(18),
    /** The last primary has returned with commits that the new one does not have. */
    COMMITS_LOST(19),
    /** An operator has paused failover. */
    FAILOVER_PAUSED(20),
    FAILOVER_RESUMED(21),
    /** Other servers count for commits. */
    QUORUM_CHANGED(22);

    private final int code;

    EventKind(int code) {
        this.code = code;
    }

    public int code() {
        return code;
    }
}
