package org.pgraft.fauxdb.storage;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.FilterParser;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Selection;

/**
 * The results of several queries for one document each, from one statement.
 *
 * @param rows by the key of the value that the field must have. Large documents and those in arrays are left out
 */
record ReadAhead(Namespace namespace, Path field, Map<String, List<Row>> rows) {
    static final ReadAhead NONE = new ReadAhead(null, null, Map.of());

    /** Whether an index finds the first document. */
    static boolean isPossible(Definition collection, Path field) {
        return field.equals(Path.ID)
                || (collection.startsIndex(field, Index::isComplete) && !Capped.isCapped(collection.options()));
    }

    /** @param values neither arrays nor documents */
    static ReadAhead read(Work work, Definition collection, Path field, List<Object> values) {
        Namespace namespace = collection.namespace();
        Map<String, List<Row>> rows = new HashMap<>();
        String[] keys = values.stream().map(Keys::of).distinct().toArray(String[]::new);
        if (field.equals(Path.ID)) {
            Stream.of(keys).forEach(key -> rows.put(key, List.of()));
        }
        work.query(
                namespace.guard(Sql.concat(
                        "SELECT ",
                        Columns.of(Selection.ALL, false),
                        Sql.of(", wanted.value FROM unnest(?::text[]) wanted(value), LATERAL (", (Object) keys),
                        matches(collection, new FieldSql(field)),
                        " LIMIT 1) AS found")),
                result -> {
                    Row row = Row.read(result, Map.of());
                    return row.bson() == null
                            ? rows.remove(result.getString(5))
                            : rows.put(result.getString(5), List.of(row));
                });
        return new ReadAhead(namespace, field, rows);
    }

    /** The first branch of {@link Select}. If it finds nothing, an array can still have the value. */
    private static String matches(Definition collection, FieldSql field) {
        String select = "SELECT key, xmin AS version, doc, bson FROM "
                + collection.namespace().sql() + " AS documents WHERE " + field.key() + " = wanted.value";
        Query example = Query.of(FilterParser.in(field.path(), List.of(0)));
        return field.isId()
                ? select
                : select + " AND " + field.isPlain()
                        + new Branches(collection, example).plainOrder().byExpressions();
    }

    /** The result of a query; null if it was not read. */
    List<Row> result(Namespace collection, Query query) {
        return collection.equals(namespace)
                        && query.limit() == 1
                        && query.skip() == 0
                        && query.sort().keys().isEmpty()
                        && query.filter() instanceof Filter.In in
                        && in.path().equals(field)
                        && in.values().size() == 1
                ? rows.get(Keys.of(in.values().iterator().next()))
                : null;
    }
}
