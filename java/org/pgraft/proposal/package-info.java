/**
 * Proposes writes: queue, group commit, and forwarding to the leader.
 *
 * <p>Uses {@code lease}, {@code peer} and {@code raft}.
 *
 * <p>Threads: the event loop of the log owns the queue. Callers add requests from any thread.
 *
 * <p>Start reading at {@link org.pgraft.proposal.ProposalQueue}; {@link org.pgraft.proposal.LeaderLog} reaches the
 * leader.
 */
package org.pgraft.proposal;
