package org.pgraft.worker.shmem;

import java.util.Optional;
import org.pgraft.database.query.QueryRunner;
import org.pgraft.worker.shmem.Headers.PgraftFailover;
import org.pgraft.worker.shmem.Headers.PgraftQuery;
import org.pgraft.worker.shmem.Headers.PgraftQueryPurpose;

/**
 * Lets {@code native/query/query.c} run the queries for one purpose.
 *
 * <p>Only the worker's main thread calls the methods.
 */
final class QueryPage implements QueryRunner {
    private final SharedMemory memory;
    private final int page;

    /** @param failover the offset of {@code PgraftFailover} */
    QueryPage(SharedMemory memory, int failover, PgraftQueryPurpose purpose) {
        this.memory = memory;
        this.page = failover + PgraftFailover.QUERIES + purpose.ordinal() * PgraftQuery.SIZEOF;
    }

    /** Sets whether somebody waits for the results. The worker then looks for them more often. */
    void awaited(boolean awaited) {
        memory.write(page + PgraftQuery.AWAITED, awaited ? 1 : 0);
    }

    @Override
    public void start(Query query) {
        memory.write(page + PgraftQuery.LOCK_TIMEOUT_MS, query.lockMillis());
        memory.write(page + PgraftQuery.OID, query.oid());
        memory.writeText(page + PgraftQuery.DATABASE, PgraftQuery.DATABASE_LENGTH, query.database());
        memory.writeText(page + PgraftQuery.TEXT, PgraftQuery.TEXT_LENGTH, query.text());
        memory.writeAndFence(page + PgraftQuery.STARTED, memory.read(page + PgraftQuery.STARTED) + 1);
    }

    @Override
    public Optional<Result> result() {
        if (memory.read(page + PgraftQuery.FINISHED) != memory.read(page + PgraftQuery.STARTED)) {
            return Optional.empty();
        }
        final String rows = memory.readText(page + PgraftQuery.ROWS, PgraftQuery.ROWS_LENGTH);
        return Optional.of(new Result(
                rows.substring(0, rows.lastIndexOf('\n') + 1),
                memory.readText(page + PgraftQuery.ERROR, PgraftQuery.ERROR_LENGTH),
                memory.read(page + PgraftQuery.REFUSED) != 0));
    }
}
