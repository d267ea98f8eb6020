package org.pgraft.database.failover;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.protocol.Request;
import org.pgraft.store.VersionedRecord;

/** How failover reaches the Raft group. Implementations are thread-safe and never block. */
public interface ClusterAccess {
    /** Sends a request that the leader answers, and returns the response. */
    CompletableFuture<ByteBuffer> ask(Request request, long timeoutNanos);

    /**
     * Reports the status of this node to the leader.
     *
     * @param server the status of its PostgreSQL server; empty without failover
     * @return what the leader answers about the servers; empty if it does not answer
     */
    CompletableFuture<ByteBuffer> report(ByteBuffer server, long timeoutNanos);

    /** Appends a request to the log. */
    CompletableFuture<ByteBuffer> propose(Request request, long timeoutNanos);

    /** The state of failover that this node has applied; empty while a snapshot is being installed. */
    Optional<VersionedRecord> stored();

    /** The leader lease of this node. */
    LeaderLease lease();

    /** Transfers the Raft leadership to a node; with 0, to any other member. */
    void transferLeadership(int node);

    /** As the leader: gives a member a vote, or takes it. The result is whether that has succeeded. */
    CompletableFuture<Boolean> setVote(int node, boolean votes);

    /** The generation of the cluster that this node has left last; 0 if it has left none, or the first one. */
    long previousGeneration();

    /** The generation of the cluster to which this node belongs. */
    long generation();

    /** The names of the nodes. */
    NodeNames names();

    /** Node ids of the members. */
    Set<Integer> members();

    /** Node ids of the former members whose removal is committed. */
    Set<Integer> removed();

    /** The members without the learners. */
    Set<Integer> voters();

    /** Whether this member has no vote. */
    boolean isLearner(int node);

    /** The role for connections to the other servers; empty if {@code pgraft.replication_options} names it. */
    String replicationRole();

    /** For a node that is not a member: what else an operator can do if it has found a cluster; otherwise empty. */
    String foundClusterHint();

    /** Whether this node was removed from the cluster. */
    boolean isRemoved();

    /** Node id of the Raft leader, 0 if unknown. */
    int leader();

    /** When the last heartbeat or entry of a leader has arrived; the given time if this node has the leader lease. */
    long heardNanos(long nowNanos);

    /** Without a leader: the members that have not responded to this node for an election timeout. */
    Set<Integer> silent();

    /** The members whose disks are slow, in ascending order. */
    Set<Integer> slowDisks();

    /**
     * Whether the last request to a member has failed because its machine refuses connections. Usually, its engine has
     * ended.
     */
    boolean refusesConnections(int node);

    /** Why the last request to a member has failed; {@link Obstacle#NONE} if it has not. */
    Obstacle silence(int node);
}
