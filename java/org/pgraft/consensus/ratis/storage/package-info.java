/**
 * Durable files of Ratis: log segments, votes, configuration and snapshots. Most classes work around a behavior of
 * Ratis; their comments describe it.
 *
 * <p>Threads: the thread that starts the engine, and the threads of Ratis after the log is open. All classes may block
 * on the disk.
 *
 * <p>Start reading at {@link org.pgraft.consensus.ratis.storage.LogSegments} and
 * {@link org.pgraft.consensus.ratis.storage.DurableVotes}.
 */
package org.pgraft.consensus.ratis.storage;
