package org.pgraft.consensus.group;

import java.io.IOException;
import java.nio.file.attribute.FileTime;
import java.util.Optional;
import org.pgraft.node.runtime.EngineException;

/** What an engine regularly checks about its Raft group. Thread-safe, unless a method says otherwise. */
public interface RaftHealth {
    /** Index of the last entry that was processed, also if the store already had it. */
    long processedIndex();

    /** The index that {@link #processedIndex} must reach; -1 while there is nothing to apply. */
    long dueIndex();

    /** Whether the log was closed after an error, without any notification. */
    boolean isClosedByError();

    /** Whether the log was closed because no leader has contacted this member, which is no voter, or not yet. */
    boolean isAbandoned();

    /**
     * Returns an error if this node has not been able to write its term for a while. Blocks on the disk; one thread
     * calls this regularly.
     */
    Optional<EngineException> termFailure();

    /**
     * Deletes incomplete snapshots that a leader has stopped sending. Blocks on the disk.
     *
     * @param idleSince deletes only those that have not changed since then
     */
    void removeAbortedTransfers(FileTime idleSince) throws IOException;
}
