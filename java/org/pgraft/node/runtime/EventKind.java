package org.pgraft.node.runtime;

/**
 * Events that the engine reports. The worker reports others, for example the crash of the JVM. {@code PgraftEventKind}
 * in {@code native/shmem/events.h} lists all events, with the same names.
 */
public enum EventKind {
    ENGINE_FAILED,
    /** The Raft group has another leader, or none. */
    LEADER_CHANGED,
    /** This node acquired the leader lease. */
    LEADER_LEASE_ACQUIRED,
    /** The leader lease of this node expired or was cleared. */
    LEADER_LEASE_LOST,
    /** This node released its leader lease. */
    LEADER_LEASE_RELEASED,
    MEMBER_ADDED,
    MEMBER_REMOVED,
    SNAPSHOT_TAKEN,
    /** A snapshot from the leader replaced the store of this node. */
    SNAPSHOT_INSTALLED,
    /** The store of this node was rebuilt from snapshot and log. */
    STORE_REBUILT,
    CERTIFICATES_RELOADED,
    /** A reload found invalid certificates; the previous ones stay in use. */
    CERTIFICATES_REFUSED,
    /** A PostgreSQL server was elected as the primary. */
    PRIMARY_ELECTED,
    /** The primary was lost, has restarted or hands over, and another one is being elected. */
    PRIMARY_LOST,
    /** The data of this server was replaced by a copy of the primary. */
    SERVER_REBUILT,
    /** The last primary has returned with commits that the new one does not have. */
    COMMITS_LOST,
    /** An operator has paused failover. */
    FAILOVER_PAUSED,
    FAILOVER_RESUMED,
    /** Other servers count for commits. */
    QUORUM_CHANGED,
    /** This server uses another version of the configuration of the cluster. */
    CONFIG_CHANGED,
    /** A rolling restart has begun, has ended, or has stopped at a server. */
    ROLLING_RESTART,
    /** A major upgrade, a restore or a rollback has reached another phase. */
    CUTOVER
}
