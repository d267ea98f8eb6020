package org.pgraft.worker.shmem;

import java.util.List;
import java.util.Map;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.worker.shmem.Headers.PgraftHealth;
import org.pgraft.worker.shmem.Headers.PgraftMember;
import org.pgraft.worker.shmem.Headers.PgraftMetricsState;
import org.pgraft.worker.shmem.Headers.PgraftRaftRole;
import org.pgraft.worker.shmem.Headers.PgraftStatus;
import org.pgraft.worker.shmem.Headers.PgraftWorkerState;

/**
 * Writes the status of this node and its members to shared memory, where sessions read it ({@code PgraftStatus} and
 * {@code PgraftMember} in {@code native/shmem/shared.h}). A sequence number is odd during a change, so readers can
 * detect it and retry.
 *
 * <p>The worker's main thread calls all methods, except {@link #acceptsConnections}.
 */
public final class StatusPage {
    /** The worker's main thread updates the value every second. An older value is ignored. */
    private static final long ACCEPTING_NANOS = 3_000_000_000L;

    private final SharedMemory memory;
    private final int page;
    private final int members;

    /** Uses the status and the members at the offsets of the layout. */
    public StatusPage(SharedMemory memory, SharedLayout layout) {
        this.memory = memory;
        this.page = layout.status();
        this.members = layout.members();
    }

    /** Writes the worker's state and a message. */
    public void state(PgraftWorkerState state, String message) {
        memory.change(page + PgraftStatus.SEQUENCE, () -> {
            memory.writeText(page + PgraftStatus.MESSAGE, PgraftStatus.MESSAGE_LENGTH, message);
            memory.write(page + PgraftStatus.WORKER_STATE, state.ordinal());
        });
    }

    /** Writes the state of the metrics page and a message. */
    public void metrics(PgraftMetricsState state, String message) {
        memory.change(page + PgraftStatus.SEQUENCE, () -> {
            memory.writeText(page + PgraftStatus.METRICS_MESSAGE, PgraftStatus.METRICS_MESSAGE_LENGTH, message);
            memory.write(page + PgraftStatus.METRICS_STATE, state.ordinal());
        });
    }

    /** Writes the status of the engine and of the members. */
    public void engine(EngineStatus status) {
        memory.change(page + PgraftStatus.SEQUENCE, () -> {
            writeEngine(status);
            writeMembers(
                    status.members(), status.membersAsOfNanos(), status.store().memberVersions());
        });
    }

    /** Writes the heap usage. Readers need no consistent pair, so the sequence number does not change. */
    public void heap(long used, long max) {
        memory.write(page + PgraftStatus.JVM_HEAP_USED, used);
        memory.write(page + PgraftStatus.JVM_HEAP_MAX, max);
    }

    /** Writes the limit of {@code pgraft.heartbeat_interval}, for {@code pgraft_overridden_settings()}. */
    public void heartbeatLimit(long millis) {
        memory.write(page + PgraftStatus.HEARTBEAT_LIMIT_MS, millis);
    }

    /**
     * Whether the server accepts connections, as the worker's main thread last recorded. Any thread.
     *
     * @param now the current time on {@link org.pgraft.node.runtime.BootClock}
     */
    public boolean acceptsConnections(long now) {
        final long seen = memory.read(page + PgraftStatus.ACCEPTING_NS);
        return seen != 0 && now - seen < ACCEPTING_NANOS;
    }

