/**
 * Proposes writes: queue, group commit, and forwarding to the leader.
 *
 * <p>Threads: the event loop of the log owns the queue. Callers add requests from any thread.
 *
 * <p>Start reading at {@link org.pgraft.consensus.proposal.ProposalQueue};
 * {@link org.pgraft.consensus.proposal.LeaderLog} reaches the leader.
 */
package org.pgraft.consensus.proposal;
