package org.pgraft.database.query;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.query.QueryRunner.Query;
import org.pgraft.database.query.QueryRunner.Result;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether the server has data of users. A new cluster replaces the data of its members by a copy of the
 * primary, and only servers that were just created may be replaced. The extension pgraft and empty databases do not
 * count as user data. A database that is damaged or stays locked does. While the machine is too busy for the check, the
 * result is unknown.
 *
 * <p>Not thread-safe; the worker's main thread.
 */
public final class UserDataCheck {
    private static final Logger LOG = LoggerFactory.getLogger(UserDataCheck.class);

    /** It has the lowest OID, unless it was created again. So it can be examined twice. */
    private static final String FIRST_DATABASE = "template1";

    /** A short lock shall not keep a new server out of the cluster. */
    private static final int REFUSALS_MAX = 4;

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /**
     * Returns a kind of data, and the OID and the name of the next database. initdb uses OIDs below 16384, except in
     * single-user mode. A database whose removal was interrupted has the connection limit -2, and accepts no
     * connections.
     */
    private static final String QUERY = """
        WITH own AS (
            SELECT d.classid, d.objid FROM pg_depend d JOIN pg_extension e ON d.refobjid = e.oid
             WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e' AND e.extname = 'pgraft'
            UNION ALL SELECT 'pg_extension'::regclass, oid FROM pg_extension WHERE extname = 'pgraft'
        ), initial AS (
            SELECT oid FROM pg_namespace WHERE nspname IN ('pg_catalog', 'pg_toast', 'information_schema')
        ), objects AS (
            SELECT 'pg_class'::regclass AS class, oid, 'a relation' AS kind FROM pg_class
             WHERE relkind NOT IN ('t', 'i') AND (oid >= 16384 OR relnamespace NOT IN (TABLE initial))
            UNION ALL SELECT 'pg_proc'::regclass, oid, 'a function' FROM pg_proc
             WHERE oid >= 16384 OR pronamespace NOT IN (TABLE initial)
            UNION ALL SELECT 'pg_type'::regclass, oid, 'a type' FROM pg_type
             WHERE oid >= 16384 AND typrelid = 0 AND typelem = 0
            UNION ALL SELECT 'pg_operator'::regclass, oid, 'an operator' FROM pg_operator WHERE oid >= 16384
            UNION ALL SELECT 'pg_cast'::regclass, oid, 'a cast' FROM pg_cast WHERE oid >= 16384
            UNION ALL SELECT 'pg_collation'::regclass, oid, 'a collation' FROM pg_collation WHERE oid >= 16384
            UNION ALL SELECT 'pg_ts_config'::regclass, oid, 'a text search configuration' FROM pg_ts_config
             WHERE oid >= 16384
            UNION ALL SELECT 'pg_ts_dict'::regclass, oid, 'a text search dictionary' FROM pg_ts_dict WHERE oid >= 16384
            UNION ALL SELECT 'pg_namespace'::regclass, oid, 'a schema' FROM pg_namespace
             WHERE nspname <> 'public' AND oid NOT IN (TABLE initial)
            UNION ALL SELECT 'pg_extension'::regclass, oid, 'an extension' FROM pg_extension WHERE oid >= 16384
            UNION ALL SELECT 'pg_language'::regclass, oid, 'a language' FROM pg_language WHERE oid >= 16384
            UNION ALL SELECT 'pg_foreign_data_wrapper'::regclass, oid, 'a foreign-data wrapper'
              FROM pg_foreign_data_wrapper WHERE oid >= 16384
            UNION ALL SELECT 'pg_event_trigger'::regclass, oid, 'an event trigger' FROM pg_event_trigger
            UNION ALL SELECT 'pg_publication'::regclass, oid, 'a publication' FROM pg_publication
            UNION ALL SELECT 'pg_subscription'::regclass, oid, 'a subscription' FROM pg_subscription
            UNION ALL SELECT 'pg_tablespace'::regclass, oid, 'a tablespace' FROM pg_tablespace WHERE oid >= 16384
            UNION ALL SELECT 'pg_authid'::regclass, oid, 'a role' FROM pg_authid WHERE oid <> 10 AND rolname !~ '^pg_'
            UNION ALL SELECT 'pg_largeobject_metadata'::regclass, oid, 'a large object' FROM pg_largeobject_metadata
            UNION ALL SELECT 0, 0, 'a replication slot' FROM pg_replication_slots WHERE slot_name !~ '^pgraft_'
            UNION ALL SELECT 0, 0, 'a prepared transaction' FROM pg_prepared_xacts
        ), next AS (
            SELECT oid, datname FROM pg_database WHERE oid > {previous} AND datconnlimit <> -2 ORDER BY oid LIMIT 1
        )
        SELECT (SELECT kind FROM objects WHERE (class, oid) NOT IN (TABLE own) LIMIT 1),
               (SELECT oid FROM next), (SELECT datname FROM next)
        """;

    private final QueryRunner runner;
    private Query query = query(0, FIRST_DATABASE);
    private boolean running;
    private int refusals;
    private String loggedError = "";
    private long dueNanos = Long.MIN_VALUE;

    public UserDataCheck(QueryRunner runner) {
        this.runner = runner;
    }

    private static Query query(long oid, String database) {
        final String text = QUERY.replace("{previous}", Long.toString(Math.max(oid, 1)));
        return new Query(oid, database, text, QueryRunner.BRIEF_LOCK_MILLIS);
    }

    /** Continues the check. Returns whether the server has user data, or nothing while that is unknown. */
    public Optional<Boolean> tick(long nowNanos) {
        if (running) {
            final Optional<Result> result = runner.result();
            if (result.isEmpty()) {
                return Optional.empty();
            }
            running = false;
            final Optional<Boolean> found = result.get().error().isEmpty()
                    ? examined(result.get().rows().get(0))
                    : failed(result.get(), nowNanos);
            if (found.isPresent()) {
                return found;
            }
        }
        if (nowNanos >= dueNanos) {
            running = true;
            runner.start(query);
        }
        return Optional.empty();
    }

    private Optional<Boolean> examined(List<String> row) {
        if (!row.get(0).isEmpty()) {
            LOG.warn("this server has user data: {} in database \"{}\"", row.get(0), query.database());
            return Optional.of(true);
        }
        if (row.get(1).isEmpty()) {
            return Optional.of(false);
        }
        query = query(Long.parseLong(row.get(1)), row.get(2));
        refusals = 0;
        return Optional.empty();
    }

    private Optional<Boolean> failed(Result result, long nowNanos) {
        if (result.refused() && ++refusals >= REFUSALS_MAX) {
            LOG.warn(
                    "this server counts as having user data until its next start, because database \"{}\" could not"
                            + " be examined: {}",
                    query.database(),
                    result.error());
            return Optional.of(true);
        }
        if (!result.refused() && !result.error().equals(loggedError)) {
            loggedError = result.error();
            LOG.warn("still looking for user data in database \"{}\": {}", query.database(), loggedError);
        }
        dueNanos = nowNanos + RETRY_NANOS;
        return Optional.empty();
    }
}
