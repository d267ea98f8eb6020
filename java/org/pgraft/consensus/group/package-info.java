/**
 * The Raft group as the rest of the engine sees it: its members and leader, its log and its snapshots. Mostly
 * interfaces, which {@code ratis} implements with Apache Ratis.
 *
 * <p>Threads: any thread may call the group. Its own threads call {@link org.pgraft.consensus.group.RaftEvents}.
 *
 * <p>Start reading at {@link org.pgraft.consensus.group.RaftGroup}.
 */
package org.pgraft.consensus.group;
