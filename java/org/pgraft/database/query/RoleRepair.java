package org.pgraft.database.query;

import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.query.QueryRunner.Query;
import org.pgraft.database.query.QueryRunner.Result;

/**
 * Keeps the roles of members and tokens as the credentials require. A restored dump or a mistake can drop or change
 * them. So the primary runs the script of {@code RoleScripts}: after the promotion, after a change of any role, and
 * once per minute.
 *
 * <p>Not thread-safe; the worker's main thread.
 */
public final class RoleRepair {
    /**
     * In {@code template0}, users have no objects, defaults or locks. {@code CREATE DATABASE} waits 5 seconds for the
     * sessions in its template, so the limit for locks is lower.
     */
    private static final Query SCRIPT = new Query(
            0,
            "template0",
            "DO $$ BEGIN EXECUTE pg_read_file(current_setting('pgraft.credentials_dir') || '/roles.sql'); END $$",
            3000);

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The statements of a dump would fail if the repair ran between them. */
    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final QueryRunner runner;
    private boolean running;
    private boolean repaired;
    private long startedNanos = -RETRY_NANOS;

    public RoleRepair(QueryRunner runner) {
        this.runner = runner;
    }

    /**
     * Continues the work. Call it only on the primary of a cluster with credentials.
     *
     * @param changedNanos when a superuser has last changed a role
     */
    public void tick(long changedNanos, long nowNanos) {
        if (running) {
            final Optional<Result> result = runner.result();
            running = result.isEmpty();
            repaired = result.filter(found -> found.error().isEmpty()).isPresent();
        } else if (isDue(changedNanos, nowNanos)) {
            running = true;
            startedNanos = nowNanos;
            runner.start(SCRIPT);
        }
    }

    private boolean isDue(long changedNanos, long nowNanos) {
        if (!repaired) {
            return nowNanos - startedNanos >= RETRY_NANOS;
        }
        return nowNanos - startedNanos > INTERVAL_NANOS
                || (changedNanos > startedNanos && nowNanos - changedNanos > QUIET_NANOS);
    }
}
