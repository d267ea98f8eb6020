package org.pgraft.engine;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.pgraft.command.Request;
import org.pgraft.common.AppliedIndex;
import org.pgraft.common.BootClock;
import org.pgraft.common.RequestCounters;
import org.pgraft.config.Settings;
import org.pgraft.lease.LeaderLease;
import org.pgraft.lease.LeaseVoter;
import org.pgraft.lease.LogStall;
import org.pgraft.lease.RaftLeaseQuorum;
import org.pgraft.peer.PeerStatusTable;
import org.pgraft.proposal.Batches;
import org.pgraft.proposal.InternalProposals;
import org.pgraft.proposal.LeaderLog;
import org.pgraft.proposal.ProposalQueue;
import org.pgraft.raft.RaftGroup;
import org.pgraft.store.Store;

/**
 * The leader lease, and the proposals of this node to the node that holds it.
 *
 * @param voter confirms the leases of other nodes
 * @param stall detects that the disk of the leader is slow, or hangs
 * @param internal proposes entries of the engine
 * @param log the log of the node with the lease
 * @param queue proposes the writes of sessions
 * @param requestCounters counts the requests of sessions
 */
record LeaderAccess(
        LeaseVoter voter,
        LogStall stall,
        LeaderLease lease,
        InternalProposals internal,
        LeaderLog log,
        ProposalQueue queue,
        RequestCounters requestCounters) {

    static LeaderAccess create(
            Replica.Parts parts,
            RaftGroup raft,
            Supplier<Optional<Store>> store,
            AppliedIndex applied,
            PeerStatusTable peerStatus) {
        final Settings settings = parts.settings();
        final int self = settings.nodeId();
        final UUID cluster = RaftGroup.idOf(settings.clusterId());
        final BootClock clock = parts.host().clock();
        final Threads threads = parts.threads();
        final RequestCounters requestCounters = new RequestCounters();
        final Batches batches = new Batches(
                self,
                parts.run().number(),
                applied,
                clock,
                System::currentTimeMillis,
                raft.logThread(),
                requestCounters,
                parts.latencies());
        final InternalProposals internal = new InternalProposals(batches, raft, threads.routing());
        final LeaseVoter voter = new LeaseVoter(clock);
        final LogStall stall = new LogStall(settings.fsyncTimeoutMillis(), settings.hangTimeoutMillis());
        final RaftLeaseQuorum quorum = new RaftLeaseQuorum(
                self,
                cluster,
                raft,
                parts.network().clients(),
                store,
                internal::appendAsLeader,
                stall,
                clock,
                peerStatus,
                voter,
                threads.leasing());
        final LeaderLease lease = new LeaderLease(
                self,
                quorum,
                parts.host().sink(),
                clock,
                System::currentTimeMillis,
                raft.logThread(),
                settings.leaseMillis(),
                settings.heartbeatIntervalMillis(),
                parts.host().eventSink());
        final LeaderLog log =
                new LeaderLog(self, cluster, raft, lease, parts.network().clients(), clock);
        return new LeaderAccess(voter, stall, lease, internal, log, new ProposalQueue(batches, log), requestCounters);
    }

    /** Proposes an entry of the engine to the node with the lease. */
    CompletableFuture<ByteBuffer> propose(Request request, long timeoutNanos) {
        return internal.append(request, log, timeoutNanos);
    }
}
