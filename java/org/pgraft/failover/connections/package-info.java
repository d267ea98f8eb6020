/**
 * Tests the connections to the other members, most of which only a failover uses.
 *
 * <p>Uses {@code failover.status}, {@code failover.offline} and {@code peer}.
 *
 * <p>Threads: that of the rounds of failover, and a short-lived one for each test.
 *
 * <p>Start reading at {@link org.pgraft.failover.connections.ConnectionWatch}.
 */
package org.pgraft.failover.connections;
