/**
 * The leader lease, which makes {@code pgraft_is_leader()} true on at most one node, and leadership transfer.
 *
 * <p>Uses {@code peer}, {@code raft} and {@code store}. For TTL leases of keys, see {@code engine.Lessor}.
 *
 * <p>Threads: the event loop of the log sends heartbeats and renews the lease. Another thread sends lease requests.
 * State is guarded by the monitor of {@link org.pgraft.lease.LeaderLease}.
 *
 * <p>Start reading at {@link org.pgraft.lease.LeaderLease}, after "Leader lease" in {@code docs/architecture.md}.
 */
package org.pgraft.lease;
