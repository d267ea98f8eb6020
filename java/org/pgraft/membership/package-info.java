/**
 * Adding, removing and replacing members, one voter at a time (Raft dissertation, chapter 4).
 *
 * <p>Uses {@code proposal}, {@code lease}, {@code bootstrap} and what is below them.
 *
 * <p>Threads: changes run on the leader, on the threads that complete a step. Nothing blocks, except the leadership
 * transfer before a shutdown.
 *
 * <p>Start reading at {@link org.pgraft.membership.Membership}.
 */
package org.pgraft.membership;
