/**
 * The network of a new member, for {@code init} and {@code join}. {@link Addresses} finds its address,
 * {@link JoinConnections} tests the connections before anything changes, and {@link TestedConnections} waits for the
 * tests of the members themselves. A {@link Token} admits a new member or a pooler.
 */
package org.pgraft.tool.network;
