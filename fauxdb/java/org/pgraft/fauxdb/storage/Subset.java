package org.pgraft.fauxdb.storage;

import java.util.List;
import org.pgraft.fauxdb.query.Path;

/** Conditions for the few rows that {@code distinct} and {@code $sample} need of a whole collection. */
record Subset(Work work, Definition collection) {
    private static final int MAX_SAMPLE = 10_000;

    /** The percentage of the table that has so many pages. */
    private static final String PERCENT =
            "least(100, 100.0 * ? * current_setting('block_size')::int / greatest(1, pg_relation_size(?::regclass)))";

    /** Jumps through a B-tree from one key to the next. The arguments are the table and the key. */
    private static final String ONE_PER_KEY = """
        WITH RECURSIVE found(value, place) AS (
          SELECT '' COLLATE "C", NULL::tid
          UNION ALL
          SELECT next.* FROM found,
            LATERAL (SELECT %2$s, ctid FROM %1$s AS documents WHERE %2$s > found.value ORDER BY 1 LIMIT 1) next)
        SELECT place FROM found
        """;

    /** With row security, PostgreSQL would not use an index to jump from one key of a field to the next. */
    boolean canJump(Path path) {
        return collection.isIndexed(path)
                && !work.exists(
                        "SELECT WHERE row_security_active(?::regclass)",
                        collection.namespace().sql());
    }

    /** Rows with all values of a field; null if no index can find them. */
    Sql withAllValues(Path path) {
        String table = collection.namespace().sql();
        if (!collection.startsIndex(path, Index::isComplete) || !canJump(path)) {
            return null;
        }
        FieldSql field = new FieldSql(path);
        String more = " UNION ALL (SELECT ctid FROM " + table + " WHERE ";
        // One key stands for null and a missing field, for all arrays, and for any order of the fields of a document.
        return Sql.of("ctid = ANY (ARRAY(" + ONE_PER_KEY.formatted(table, field.key())
                + more + field.key() + " = 'C' AND " + field.value() + " IS NOT NULL LIMIT 1)"
                + more + field.key() + " >= 'F' AND " + field.key() + " < 'G')"
                + more + field.isArray() + " AND " + field.anyKey() + ")))");
    }

    /** So many random rows, from about as many random pages; null if these pages have too few. */
    Sql sample(long size) {
        String table = collection.namespace().sql();
        List<String> keys = size > MAX_SAMPLE
                ? List.of()
                : work.query(
                        collection
                                .namespace()
                                .guard(Sql.of(
                                        "SELECT key FROM " + table + " TABLESAMPLE SYSTEM (" + PERCENT
                                                + ") ORDER BY random() LIMIT ?",
                                        size + 20,
                                        table,
                                        size)),
                        row -> row.getString(1));
        return keys.size() < size ? null : Sql.of("key = ANY (?::text[])", (Object) keys.toArray(String[]::new));
    }
}
