/**
 * Carries out failover on each node: reads the state of the PostgreSQL server, reports it to the Raft leader, renews
 * the primary lease, and sets what the server shall do. {@link org.pgraft.database.rules} decides.
 *
 * <p>Threads: one for the rounds of {@link org.pgraft.database.failover.FailoverService}. Responses and changes of the
 * state arrive on other threads. {@link org.pgraft.database.failover.RestoreWatch} changes its files on separate
 * threads.
 *
 * <p>Start reading at {@link org.pgraft.database.failover.FailoverService}.
 */
package org.pgraft.database.failover;
