package org.pgraft.fauxdb.storage;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.fauxdb.query.Filter;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Selection;

/**
 * The results of several queries for one document each, from one statement.
 *
 * @param rows by the key of the value that the field must have. Large documents are left out
 */
record ReadAhead(Namespace namespace, Path field, Map<String, List<Row>> rows) {
    static final ReadAhead NONE = new ReadAhead(null, null, Map.of());

    /** Whether an index finds the document, and any match may be the first. */
    static boolean isPossible(Definition collection, Path field) {
        return field.equals(Path.ID)
                || (collection.startsIndex(field, Index::isComplete) && !Capped.isCapped(collection.options()));
    }

    /** @param values neither arrays nor documents */
    static ReadAhead read(Work work, Namespace namespace, Path field, List<Object> values) {
        Map<String, List<Row>> rows = new HashMap<>();
        values.forEach(value -> rows.put(Keys.of(value), List.of()));
        Object keys = rows.keySet().toArray(String[]::new);
        work.query(
                Sql.concat(
                        "SELECT ",
                        Columns.of(Selection.ALL, false),
                        Sql.of(", wanted.value FROM unnest(?::text[]) wanted(value), LATERAL (", keys),
                        matches(namespace, new FieldSql(field)),
                        " LIMIT 1) AS found"),
                result -> {
                    Row row = Row.read(result, Map.of());
                    return row.bson() == null
                            ? rows.remove(result.getString(5))
                            : rows.put(result.getString(5), List.of(row));
                });
        return new ReadAhead(namespace, field, rows);
    }

    /** The two branches are those of {@link Select}. */
    private static String matches(Namespace namespace, FieldSql field) {
        String select = "SELECT key, xmin AS version, doc, bson FROM " + namespace.sql() + " AS documents WHERE ";
        String plain = select + field.key() + " = wanted.value";
        return field.isId()
                ? plain
                : plain + " AND " + field.isPlain() + " UNION ALL " + select + field.keys()
                        + " && ARRAY[wanted.value] AND " + field.isArray();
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
