/**
 * Rebuilds the data of the running server: takes a copy of the primary, and records what
 * {@link org.pgraft.failover.offline} does while the server is stopped.
 *
 * <p>Uses {@code failover}, {@code failover.condition}, {@code failover.offline} and {@code disk}.
 *
 * <p>Threads: one of its own, which blocks on PostgreSQL's programs and on the disk.
 *
 * <p>Start reading at {@link org.pgraft.failover.rebuild.ServerRebuild}.
 */
package org.pgraft.failover.rebuild;
