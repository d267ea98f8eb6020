package org.pgraft.worker.shmem;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.pgraft.database.condition.Obstacle;
import org.pgraft.database.requirements.DatabaseChecks;
import org.pgraft.database.requirements.Lacks;
import org.pgraft.shared.postgres.Missing;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.worker.shmem.Headers.PgraftDatabaseCheck;

/**
 * Lets {@code native/query/database_check.c} take the steps of {@link DatabaseChecks}.
 *
 * <p>The worker's main thread calls {@link #tick}; any thread may read the results.
 */
final class DatabaseCheckPage implements DatabaseChecks.Runner {
    /** In the data directory. Backups and rewinds do not copy the files of this folder to other machines. */
    private static final Path FILE = Path.of("pg_stat_tmp", "pgraft_missing");

    private static final int SHOWN_MAX = 4;

    private final SharedMemory memory;
    private final int page;
    private final DatabaseChecks checks = new DatabaseChecks(this, FILE);
    private List<Missing> described = List.of();
    private volatile Obstacle missing = Obstacle.NONE;
    private volatile Preloads ownPreloads = Preloads.NONE;
    private volatile Preloads primaryPreloads = Preloads.NONE;

    DatabaseCheckPage(SharedMemory memory, int page) {
        this.memory = memory;
        this.page = page;
    }

    /** See {@link DatabaseChecks#tick}. Returns whether the result has changed. */
    boolean tick(boolean regular, long nowNanos) {
        final String unchecked = checks.unchecked();
        checks.expect(primaryPreloads);
        final long finished = checks.tick(regular, memory.read(page + PgraftDatabaseCheck.REQUESTS), nowNanos);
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

    void ownPreloads(Preloads libraries) {
        ownPreloads = libraries;
    }

    void primaryPreloads(Preloads libraries) {
        primaryPreloads = libraries;
    }

    Lacks lacks() {
        return checks.lacks().with(ownPreloads);
    }

    /** The warning about what this server lacks. */
    Obstacle missing() {
        return missing;
    }

    /** The warning that it can lack more. */
    Obstacle unchecked() {
        return new Obstacle(checks.unchecked(), "Remove this cause on {server}. The check is repeated automatically.");
    }

    @Override
    public void start(DatabaseChecks.Step step) {
        memory.write(page + PgraftDatabaseCheck.OID, step.oid());
        memory.writeText(page + PgraftDatabaseCheck.DATABASE, PgraftDatabaseCheck.DATABASE_LENGTH, step.database());
        memory.writeText(page + PgraftDatabaseCheck.QUERY, PgraftDatabaseCheck.QUERY_LENGTH, step.query());
        memory.writeAndFence(page + PgraftDatabaseCheck.STEPS, memory.read(page + PgraftDatabaseCheck.STEPS) + 1);
    }

    @Override
    public Optional<DatabaseChecks.Result> result() {
        if (memory.read(page + PgraftDatabaseCheck.FINISHED_STEPS) != memory.read(page + PgraftDatabaseCheck.STEPS)) {
            return Optional.empty();
        }
        final String rows = memory.readText(page + PgraftDatabaseCheck.ROWS, PgraftDatabaseCheck.ROWS_LENGTH);
        return Optional.of(new DatabaseChecks.Result(
                rows.substring(0, rows.lastIndexOf('\n') + 1),
                memory.readText(page + PgraftDatabaseCheck.ERROR, PgraftDatabaseCheck.ERROR_LENGTH)));
    }
}
