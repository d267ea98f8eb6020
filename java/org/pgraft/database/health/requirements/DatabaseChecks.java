package org.pgraft.database.health.requirements;

import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.pgraft.database.query.QueryRunner;
import org.pgraft.database.query.QueryRunner.Query;
import org.pgraft.database.query.QueryRunner.Result;
import org.pgraft.shared.postgres.Missing;
import org.pgraft.shared.postgres.Preloads;
import org.pgraft.shared.postgres.Requirements;

/**
 * Finds out regularly what this server lacks. A pass first tests what the logins need, and then examines one database
 * after the other. If a step fails, the last result for its database remains.
 *
 * <p>One thread calls {@link #tick}; any thread may read the results.
 */
public final class DatabaseChecks {
    /** Either one can have been dropped. */
    private static final List<String> USUAL_DATABASES = List.of("postgres", "template1");

    /** Stands for the step that tests the logins. */
    private static final long LOGINS = 0;

    private static final long PAUSE_SECONDS = 60;

    /** With many databases, the pause grows, so that the cost does not. */
    private static final long PAUSE_SECONDS_PER_DATABASE = 6;

    /** While an operator has something to correct, passes are so many times more frequent. */
    private static final int URGENCY = 6;

    /** One pass can fail because a database was dropped, or because of a short lock. */
    private static final int FAILED_PASSES_MAX = 3;

    private final QueryRunner runner;
    private final KnownMissing known;
    private final Queue<Query> steps = new ArrayDeque<>();
    private Preloads preloads = Preloads.NONE;
    private Preloads examinedPreloads = Preloads.NONE;
    private Query running;
    private int usualDatabase;
    private int attempts;
    private int databases;
    private long dueNanos = Long.MIN_VALUE;
    private long begunRequests;
    private long finishedRequests;
    private String failure = "";
    private int failedPasses;
    private volatile String unchecked = "";

    /** @param file keeps the results across restarts */
    public DatabaseChecks(QueryRunner runner, Path file) {
        this.runner = runner;
        this.known = new KnownMissing(file);
    }

    /** What this server lacks; essential things first. */
    public List<Missing> missing() {
        return known.all();
    }

    /** The same for the report to the leader. */
    public Lacks lacks() {
        return known.lacks();
    }

    /** A clause that says which database cannot be checked, and why; empty if all can. */
    public String unchecked() {
        return unchecked;
    }

    /** Sets the libraries of the primary. After a change, the next pass is due. */
    public void expect(Preloads ofPrimary) {
        preloads = ofPrimary;
    }

    /**
     * Continues the work.
     *
     * @param regular whether this server needs passes also while it has nothing to report
     * @param requests how often operators have asked for a new pass
     * @return the value of {@code requests} at the start of the last finished pass
     */
    public long tick(boolean regular, long requests, long nowNanos) {
        if (running != null) {
            final Optional<Result> result = runner.result();
            if (result.isEmpty()) {
                return finishedRequests;
            }
            finishStep(result.get());
            if (steps.isEmpty()) {
                finishPass(nowNanos);
            }
        }
        final boolean needed = regular || !missing().isEmpty() || failedPasses > 0;
        final boolean due = nowNanos >= dueNanos || !preloads.equals(examinedPreloads);
        // A request restarts only a regular pass. Otherwise, frequent requests would hide the last databases.
        final boolean requested = requests != begunRequests && begunRequests == finishedRequests;
        if (requested || (steps.isEmpty() && needed && due)) {
            examinedPreloads = preloads;
            begunRequests = requests;
            failure = "";
            attempts = 0;
            steps.clear();
            addLogins();
        }
        running = steps.poll();
        if (running != null) {
            runner.start(running);
        }
        return finishedRequests;
    }

    private void addLogins() {
        attempts++;
        addStep(LOGINS, USUAL_DATABASES.get(usualDatabase), Requirements.OF_LOGINS);
    }

    /** Its result has the {@link TestedRow}s that have failed or have an OID. */
    private void addStep(long oid, String database, String query) {
        steps.add(new Query(oid, database, query, QueryRunner.BRIEF_LOCK_MILLIS));
    }

    private void finishStep(Result result) {
        final List<TestedRow> rows = TestedRow.parse(result.lines());
        if (running.oid() == LOGINS && rows.isEmpty() && attempts < USUAL_DATABASES.size()) {
            usualDatabase = (usualDatabase + 1) % USUAL_DATABASES.size();
            addLogins();
            return;
        }
        if (running.oid() == LOGINS && result.error().startsWith("database locale is incompatible")) {
            known.replace(
                    LOGINS,
                    Stream.of(new Missing(Missing.Kind.DEFAULT_LOCALE, "", true, running.database(), result.error())));
            // The next pass shall name the same database.
            usualDatabase = 0;
            return;
        }
        if (!result.error().isEmpty()) {
            failure = Missing.unchecked(running.database(), result.error());
        }
        // Incomplete rows begin with the essential ones.
        if (result.error().isEmpty() || !rows.isEmpty()) {
            known.replace(
                    running.oid(), rows.stream().filter(TestedRow::hasFailed).map(TestedRow::result));
            if (running.oid() == LOGINS) {
                addDatabases(rows);
            }
        } else if (failedPasses + 1 >= FAILED_PASSES_MAX) {
            // The owner of the database can be the cause, and could hide a correction for ever.
            known.doubt(running.oid());
        }
    }

    private void addDatabases(List<TestedRow> logins) {
        final Set<Long> seen = new HashSet<>(Set.of(LOGINS));
        logins.stream().filter(TestedRow::hasFailed).forEach(row -> seen.add(row.oid()));
        for (TestedRow row : logins) {
            if (seen.add(row.oid())) {
                addStep(row.oid(), row.result().database(), Requirements.ofDatabase(preloads));
            }
        }
        databases = steps.size();
        known.retain(seen::contains);
    }

    private void finishPass(long nowNanos) {
        failedPasses = failure.isEmpty() ? 0 : Math.min(failedPasses + 1, FAILED_PASSES_MAX);
        unchecked = failedPasses == FAILED_PASSES_MAX ? failure : "";
        if (finishedRequests != begunRequests && !failure.isEmpty() && unchecked.isEmpty()) {
            // The operator who waits for this pass must not take an older result for a new one.
            dueNanos = nowNanos;
            return;
        }
        finishedRequests = begunRequests;
        final long pause = TimeUnit.SECONDS.toNanos(Math.max(PAUSE_SECONDS, PAUSE_SECONDS_PER_DATABASE * databases));
        dueNanos = nowNanos + (lacks().essential().isEmpty() ? pause : pause / URGENCY);
    }
}
