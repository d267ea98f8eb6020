/**
 * The transport of the log from the leader to the followers, and of the other messages of Ratis.
 *
 * <p>Threads: an event loop, one thread for each follower, and the threads that append entries.
 *
 * <p>Start reading at {@link org.pgraft.consensus.ratis.transport.LogTransport}, then
 * {@link org.pgraft.consensus.ratis.transport.NettyLogAppender}.
 */
package org.pgraft.consensus.ratis.transport;
