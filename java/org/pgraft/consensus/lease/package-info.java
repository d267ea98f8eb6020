/**
 * The leader lease, which makes {@code pgraft_is_leader()} true on at most one node, and leadership transfer.
 *
 * <p>For TTL leases of keys, see {@code Lessor}.
 *
 * <p>Threads: the event loop of the log sends heartbeats and renews the lease. Another thread sends lease requests.
 * State is guarded by the monitor of {@link org.pgraft.consensus.lease.LeaderLease}.
 *
 * <p>Start reading at {@link org.pgraft.consensus.lease.LeaderLease}, after "Leader lease" in
 * {@code docs/developers/architecture/consensus.md}.
 */
package org.pgraft.consensus.lease;
