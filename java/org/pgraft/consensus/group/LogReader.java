package org.pgraft.consensus.group;

import java.nio.ByteBuffer;

/**
 * The open log of this node. The entries that {@link #entries} returns contain keys but no values, except for the data
 * of {@code pgraft_log_append}.
 *
 * <p>Thread-safe. The methods that read entries can block on the disk; the others do not block.
 */
public interface LogReader extends LogTail {
    /** Index of the oldest entry. */
    long firstIndex();

    /** Index of the newest entry, -1 if the log is empty. */
    long lastIndex();

    /** Term of the newest entry, 0 if the log is empty. */
    long lastTerm();

    /** The highest index known to be committed, -1 if none. This node may not have that entry yet. */
    long committedIndex();

    /** The highest index that is on disk. */
    long flushedIndex();

    /** Term of the last applied entry. */
    long appliedTerm();

    /**
     * Returns the response to a log_list request: entries from {@code from} on, or from the oldest if it is 0. Their
     * number and size are limited.
     */
    ByteBuffer entries(long from, int limit, long appliedIndex);
}
