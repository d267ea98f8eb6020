/**
 * Adding, removing and replacing members, one voter at a time (Raft dissertation, chapter 4).
 *
 * <p>Threads: changes run on the leader, on the threads that complete a step. Nothing blocks, except the leadership
 * transfer before a shutdown.
 *
 * <p>Start reading at {@link org.pgraft.consensus.membership.Membership}.
 */
package org.pgraft.consensus.membership;
