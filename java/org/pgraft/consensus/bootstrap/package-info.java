/**
 * The start of a member: the handshakes that a node must complete before it may vote.
 *
 * <p>A node opens neither log nor store before the other members have accepted its identity.
 *
 * <p>Threads: {@link org.pgraft.consensus.bootstrap.Bootstrap} runs once, on the thread that starts the engine.
 * Handshakes of others are answered on the threads of the peer port.
 *
 * <p>Start reading at {@link org.pgraft.consensus.bootstrap.Bootstrap}, then
 * {@link org.pgraft.consensus.bootstrap.JoinVerifier}.
 */
package org.pgraft.consensus.bootstrap;
