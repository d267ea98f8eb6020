/**
 * How a primary stops as planned: in a switchover, a shutdown, a rolling restart or a cutover.
 * {@link org.pgraft.database.switchover.HandOver} decides when it may begin, and
 * {@link org.pgraft.database.switchover.HandOverDecision} how long each step may take.
 *
 * <p>Threads: that of the rounds of failover.
 */
package org.pgraft.database.switchover;
