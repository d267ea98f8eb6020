package org.pgraft.consensus.group;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import org.pgraft.node.runtime.EngineStatus.Role;

/**
 * This node's member of the Raft group. A node that does not belong to a cluster yet has a group that is not open.
 *
 * <p>Thread-safe. {@link #create} blocks. The other methods can wait for a moment while the engine stops, except
 * {@link #openTerm} and {@link #log}.
 */
public interface RaftGroup {
    /** The id of a cluster's group. It is derived from the name of the cluster. */
    static UUID idOf(String clusterId) {
        return UUID.nameUUIDFromBytes(("pgraft cluster " + clusterId).getBytes(StandardCharsets.UTF_8));
    }

    /**
     * The id of the group in a {@link org.pgraft.node.identity.ClusterGeneration generation}. The first half is the
     * same in all of them.
     */
    static UUID idOf(String clusterId, long generation) {
        final UUID first = idOf(clusterId);
        return new UUID(first.getMostSignificantBits(), first.getLeastSignificantBits() ^ generation);
    }

    /** Whether two groups belong to the same cluster, in any generation. */
    static boolean isSameCluster(UUID one, UUID other) {
        return one.getMostSignificantBits() == other.getMostSignificantBits();
    }

    /** The generation of another group of the same cluster. */
    static long generationOf(UUID other, UUID own, long ownGeneration) {
        return other.getLeastSignificantBits() ^ own.getLeastSignificantBits() ^ ownGeneration;
    }

    /** Whether the log is open. Otherwise, there are no members and no leader. */
    boolean isOpen();

    /** Whether a current configuration lists this node. */
    boolean isMember();

    /** Whether the log was closed because this node was removed from the group. */
    boolean isRemoved();

    Role role();

    /** The current term, 0 if the log is not open. */
    long currentTerm();

    /** The leader as far as this node knows, 0 if there is none. */
    int leader();

    /** The term in which this node is the leader and has applied an entry of that term; otherwise 0. */
    long readyTerm();

    /**
     * The current term if the group has been found open before, otherwise 0. In contrast to {@link #currentTerm}, never
     * takes a lock.
     */
    long openTerm();

    /**
     * A number that changes if the term, the leader, a follower or the log does, with very rare exceptions. Cheap; 0 if
     * not open.
     */
    long progress();

    /** The voters of the current configuration, without those that leave during a change. */
    List<Member> voters();

    /** The ids of the members that receive the log, but do not vote. */
    Set<Integer> learners();

    /** The ids of the voters of each current configuration: two sets during a membership change, otherwise one. */
    List<Set<Integer>> configurations();

    /**
     * The addresses of the voters and learners of all current configurations, by node id, in the order of the
     * configuration.
     */
    Map<Integer, InetSocketAddress> members();

    /** The address of this node, or of a member in the current configuration. */
    Optional<InetSocketAddress> addressOf(int member);

    /** A time since which the voters have not changed, on the engine's clock. */
    long votersChangedNanos();

    /** The nodes to which this leader sends its log; empty if this node is not the leader. */
    List<Follower> followers();

    /** The log of this node, if it is open. */
    Optional<LogReader> log();

    Snapshots snapshots();

    RaftHealth health();

    /** Appends an entry, if this node is the leader. After the timeout, the outcome is {@code UNKNOWN}. */
    CompletableFuture<ProposalResult> append(ByteBuffer entry, long timeoutNanos);

    /**
     * Creates the storage of the group and opens the log. If this fails after the storage was created, the engine must
     * restart to complete it.
     *
     * @param members the members of a new group; empty if the node waits for a leader to send the configuration
     */
    CompletableFuture<Void> create(List<Member> members);

    /**
     * Adds a member, or gives or takes its vote, if this node is the leader of exactly these voters. The new member
     * catches up before the new configuration is appended. The future completes when the change is committed. It fails
     * with a {@link MemberChangeException} if another change came first, if the new member stops responding, or if this
     * node is no longer the leader.
     *
     * @param append appends any entry to the log, without waiting. Called if the new member makes no progress
     */
    CompletableFuture<Void> add(List<Member> voters, Member added, boolean votes, Runnable append);

    /** Removes a voter or a learner. Otherwise like {@link #add}. */
    CompletableFuture<Void> remove(List<Member> voters, Member removed);

    /** Transfers leadership to {@code target}, if this node is the leader. */
    CompletableFuture<Void> transferLeadership(int target, long timeoutNanos);

    /** Steps down without naming a successor, if this node is the leader. */
    CompletableFuture<Void> stepDown(long timeoutNanos);

    /** Sends an empty log message to each follower. */
    void sendHeartbeats();

    /** On a voter that follows a leader: opens the connections that it needs as the leader. Called regularly. */
    void prepareLeadership();

    /** Called when a session on another member waits for the entries that are committed now. */
    void awaited(int member);

    /**
     * Sets whether a majority restarts as planned. The leader then loses its lease as usual, but keeps its term for
     * longer, which saves an election.
     */
    void expectRestarts(boolean expected);

    /**
     * The thread that appends entries and exchanges log messages. Its tasks must not block, except while the group is
     * locked or its queue for the disk is full.
     */
    ScheduledExecutorService logThread();
}
