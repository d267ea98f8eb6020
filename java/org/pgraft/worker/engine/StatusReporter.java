package org.pgraft.worker.engine;

import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.peer.PeerStatusTable;
import org.pgraft.node.runtime.AppliedIndex;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.Counters;
import org.pgraft.node.runtime.EngineStatus.Phase;
import org.pgraft.node.runtime.EngineStatus.SnapshotStatus;
import org.pgraft.node.runtime.EngineStatus.StoreStatus;
import org.pgraft.node.runtime.RequestCounters;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.store.StoreStats;

/** Collects the current status of this node. Thread-safe; does not block. */
final class StatusReporter {

    private final int self;
    private final String clusterId;
    private final RaftGroup raft;
    private final Supplier<Optional<Store>> store;
    private final AppliedIndex applied;
    private final MemberView members;
    private final RequestCounters requestCounters;
    private final LeaderLease lease;
    private final AtomicLong elections = new AtomicLong();

    StatusReporter(
            int self,
            String clusterId,
            RaftGroup raft,
            Supplier<Optional<Store>> store,
            AppliedIndex applied,
            MemberView members,
            RequestCounters requestCounters,
            LeaderLease lease) {
        this.self = self;
        this.clusterId = clusterId;
        this.raft = raft;
        this.store = store;
        this.applied = applied;
        this.members = members;
        this.requestCounters = requestCounters;
        this.lease = lease;
    }

    /** Counts an election that this node won. */
    void elected() {
        elections.incrementAndGet();
    }

    EngineStatus report(Phase phase) {
        final Counters counters = new Counters(
                elections.get(),
                requestCounters.okCount(),
                requestCounters.failedCount(),
                requestCounters.unknownCount(),
                lease.rounds());
        final SnapshotStatus snapshot = raft.snapshots().latest();
        final Optional<LogReader> open = raft.log();
        if (open.isEmpty()) {
            return EngineStatus.withoutLog(self, clusterId, phase, snapshot, counters);
        }
        final LogReader log = open.get();
        final PeerStatusTable.View view = members.latest();
        return new EngineStatus(
                phase,
                self,
                clusterId,
                raft.role(),
                raft.currentTerm(),
                raft.leader(),
                log.firstIndex(),
                log.lastIndex(),
                log.lastTerm(),
                log.committedIndex(),
                applied.get(),
                log.appliedTerm(),
                snapshot,
                store.get().map(StatusReporter::storeStatus).orElse(StoreStatus.CLOSED),
                counters,
                view.members(),
                view.asOfNanos());
    }

    /** See {@link Engine#progress}. An idle node calls this often, so it does little. */
    long progress() {
        final long progress = raft.progress();
        return progress == 0 ? 0 : 31 * progress + applied.get();
    }

    private static StoreStatus storeStatus(Store open) {
        final StoreStats stats = open.stats();
        return new StoreStatus(
                open.generation(),
                stats.revision(),
                stats.compactedRevision(),
                stats.keys(),
                stats.keyBytes(),
                open.fileBytes(),
                stats.quota(),
                stats.usedBytes(),
                open.version().toString(),
                open.members().stream()
                        .collect(Collectors.toMap(
                                MemberRecord::node, member -> member.version().toString())));
    }
}
