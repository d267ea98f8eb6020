package org.pgraft.worker.shmem;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.pgraft.worker.shmem.Headers.PgraftPooler;
import org.pgraft.worker.shmem.Headers.PgraftPoolerPage;

/**
 * Reads the reports of connection poolers from shared memory ({@code native/shmem/pooler_page.h}). Sessions write
 * without a lock, so an entry can contain values of two successive reports.
 *
 * <p>Any thread may call the methods.
 */
public final class PoolerPage {
    /** An agent reports once per second. {@code sql/health.sql} has the same limit. */
    static final long SILENCE_MILLIS = 5000;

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
        final long count = memory.read(page + PgraftPoolerPage.COUNT);
        for (int i = 0; i < count; i++) {
            final int entry = page + PgraftPoolerPage.ENTRIES + i * PgraftPooler.SIZEOF;
            final long pid = memory.read(entry + PgraftPooler.PID);
            if (pid != 0) {
                poolers.add(new Pooler(
                        memory.readText(entry + PgraftPooler.NAME, PgraftPooler.NAME_LENGTH),
                        memory.readText(entry + PgraftPooler.ADDRESS, PgraftPooler.ADDRESS_LENGTH),
                        memory.readText(entry + PgraftPooler.VERSION, PgraftPooler.VERSION_LENGTH),
                        memory.read(entry + PgraftPooler.PAUSED),
                        memory.read(entry + PgraftPooler.WAITING_CLIENTS),
                        memory.read(entry + PgraftPooler.REPORTED_MS),
                        pid));
            }
        }
        poolers.sort(Comparator.comparing(Pooler::name).thenComparingLong(Pooler::pid));
        return poolers;
    }
}
