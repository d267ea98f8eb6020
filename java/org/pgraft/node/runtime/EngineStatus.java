package org.pgraft.node.runtime;

import java.util.List;
import java.util.Map;

/**
 * The status of the engine and the cluster at one time. Immutable. It is created from live state on each request.
 *
 * @param clusterId name of the cluster in this node's configuration
 * @param role Raft role of this node
 * @param term current Raft term, 0 before the first
 * @param leaderId node id of the Raft leader, 0 if this node knows none
 * @param firstLogIndex index of the oldest entry in the log
 * @param lastLogIndex index of the newest entry in the log, -1 if the log is empty
 * @param lastLogTerm term of that entry
 * @param commitIndex highest index known to be committed, -1 if none
 * @param appliedIndex highest index applied to the store, -1 if none
 * @param appliedTerm term of that entry
 * @param membersAsOfNanos when the leader collected the status of the members, on this node's {@link BootClock}; 0 if
 *     unknown
 */
public record EngineStatus(
        Phase phase,
        int nodeId,
        String clusterId,
        Role role,
        long term,
        int leaderId,
        long firstLogIndex,
        long lastLogIndex,
        long lastLogTerm,
        long commitIndex,
        long appliedIndex,
        long appliedTerm,
        SnapshotStatus snapshot,
        StoreStatus store,
        Counters counters,
        List<MemberStatus> members,
        long membersAsOfNanos) {

    /** The status of an engine that has not created its components yet, or whose log is closed. */
    public static EngineStatus withoutLog(
            int nodeId, String clusterId, Phase phase, SnapshotStatus snapshot, Counters counters) {
        return new EngineStatus(
                phase,
                nodeId,
                clusterId,
                Role.NONE,
                0,
                0,
                0,
                -1,
                0,
                -1,
                -1,
                0,
                snapshot,
                StoreStatus.CLOSED,
                counters,
                List.of(),
                0);
    }

    /** The phase of the engine. */
    public enum Phase {
        /** Not started, or still starting. */
        STARTING,
        /**
         * Listening, but not a member of a cluster. Waits for pgraft_init() on this node or pgraft_add_node() on
         * another one.
         */
        WAITING,
        /** A member that participates. */
        RUNNING,
        /** Releases the lease and shuts down. */
        STOPPING,
        STOPPED
    }

    /** Raft's roles (Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", section 5.1). */
    public enum Role {
        /** Not a member of a group. */
        NONE,
        /** Follows a leader, or waits for one. */
        FOLLOWER,
        /** Requests votes. */
        CANDIDATE,
        /** Elected. Acts as the leader only while it also has the leader lease. */
        LEADER,
        /** Receives the log, but does not vote. */
        LEARNER
    }

    /**
     * The latest complete snapshot.
     *
     * @param index last log index in the snapshot, -1 if there is no snapshot
     * @param term term of that entry
     * @param timeMillis when the file was completed, in milliseconds of the Unix epoch; 0 if there is no snapshot
     */
    public record SnapshotStatus(long index, long term, long timeMillis) {
        /** There is no snapshot yet. */
        public static final SnapshotStatus NONE = new SnapshotStatus(-1, 0, 0);
    }

    /**
     * The status of the store.
     *
     * @param generation number of the current store directory, 0 if the store is closed
     * @param revision revision of the store, -1 if the store is closed
     * @param compactedRevision the oldest revision that can be read
     * @param keys number of live keys
     * @param keyBytes size of live keys and values
     * @param fileBytes size of the LMDB file
     * @param quotaBytes the replicated quota
     * @param usedBytes part of the quota that live keys use
     * @param clusterVersion the version of the cluster; empty if the store is closed
     * @param memberVersions the version with which each member has last started, by its id
     */
    public record StoreStatus(
            long generation,
            long revision,
            long compactedRevision,
            long keys,
            long keyBytes,
            long fileBytes,
            long quotaBytes,
            long usedBytes,
            String clusterVersion,
            Map<Integer, String> memberVersions) {
        public static final StoreStatus CLOSED = new StoreStatus(0, -1, 0, 0, 0, 0, 0, 0, "", Map.of());

        public boolean isOpen() {
            return generation != 0;
        }
    }

    /**
     * Counters since the engine started.
     *
     * @param elections elections that this node has won
     * @param requestsOk requests with a result
     * @param requestsFailed requests with an error that excludes an effect
     * @param requestsUnknown requests with an unknown outcome
     * @param leaseRounds rounds of lease renewals that this node has sent as the leader
     */
    public record Counters(
            long elections, long requestsOk, long requestsFailed, long requestsUnknown, long leaseRounds) {
        public static final Counters ZERO = new Counters(0, 0, 0, 0, 0);
    }

    /**
     * The status of a member, collected by the leader. Unknown numbers are -1, and {@code reachable} is null if
     * unknown.
     *
     * @param name name, empty if unknown
     * @param voter whether it has a vote
     * @param reachable whether it responded to the leader's last request
     * @param matchIndex highest index known to be in its log
     * @param nextIndex next index that the leader will send
     * @param lastContactMillis time since its last response to the leader
     * @param appliedIndex highest index applied to its store
     * @param uptimeMillis time since its engine started
     */
    public record MemberStatus(
            int nodeId,
            String name,
            String host,
            int port,
            boolean voter,
            Boolean reachable,
            long matchIndex,
            long nextIndex,
            long lastContactMillis,
            long appliedIndex,
            long storeBytes,
            long term,
            long uptimeMillis,
            Health health) {}

    /**
     * The health of a member. Members exchange the ordinal numbers. {@code PgraftHealth} in
     * {@code native/shmem/shared.h} has the same names.
     */
    public enum Health {
        /** Not measured, or not for long enough. */
        UNKNOWN,
        /** Responds, and keeps up with the log. */
        HEALTHY,
        /** Responds, but lacks entries that were committed a while ago. */
        LAGGING,
        /** Does not respond. */
        UNREACHABLE,
        /** Its server responds, but with another directory. */
        REINSTALLED
    }
}
