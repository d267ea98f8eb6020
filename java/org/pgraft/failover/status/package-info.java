/**
 * Explains the state of failover to operators and load balancers: what each server does, and why there is no primary or
 * no leader. {@link org.pgraft.failover} decides without these classes.
 *
 * <p>Uses {@code failover}, {@code failover.condition}, {@code common}, {@code config} and {@code command}.
 *
 * <p>Threads: any; everything is immutable.
 *
 * <p>Start reading at {@link org.pgraft.failover.status.ServerStatus}, which is a row of
 * {@code pgraft.failover_status}.
 */
package org.pgraft.failover.status;
