/**
 * Tests the connections to the other members, most of which only a failover uses.
 *
 * <p>Threads: that of the rounds of failover, and a short-lived one for each test.
 *
 * <p>Start reading at {@link org.pgraft.database.health.connections.ConnectionWatch}.
 */
package org.pgraft.database.health.connections;
