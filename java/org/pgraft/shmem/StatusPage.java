package org.pgraft.shmem;

import java.util.List;
import org.pgraft.common.EngineStatus;
import org.pgraft.common.EngineStatus.MemberStatus;

/**
 * Writes the status of this node and its members to shared memory, where sessions read it ({@code PgraftStatus} and
 * {@code PgraftMember} in {@code native/shmem/shared.h}). A sequence number is odd during a change, so readers can
 * detect it and retry.
 *
 * <p>The worker's main thread calls all methods, except {@link #acceptsConnections}.
 */
public final class StatusPage {
    /** The states of {@code pgraft_get_worker_state()}. */
    public enum WorkerState {
        /** The worker is not running. Only the C side writes this state. */
        STOPPED,
        /** The engine is starting. */
        INITIALIZING,
        /** The node is a member of a cluster. */
        RUNNING,
        /** The engine is stopping. */
        STOPPING,
        /** The engine is not running; the message contains the reason. */
        ERROR,
        /** The node is not a member of a cluster, or waits for permission to start. */
        WAITING
    }

    /** The state of the metrics page. */
    public enum MetricsState {
        /** Disabled. */
        OFF,
        /** Enabled and open. */
        SERVING,
        /** Enabled, but the page could not be opened. */
        FAILED
    }

    private static final int SEQUENCE = 0;
    private static final int STATE = 2 * Long.BYTES;
    private static final int FIRST_VALUE = 8 * Long.BYTES;
    private static final int METRICS_STATE = 33 * Long.BYTES;
    private static final int HEAP_USED = 34 * Long.BYTES;
    private static final int HEAP_MAX = 35 * Long.BYTES;
    private static final int MEMBERS_COUNT = 36 * Long.BYTES;
    private static final int MEMBERS_AS_OF = 37 * Long.BYTES;
    private static final int ACCEPTING = 38 * Long.BYTES;
    private static final int MESSAGE = 39 * Long.BYTES;
    private static final int MESSAGE_BYTES = 512;
    private static final int CLUSTER = MESSAGE + MESSAGE_BYTES;
    private static final int CLUSTER_BYTES = 128;
    private static final int METRICS_MESSAGE = CLUSTER + CLUSTER_BYTES;
    private static final int METRICS_MESSAGE_BYTES = 256;

    /** The worker's main thread updates the value every second. An older value is ignored. */
    private static final long ACCEPTING_NANOS = 3_000_000_000L;

    private static final int MEMBERS_MAX = 32;
    private static final int MEMBER_BYTES = 400;
    private static final int MEMBER_VALUES = 16;
    private static final int MEMBER_HOST = 72;
    private static final int MEMBER_HOST_BYTES = 256;
    private static final int MEMBER_NAME = MEMBER_HOST + MEMBER_HOST_BYTES;
    private static final int MEMBER_NAME_BYTES = 64;
    private static final int MEMBER_HEALTH = MEMBER_NAME + MEMBER_NAME_BYTES;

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
    public void state(WorkerState state, String message) {
        change(() -> {
            memory.writeText(page + MESSAGE, MESSAGE_BYTES, message);
            memory.write(page + STATE, state.ordinal());
        });
    }

    /** Writes the state of the metrics page and a message. */
    public void metrics(MetricsState state, String message) {
        change(() -> {
            memory.writeText(page + METRICS_MESSAGE, METRICS_MESSAGE_BYTES, message);
            memory.write(page + METRICS_STATE, state.ordinal());
        });
    }

    /** Writes the status of the engine and of the members. */
    public void engine(EngineStatus status) {
        change(() -> {
            writeEngine(status);
            writeMembers(status.members(), status.membersAsOfNanos());
        });
    }

    /** Writes the heap usage. Readers need no consistent pair, so the sequence number does not change. */
    public void heap(long used, long max) {
        memory.write(page + HEAP_USED, used);
        memory.write(page + HEAP_MAX, max);
    }

    /**
     * Whether the server accepts connections, as the worker's main thread last recorded. Any thread.
     *
     * @param now the current time on {@link org.pgraft.common.BootClock}
     */
    public boolean acceptsConnections(long now) {
        final long seen = memory.read(page + ACCEPTING);
        return seen != 0 && now - seen < ACCEPTING_NANOS;
    }

    private void change(Runnable writing) {
        final long sequence = memory.read(page + SEQUENCE);
        memory.writeAndFence(page + SEQUENCE, sequence + 1);
        writing.run();
        memory.writeAndFence(page + SEQUENCE, sequence + 2);
    }

    private void writeEngine(EngineStatus status) {
        final EngineStatus.SnapshotStatus snapshot = status.snapshot();
        final EngineStatus.StoreStatus store = status.store();
        final EngineStatus.Counters counters = status.counters();
        final long[] values = {
            status.nodeId(),
            status.role().ordinal(),
            status.term(),
            status.leaderId(),
            status.lastLogIndex(),
            status.lastLogTerm(),
            status.firstLogIndex(),
            status.commitIndex(),
            status.appliedIndex(),
            status.appliedTerm(),
            store.revision(),
            store.compactedRevision(),
            snapshot.index(),
            snapshot.term(),
            snapshot.timeMillis(),
            counters.elections(),
            counters.requestsOk(),
            counters.requestsFailed(),
            counters.requestsUnknown(),
            counters.leaseRounds(),
            store.keys(),
            store.keyBytes(),
            store.fileBytes(),
            store.quotaBytes(),
            store.usedBytes()
        };
        writeAll(page + FIRST_VALUE, values);
        memory.writeText(page + CLUSTER, CLUSTER_BYTES, status.clusterId());
    }

    private void writeMembers(List<MemberStatus> all, long asOf) {
        final int count = Math.min(all.size(), MEMBERS_MAX);
        for (int i = 0; i < count; i++) {
            writeMember(members + i * MEMBER_BYTES, all.get(i));
        }
        memory.write(page + MEMBERS_COUNT, count);
        memory.write(page + MEMBERS_AS_OF, asOf);
    }

    private void writeMember(int at, MemberStatus member) {
        final Boolean reachable = member.reachable();
        memory.writeInt(at, member.nodeId());
        memory.writeInt(at + 4, member.port());
        memory.writeInt(at + 8, member.voter() ? 1 : 0);
        memory.writeInt(at + 12, reachable == null ? -1 : reachable ? 1 : 0);
        writeAll(at + MEMBER_VALUES, new long[] {
            member.matchIndex(),
            member.nextIndex(),
            member.lastContactMillis(),
            member.appliedIndex(),
            member.storeBytes(),
            member.term(),
            member.uptimeMillis()
        });
        memory.writeText(at + MEMBER_HOST, MEMBER_HOST_BYTES, member.host());
        memory.writeText(at + MEMBER_NAME, MEMBER_NAME_BYTES, member.name());
        memory.write(at + MEMBER_HEALTH, member.health().ordinal());
    }

    private void writeAll(int at, long[] values) {
        for (int i = 0; i < values.length; i++) {
            memory.write(at + i * Long.BYTES, values[i]);
        }
    }
}
