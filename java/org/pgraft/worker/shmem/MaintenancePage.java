package org.pgraft.worker.shmem;

import org.pgraft.database.localserver.ServerMaintenance;
import org.pgraft.worker.shmem.Headers.PgraftMaintenance;

/** The side of the engine of {@code PgraftMaintenance} in {@code native/shmem/failover_page.h}. */
record MaintenancePage(SharedMemory memory, int page, Runnable wakeWorker) implements ServerMaintenance {
    private long read(int offset) {
        return memory.read(page + offset);
    }

    private void write(int offset, long value) {
        if (read(offset) != value) {
            memory.writeAndFence(page + offset, value);
            wakeWorker.run();
        }
    }

    @Override
    public void reload() {
        write(PgraftMaintenance.RELOADS_WANTED, read(PgraftMaintenance.RELOADS_WANTED) + 1);
    }

    @Override
    public boolean isReloading() {
        return read(PgraftMaintenance.RELOADS_DONE) != read(PgraftMaintenance.RELOADS_WANTED);
    }

    @Override
    public long start() {
        return read(PgraftMaintenance.STARTED);
    }

    @Override
    public boolean needsRestart() {
        return read(PgraftMaintenance.RESTART_PENDING) != 0;
    }

    @Override
    public long limitsWal() {
        return read(PgraftMaintenance.LIMITS_WAL);
    }

    @Override
    public void restart(boolean wanted) {
        write(PgraftMaintenance.RESTART_WANTED, wanted ? 1 : 0);
    }

    @Override
    public boolean isConfigured() {
        return read(PgraftMaintenance.CONFIGURED) != 0;
    }

    @Override
    public void configured() {
        write(PgraftMaintenance.CONFIGURED, 1);
    }

    @Override
    public boolean isClosed(long nowNanos) {
        return !isConfigured() && nowNanos < read(PgraftMaintenance.CLOSED_UNTIL_NS);
    }

    @Override
    public void closeUntil(long nanos) {
        memory.writeAndFence(page + PgraftMaintenance.CLOSED_UNTIL_NS, nanos);
    }

    @Override
    public void analyzing(boolean running) {
        write(PgraftMaintenance.ANALYZING, running ? 1 : 0);
    }
}
