/**
 * The part of failover on the Raft leader: it receives the reports of the servers, renews the primary lease, and begins
 * elections. {@link org.pgraft.database.rules} decides who wins.
 *
 * <p>Threads: that of the rounds of failover. Reports arrive on any thread.
 *
 * <p>Start reading at {@link org.pgraft.database.leader.FailoverLeader}.
 */
package org.pgraft.database.leader;
