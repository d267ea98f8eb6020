package org.pgraft.worker.shmem;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.requirements.DatabaseChecks;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.shared.postgres.Missing;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.worker.shmem.Headers.PgraftDatabaseCheck;
import org.pgraft.worker.shmem.Headers.PgraftFailover;
import org.pgraft.worker.shmem.Headers.PgraftQueryPurpose;

/**
 * Runs the {@link DatabaseChecks} regularly, and for {@code native/sql/check_databases.c}.
 *
 * <p>The worker's main thread calls {@link #tick}; any thread may read the results.
 */
final class DatabaseCheckPage {
    /** In the data directory. Backups and rewinds do not copy the files of this folder to other machines. */
    private static final Path FILE = Path.of("pg_stat_tmp", "pgraft_missing");

    private static final int SHOWN_MAX = 4;

    private final SharedMemory memory;
    private final int page;
    private final QueryPage queries;
    private final DatabaseChecks checks;
    private List<Missing> described = List.of();
    private volatile Obstacle missing = Obstacle.NONE;

    /** @param failover the offset of {@code PgraftFailover} */
    DatabaseCheckPage(SharedMemory memory, int failover) {
        this.memory = memory;
        page = failover + PgraftFailover.DATABASE_CHECK;
        queries = new QueryPage(memory, failover, PgraftQueryPurpose.REQUIREMENTS);
        checks = new DatabaseChecks(queries, FILE);
    }

    /** See {@link DatabaseChecks#tick}. Returns whether the result has changed. */
    boolean tick(boolean regular, Preloads primaryPreloads, long nowNanos) {
        final String unchecked = checks.unchecked();
        checks.expect(primaryPreloads);
        final long requests = memory.read(page + PgraftDatabaseCheck.REQUESTS);
        final long finished = checks.tick(regular, requests, nowNanos);
        queries.awaited(requests != finished);
        final boolean changed = !described.equals(checks.missing()) || !unchecked.equals(checks.unchecked());
        if (changed) {
            described = checks.missing();
            missing = describe(described);
            memory.write(page + PgraftDatabaseCheck.CHANGED_NS, nowNanos);
        }
        memory.writeAndFence(page + PgraftDatabaseCheck.FINISHED_REQUESTS, finished);
        return changed;
    }

    private static Obstacle describe(List<Missing> all) {
        final List<Missing> shown = all.subList(0, Math.min(all.size(), SHOWN_MAX));
        return new Obstacle(
                shown.stream().map(Missing::cause).collect(Collectors.joining("; "))
                        + (all.size() > SHOWN_MAX ? "; and " + (all.size() - SHOWN_MAX) + " more" : ""),
                shown.stream().map(each -> each.hint("{server}")).distinct().collect(Collectors.joining(" ")));
    }

    Lacks lacks() {
        return checks.lacks();
    }

    /** The warning about what this server lacks. */
    Obstacle missing() {
        return missing;
    }

    /** The warning that it can lack more. */
    Obstacle unchecked() {
        return new Obstacle(checks.unchecked(), "Remove this cause on {server}. The check is repeated automatically.");
    }
}
