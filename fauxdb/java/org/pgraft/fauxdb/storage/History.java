package org.pgraft.fauxdb.storage;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;

/**
 * Calls the functions for the history of changes; sql/changes.sql explains it. A position is a unique time in
 * nanoseconds since 1970.
 */
public final class History {
    /** A database, or a collection in it. A name that is null stands for all. */
    public record Scope(String database, String collection) {
        public boolean overlaps(Scope other) {
            return database == null
                    || other.database == null
                    || (database.equals(other.database)
                            && (collection == null || other.collection == null || collection.equals(other.collection)));
        }
    }

    /**
     * @param operation the {@code operationType} of MongoDB
     * @param bson the new document, or only its _id; null for a change of the collection itself
     * @param json instead of {@code bson}, for a document that SQL has written
     * @param description the changed fields of an update; otherwise null
     * @param target the new name in a rename; otherwise null
     */
    public record Change(
            long position, String operation, Scope source, byte[] bson, String json, byte[] description, Scope target) {
        public boolean hasDocument() {
            return bson != null || json != null;
        }

        /** Fails if SQL has written an invalid document. */
        public Document document() {
            return Bson.decode(Row.bson(bson, json));
        }
    }

    /** @param reached the position up to which the history was searched */
    public record Page(List<Change> changes, long reached, boolean hasMore) {}

    /**
     * @param head the last position
     * @param leastXid the changes of all transactions with a lower ID have a position
     */
    public record News(long head, long leastXid, Set<Scope> changed) {}

    private History() {}

    public static long position(Instant time) {
        return time.getEpochSecond() * 1_000_000_000 + time.getNano();
    }

    /**
     * Gives new changes their positions, and reports what has changed after a position. Null if change streams are not
     * enabled.
     */
    public static News poll(Work work, Instant now, long seen, long leastXid) {
        Set<Scope> changed = new HashSet<>();
        return work
                .query(
                        Sql.of("SELECT * FROM fauxdb.poll_changes(?, ?, ?::text::xid8)", position(now), seen, leastXid),
                        row -> {
                            if (row.getString(3) != null) {
                                changed.add(new Scope(row.getString(3), row.getString(4)));
                            }
                            return new News(row.getLong(1), Long.parseLong(row.getString(2)), changed);
                        })
                .stream()
                .findFirst()
                .orElse(null);
    }

    /** Deletes the changes that exceed the limits, in short transactions. */
    public static void trim(Work work, Instant now) {
        boolean more = true;
        while (more) {
            more = work.query(Sql.of("SELECT fauxdb.trim_changes(?)", position(now)), row -> row.getBoolean(1))
                    .get(0);
        }
    }

    /**
     * The next changes, with about 1 MB at most. Fails if the history has a gap after the position, or if the role may
     * not read the first change.
     *
     * @param after null for the last position
     * @param mustExist whether the position is one that the history has assigned, and not any time
     */
    public static Page read(Work work, Scope scope, Long after, boolean mustExist, long count) {
        List<Change> rows = work.query(
                Sql.of(
                        "SELECT bson, doc, position, operation, database, collection, description, new_database,"
                                + " new_collection FROM fauxdb.read_changes(?::bigint, ?, ?::text, ?::text, ?)",
                        after,
                        mustExist,
                        scope.database,
                        scope.collection,
                        count),
                row -> new Change(
                        row.getLong(3),
                        row.getString(4),
                        new Scope(row.getString(5), row.getString(6)),
                        row.getBytes(1),
                        row.getString(2),
                        row.getBytes(7),
                        row.getString(8) == null ? null : new Scope(row.getString(8), row.getString(9))));
        Change last = rows.getLast();
        return new Page(rows.subList(0, rows.size() - 1), last.position, last.operation.equals("more"));
    }

    /**
     * Fails if a stream would lack changes: if the role may not watch a collection in the scope, or if its trigger is
     * missing or disabled, as after a restore from an older dump.
     */
    public static void checkComplete(Work work, Scope scope) {
        // If change streams are not enabled at all, this fails with the better error.
        read(work, scope, null, false, 0);
        String table = scope.collection == null ? null : new Namespace(scope.database, scope.collection).table();
        // OFFSET keeps PostgreSQL from checking the privileges of other databases first.
        Sql inScope = Sql.of(
                " FROM (SELECT relation, recorded FROM fauxdb.collections WHERE coalesce(database = ?::text, true)"
                        + " AND coalesce(table_name = ?::text, true) OFFSET 0) c WHERE ",
                scope.database,
                table);
        work.execute(Sql.concat(
                "SELECT fauxdb.refuse_stream(relation::text)",
                inScope,
                "NOT fauxdb.may_watch(fauxdb.caller(), relation)"));
        List<String> missing = work.query(
                Sql.concat("SELECT relation::text", inScope, "NOT recorded LIMIT 1"), row -> row.getString(1));
        if (!missing.isEmpty()) {
            throw Code.ChangeStreamFatalError.error("the changes of " + missing.get(0) + " are not recorded."
                    + " A superuser can run SELECT fauxdb.enable_change_streams() again in PostgreSQL.");
        }
    }
}
