package org.pgraft.consensus.group;

/**
 * What the leader knows about a node to which it sends its log: another member, or a new node that catches up.
 *
 * @param member the node and its address
 * @param matchIndex the highest index known to be in its log, -1 if unknown
 * @param nextIndex the next index that the leader will send, -1 if unknown
 * @param silentMillis time since its last response to a log message, or since the leader has started to send them
 */
public record Follower(Member member, long matchIndex, long nextIndex, long silentMillis) {}
