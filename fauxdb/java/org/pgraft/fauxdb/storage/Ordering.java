package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.function.IntFunction;
import org.pgraft.fauxdb.query.Path;
import org.pgraft.fauxdb.query.Sort;

/** The order of a branch. Its rows have the columns key, version, doc and bson, and then s0, s1 and so on. */
record Ordering(List<Column> columns) {
    static final Sort.Key ID = new Sort.Key(Path.ID, false);

    record Column(Sort.Key key, String expression) {}

    static Ordering byId(String expression) {
        return new Ordering(List.of(new Column(ID, expression)));
    }

    /** The start of a statement, up to its condition. */
    String select(Definition collection) {
        return "SELECT key, xmin AS version, doc, bson, " + namedColumns() + " FROM "
                + collection.namespace().sql() + " WHERE ";
    }

    String namedColumns() {
        return list(i -> columns.get(i).expression + " AS s" + i);
    }

    String names() {
        return list(i -> "s" + i);
    }

    String byNames() {
        return orderBy(i -> "s" + i);
    }

    /** For a statement without the additional columns. */
    String byExpressions() {
        return orderBy(i -> columns.get(i).expression);
    }

    private String orderBy(IntFunction<String> column) {
        return " ORDER BY " + list(i -> column.apply(i) + (columns.get(i).key.descending() ? " DESC" : ""));
    }

    private String list(IntFunction<String> column) {
        StringBuilder list = new StringBuilder();
        for (int i = 0; i < columns.size(); i++) {
            list.append(i == 0 ? "" : ", ").append(column.apply(i));
        }
        return list.toString();
    }
}