    private void writeEngine(EngineStatus status) {
        final EngineStatus.SnapshotStatus snapshot = status.snapshot();
        final EngineStatus.StoreStatus store = status.store();
        final EngineStatus.Counters counters = status.counters();
        memory.write(page + PgraftStatus.NODE_ID, status.nodeId());
        memory.write(page + PgraftStatus.ROLE, PgraftRaftRole.code(status.role()));
        memory.write(page + PgraftStatus.TERM, status.term());
        memory.write(page + PgraftStatus.LEADER_ID, status.leaderId());
        memory.write(page + PgraftStatus.LAST_LOG_INDEX, status.lastLogIndex());
        memory.write(page + PgraftStatus.LAST_LOG_TERM, status.lastLogTerm());
        memory.write(page + PgraftStatus.FIRST_LOG_INDEX, status.firstLogIndex());
        memory.write(page + PgraftStatus.COMMIT_INDEX, status.commitIndex());
        memory.write(page + PgraftStatus.APPLIED_INDEX, status.appliedIndex());
        memory.write(page + PgraftStatus.APPLIED_TERM, status.appliedTerm());
        memory.write(page + PgraftStatus.REVISION, store.revision());
        memory.write(page + PgraftStatus.COMPACTED_REVISION, store.compactedRevision());
        memory.write(page + PgraftStatus.SNAPSHOT_INDEX, snapshot.index());
        memory.write(page + PgraftStatus.SNAPSHOT_TERM, snapshot.term());
        memory.write(page + PgraftStatus.SNAPSHOT_TIME_MS, snapshot.timeMillis());
        memory.write(page + PgraftStatus.ELECTIONS, counters.elections());
        memory.write(page + PgraftStatus.REQUESTS_OK, counters.requestsOk());
        memory.write(page + PgraftStatus.REQUESTS_FAILED, counters.requestsFailed());
        memory.write(page + PgraftStatus.REQUESTS_UNKNOWN, counters.requestsUnknown());
        memory.write(page + PgraftStatus.LEASE_ROUNDS, counters.leaseRounds());
        memory.write(page + PgraftStatus.KEYS, store.keys());
        memory.write(page + PgraftStatus.KEY_BYTES, store.keyBytes());
        memory.write(page + PgraftStatus.STORE_SIZE_BYTES, store.fileBytes());
        memory.write(page + PgraftStatus.QUOTA_BYTES, store.quotaBytes());
        memory.write(page + PgraftStatus.USED_BYTES, store.usedBytes());
        memory.writeText(page + PgraftStatus.CLUSTER_ID, PgraftStatus.CLUSTER_ID_LENGTH, status.clusterId());
        memory.writeText(
                page + PgraftStatus.CLUSTER_VERSION, PgraftStatus.CLUSTER_VERSION_LENGTH, store.clusterVersion());
    }

    private void writeMembers(List<MemberStatus> all, long asOf, Map<Integer, String> versions) {
        final int count = Math.min(all.size(), Headers.PGRAFT_MEMBERS_MAX);
        for (int i = 0; i < count; i++) {
            writeMember(
                    members + i * PgraftMember.SIZEOF,
                    all.get(i),
                    versions.getOrDefault(all.get(i).nodeId(), ""));
        }
        memory.write(page + PgraftStatus.MEMBERS_COUNT, count);
        memory.write(page + PgraftStatus.MEMBERS_ASOF_NS, asOf);
    }

    private void writeMember(int at, MemberStatus member, String version) {
        final Boolean reachable = member.reachable();
        memory.writeInt(at + PgraftMember.NODE_ID_INT, member.nodeId());
        memory.writeInt(at + PgraftMember.PORT_INT, member.port());
        memory.writeInt(at + PgraftMember.VOTER_INT, member.voter() ? 1 : 0);
        memory.writeInt(at + PgraftMember.REACHABLE_INT, reachable == null ? -1 : reachable ? 1 : 0);
        memory.write(at + PgraftMember.MATCH_INDEX, member.matchIndex());
        memory.write(at + PgraftMember.NEXT_INDEX, member.nextIndex());
        memory.write(at + PgraftMember.AGE_MS, member.lastContactMillis());
        memory.write(at + PgraftMember.APPLIED_INDEX, member.appliedIndex());
        memory.write(at + PgraftMember.STORE_SIZE, member.storeBytes());
        memory.write(at + PgraftMember.TERM, member.term());
        memory.write(at + PgraftMember.UPTIME_MS, member.uptimeMillis());
        memory.writeText(at + PgraftMember.HOST, PgraftMember.HOST_LENGTH, member.host());
        memory.writeText(at + PgraftMember.NAME, PgraftMember.NAME_LENGTH, member.name());
        memory.writeText(at + PgraftMember.VERSION, PgraftMember.VERSION_LENGTH, version);
        memory.write(at + PgraftMember.HEALTH, PgraftHealth.code(member.health()));
    }
}
