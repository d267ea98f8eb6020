package org.pgraft.worker.engine;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.lease.LeaseVoter;
import org.pgraft.consensus.lease.LogStall;
import org.pgraft.consensus.lease.RaftLeaseQuorum;
import org.pgraft.consensus.peer.PeerStatusTable;
import org.pgraft.consensus.proposal.Batches;
import org.pgraft.consensus.proposal.InternalProposals;
import org.pgraft.consensus.proposal.LeaderLog;
import org.pgraft.consensus.proposal.ProposalQueue;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineTasks;
import org.pgraft.node.runtime.RequestCounters;
import org.pgraft.node.settings.Settings;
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
        final UUID cluster = parts.run().cluster();
        final BootClock clock = parts.host().clock();
        final Threads threads = parts.threads();
        final RequestCounters requestCounters = new RequestCounters();
        final Batches batches = new Batches(
                self,
                parts.run().number(),
                applied,
                clock,
                System::currentTimeMillis,
                new EngineTasks(raft.logThread()),
                requestCounters,
                parts.latencies(),
                new AtomicLong());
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
