package org.pgraft.worker.engine;

import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.peer.PeerStatusTable;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.Counters;
import org.pgraft.node.runtime.EngineStatus.Phase;
import org.pgraft.node.runtime.EngineStatus.SnapshotStatus;
import org.pgraft.node.runtime.EngineStatus.StoreStatus;
import org.pgraft.store.MemberRecord;
import org.pgraft.store.Store;
import org.pgraft.store.StoreStats;

/** Collects the current status of this node. Thread-safe; does not block. */
final class StatusReporter {
    private final Replica replica;
    private final RaftGroup raft;
    private final AtomicLong elections = new AtomicLong();

    StatusReporter(Replica replica) {
        this.replica = replica;
        this.raft = replica.raft;
    }

    /** Counts an election that this node won. */
    void elected() {
        elections.incrementAndGet();
    }

    EngineStatus report(Phase phase) {
        final LeaderAccess access = replica.access;
        final Counters counters =
                access.requestCounters().with(elections.get(), access.lease().rounds());
        final SnapshotStatus snapshot = raft.snapshots().latest();
        final Optional<LogReader> open = raft.log();
        if (open.isEmpty()) {
            return EngineStatus.withoutLog(replica.self, replica.settings.clusterId(), phase, snapshot, counters);
        }
        final LogReader log = open.get();
        final PeerStatusTable.View view = replica.members.latest();
        return new EngineStatus(
                phase,
                replica.self,
                replica.settings.clusterId(),
                raft.role(),
                raft.currentTerm(),
                raft.leader(),
                log.firstIndex(),
                log.lastIndex(),
                log.lastTerm(),
                log.committedIndex(),
                replica.applied.get(),
                log.appliedTerm(),
                snapshot,
                replica.store.get().map(StatusReporter::storeStatus).orElse(StoreStatus.CLOSED),
                counters,
                view.members(),
                view.asOfNanos());
    }

    /** See {@link Engine#progress}. An idle node calls this often, so it does little. */
    long progress() {
        final long progress = raft.progress();
        return progress == 0 ? 0 : 31 * progress + replica.applied.get();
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
