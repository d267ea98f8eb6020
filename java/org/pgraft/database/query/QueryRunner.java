package org.pgraft.database.query;

import java.util.List;
import java.util.Optional;

/**
 * Runs one query at a time as a superuser, without blocking; see {@code native/query/query.c}. A query waits until the
 * server accepts connections. Only {@link RoleRepair} can write. All other queries end after 4 seconds.
 */
public interface QueryRunner {
    /** Replay can wait for a query, so a query on a standby must not wait for replay. */
    int BRIEF_LOCK_MILLIS = 200;

    /**
     * A query in a database.
     *
     * @param oid of the database; 0 to use its name
     * @param lockMillis how long it waits for a lock; 0 for no limit
     */
    record Query(long oid, String database, String text, int lockMillis) {}

    /**
     * The result of a query.
     *
     * @param lines one for each row, with tabs between the columns. NULL is empty
     * @param error why rows are missing; empty if they are complete
     * @param refused whether the error is about the database, such as damage or a lock, and not about time or resources
     */
    record Result(String lines, String error, boolean refused) {
        /** The values of each row. */
        public List<List<String>> rows() {
            return lines.lines().map(line -> List.of(line.split("\t", -1))).toList();
        }
    }

    /** Starts a query. The previous one must have its result. */
    void start(Query query);

    /** Empty while the query runs. */
    Optional<Result> result();
}
