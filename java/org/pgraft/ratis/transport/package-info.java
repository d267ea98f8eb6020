/**
 * The transport of the log from the leader to the followers, over Netty. All other messages use gRPC.
 *
 * <p>Uses {@code common} and {@code config}, and only interfaces of Ratis.
 *
 * <p>Threads: an event loop, one thread for each follower, and the threads that append entries.
 *
 * <p>Start reading at {@link org.pgraft.ratis.transport.LogTransport}, then
 * {@link org.pgraft.ratis.transport.NettyLogAppender}.
 */
package org.pgraft.ratis.transport;
