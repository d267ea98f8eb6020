package org.pgraft.shmem;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Reads the reports of connection poolers from shared memory. It must match {@code native/shmem/pooler_page.h}.
 * Sessions write without a lock, so an entry can contain values of two successive reports.
 *
 * <p>Any thread may call the methods.
 */
public final class PoolerPage {
    /** An agent reports once per second. {@code tools/cluster_poolers.sh} has the same limit. */
    static final long SILENCE_MILLIS = 5000;

    private static final int COUNT = 0;
    private static final int ENTRIES = 16;

    private static final int PID = 0;
    private static final int REPORTED = 8;
    private static final int PAUSED = 16;
    private static final int WAITING_CLIENTS = 24;
    private static final int NAME = 40;
    private static final int ADDRESS = 104;
    private static final int VERSION = 168;
    private static final int TEXT_BYTES = 64;
    private static final int ENTRY_BYTES = 232;

    private final SharedMemory memory;
    private final int page;

    /**
     * The last report of an agent: a row of {@code pgraft.poolers}. Several agents can have the same name.
     *
     * @param version empty if the agent does not reach its pooler
     * @param paused 1 or 0, negative if unknown
     * @param waitingClients negative if unknown
     * @param reportedMillis Unix time
     */
    public record Pooler(
            String name,
            String address,
            String version,
            long paused,
            long waitingClients,
            long reportedMillis,
            long pid) {
        /** Whether the agent still reports, and reaches its pooler. */
        public boolean isUp(long nowMillis) {
            return nowMillis - reportedMillis <= SILENCE_MILLIS && !version.isEmpty();
        }
    }

    /** Uses the reports at the offset of the layout. */
    public PoolerPage(SharedMemory memory, SharedLayout layout) {
        this.memory = memory;
        this.page = layout.poolers();
    }

    /** The agents that are connected to this server, ordered by name and session. */
    public List<Pooler> read() {
        final List<Pooler> poolers = new ArrayList<>();
        final long count = memory.read(page + COUNT);
        for (int i = 0; i < count; i++) {
            final int entry = page + ENTRIES + i * ENTRY_BYTES;
            final long pid = memory.read(entry + PID);
            if (pid != 0) {
                poolers.add(new Pooler(
                        memory.readText(entry + NAME, TEXT_BYTES),
                        memory.readText(entry + ADDRESS, TEXT_BYTES),
                        memory.readText(entry + VERSION, TEXT_BYTES),
                        memory.read(entry + PAUSED),
                        memory.read(entry + WAITING_CLIENTS),
                        memory.read(entry + REPORTED),
                        pid));
            }
        }
        poolers.sort(Comparator.comparing(Pooler::name).thenComparingLong(Pooler::pid));
        return poolers;
    }
}
