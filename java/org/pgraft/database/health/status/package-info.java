/**
 * Explains the state of failover to operators and load balancers: what each server does, and why there is no primary or
 * no leader. {@link org.pgraft.database.rules} decides without these classes.
 *
 * <p>Threads: any; everything is immutable.
 *
 * <p>Start reading at {@link org.pgraft.database.health.status.ServerStatus}, which is a row of
 * {@code pgraft.failover_status}.
 */
package org.pgraft.database.health.status;
