package org.pgraft.consensus.group;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.store.LogPosition;

/**
 * The files of this node's member of the Raft group: votes, log, configuration and snapshots. They exist exactly if
 * this node was asked to join a cluster, or has created one. Blocks on the disk.
 */
public interface GroupStorage {
    /** Whether this node has a storage of the group. */
    boolean exists();

    /** The members of the last committed configuration; empty if the node waits for a leader to send one. */
    List<Member> members() throws IOException;

    /**
     * Records that this node is a member, if it has a storage. Called after the storage was created and at each start.
     */
    void confirm() throws IOException;

    /**
     * Creates the storage of a member of a new group. Does nothing if a storage with the same members exists.
     *
     * @param members the first configuration; empty if the node waits for a leader to send it
     */
    void create(List<Member> members) throws IOException;

    /**
     * Creates the storage of the only voter of a group that starts with a snapshot. {@link #create} completes the
     * storage.
     *
     * @param store the snapshot file; it is moved
     * @param at position of the last log entry in the snapshot
     */
    void restore(Path store, LogPosition at, Member self, List<Member> learners) throws IOException;

    /**
     * Checks that the votes of a member exist. They must never be created again, because the node could vote twice in a
     * term. Restores files that a failed write left empty.
     *
     * @throws EngineException if they are missing or unreadable
     */
    void requireVotes() throws EngineException;

    /** The latest snapshot, if there is one, and the rest of a closed log. */
    record Closed(Optional<Path> snapshot, LogTail tail) {}

    /** Reads the storage. Nothing may open the log at the same time. Empty if this node has no storage. */
    Optional<Closed> readClosed() throws IOException;
}
