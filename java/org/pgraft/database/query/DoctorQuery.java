package org.pgraft.database.query;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.query.QueryRunner.Query;
import org.pgraft.database.query.QueryRunner.Result;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@code pgraft_doctor()} for the status page and the metrics, at most once per minute. Without readers, nothing
 * runs.
 *
 * <p>Any thread may call {@link #poll}. The worker's main thread calls the rest.
 */
public final class DoctorQuery {
    private static final Logger LOG = LoggerFactory.getLogger(DoctorQuery.class);

    /** Problems come first, because the end may not fit. Each check has its own time limit. */
    private static final Query QUERY = new Query(0, "postgres", """
        SELECT count(*) FILTER (WHERE severity = 'problem') OVER (), member, severity, problem, hint
          FROM pgraft_doctor() WITH ORDINALITY ORDER BY severity DESC, ordinality LIMIT 100
        """, 0);

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** After a reload, the operator wants to see its effect soon. */
    private static final long AFTER_RELOAD_NANOS = TimeUnit.SECONDS.toNanos(4);

    private static final long VALID_MILLIS = 180_000;

    /**
     * The result of a check.
     *
     * @param checkedMillis Unix time
     * @param problems their number, also if {@code rows} has only the first ones
     * @param rows member, severity, problem and hint; NULL is empty
     */
    public record Findings(long checkedMillis, long problems, List<List<String>> rows) {}

    private final QueryRunner runner;
    private volatile boolean wanted;
    private volatile Optional<Findings> last = Optional.empty();
    private boolean running;
    private long startedNanos = -INTERVAL_NANOS;
    private long pauseNanos = INTERVAL_NANOS;
    private String error = "";

    public DoctorQuery(QueryRunner runner) {
        this.runner = runner;
    }

    /** Asks for the next check, and returns the last result without waiting. Empty if it has failed, or is old. */
    public Optional<Findings> poll(long nowMillis) {
        wanted = true;
        return last.filter(found -> Math.abs(nowMillis - found.checkedMillis()) <= VALID_MILLIS);
    }

    /** Called after a reload of the configuration. */
    public void reloaded() {
        pauseNanos = AFTER_RELOAD_NANOS;
    }

    /** Continues the work. */
    public void tick(long nowNanos, long nowMillis) {
        if (running) {
            runner.result().ifPresent(result -> finish(result, nowMillis));
        } else if (wanted && nowNanos - startedNanos >= pauseNanos) {
            wanted = false;
            running = true;
            startedNanos = nowNanos;
            pauseNanos = INTERVAL_NANOS;
            runner.start(QUERY);
        }
    }

    private void finish(Result result, long nowMillis) {
        running = false;
        final List<List<String>> rows = result.rows();
        if (rows.isEmpty() && !result.error().isEmpty()) {
            if (!result.error().equals(error)) {
                LOG.info("could not run pgraft_doctor() in database \"postgres\": {}", result.error());
            }
            last = Optional.empty();
        } else {
            last = Optional.of(new Findings(
                    nowMillis,
                    rows.isEmpty() ? 0 : Long.parseLong(rows.get(0).get(0)),
                    rows.stream().map(row -> row.subList(1, row.size())).toList()));
        }
        error = result.error();
    }
}
