/**
 * Carries out failover on each node: reads the state of the PostgreSQL server, reports it to the Raft leader, renews
 * the primary lease, and sets what the server shall do. {@link org.pgraft.failover} decides.
 *
 * <p>Uses the other packages of {@code failover}, {@code store}, {@code lease}, {@code command}, {@code config} and
 * {@code common}.
 *
 * <p>Threads: one for the rounds of {@link org.pgraft.failover.service.FailoverService}. Responses and changes of the
 * state arrive on other threads. {@link org.pgraft.failover.service.RestoreWatch} changes its files on separate
 * threads.
 *
 * <p>Start reading at {@link org.pgraft.failover.service.FailoverService}.
 */
package org.pgraft.failover.service;
