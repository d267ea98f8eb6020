package org.pgraft.consensus.group;

/**
 * A member of the Raft group. A node id permanently belongs to one address.
 *
 * @param node node id
 * @param address {@code host:port}, at which the other members reach it
 */
public record Member(int node, String address) {}
