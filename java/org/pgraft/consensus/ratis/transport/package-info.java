/**
 * The transport of the log from the leader to the followers, over Netty. All other messages use gRPC.
 *
 * <p>Threads: an event loop, one thread for each follower, and the threads that append entries.
 *
 * <p>Start reading at {@link org.pgraft.consensus.ratis.transport.LogTransport}, then
 * {@link org.pgraft.consensus.ratis.transport.NettyLogAppender}.
 */
package org.pgraft.consensus.ratis.transport;
