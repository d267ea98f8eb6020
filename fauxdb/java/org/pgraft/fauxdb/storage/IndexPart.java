package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * One of the indexes in PostgreSQL that make up an ordinary {@link Index}.
 *
 * @param label a part of its name
 */
record IndexPart(String label, boolean unique, String columns, String condition) {
    static List<IndexPart> of(Index index, Namespace namespace) {
        List<FieldSql> fields =
                index.keys().stream().map(key -> new FieldSql(key.path())).toList();
        String andPartial = " AND " + index.where();
        List<IndexPart> parts = new ArrayList<>();
        for (int i = 0; i < fields.size(); i++) {
            FieldSql field = fields.get(i);
            if (!field.isId()) {
                parts.add(new IndexPart(
                        Index.ARRAY_PART + i,
                        false,
                        "USING gin ((" + field.keys() + "), " + field.lexemes() + ") WITH (fastupdate = off)",
                        field.isArray() + andPartial));
            }
            if (!index.collation().isSimple()) {
                parts.add(new IndexPart(
                        Index.COLLATED_PART + i,
                        false,
                        "(" + field.collated(index.collationName(namespace)) + ")",
                        index.where()));
            }
        }
        // The B-tree has one key for null and for a missing field.
        if (index.isSparse()) {
            parts.add(new IndexPart(
                    "$exists",
                    false,
                    "(" + FieldSql.LAST_COLUMN + ")",
                    fields.get(0).value() + " IS NOT NULL" + andPartial));
        }
        parts.addAll(trees(index, fields, namespace));
        return parts;
    }

    /** Queries need the exact keys of all documents. A second B-tree enforces uniqueness where that has other rules. */
    private static List<IndexPart> trees(Index index, List<FieldSql> fields, Namespace namespace) {
        String columns = index.keys().stream()
                .map(key -> "(" + new FieldSql(key.path()).key() + ")" + (key.descending() ? " DESC" : ""))
                .collect(Collectors.joining(", "));
        // The planner could search a whole partial B-tree for arrays. Other B-trees stay complete: it ignores the
        // statistics of partial indexes.
        FieldSql first = fields.get(0);
        String plain = first.isId() || index.partial().conjuncts().isEmpty()
                ? index.where()
                : first.isPlain() + " AND " + index.where();
        String last = index.hasId() || fields.size() == Index.MAX_FIELDS ? "" : ", " + FieldSql.LAST_COLUMN;
        IndexPart tree = new IndexPart("$1", false, "(" + columns + last + ")", plain);
        boolean collated = !index.collation().isSimple();
        if (!index.isUnique()) {
            return List.of(tree);
        }
        if (!collated && !index.isSparse() && fields.size() < Index.MAX_FIELDS) {
            // The last column is null for documents with arrays, so that they are never duplicates here.
            return List.of(new IndexPart(
                    "$1", true, "(" + columns + ", nullif(" + index.hasArray("doc") + " IS TRUE, true))", plain));
        }
        if (collated) {
            columns = fields.stream()
                    .flatMap(field ->
                            FieldSql.collatedKey(field.value(), field.key(), index.collationName(namespace)).stream())
                    .collect(Collectors.joining(", "));
        }
        String present = index.isSparse()
                ? fields.stream()
                        .map(field -> field.value() + " IS NOT NULL")
                        .collect(Collectors.joining(" OR ", "(", ") AND "))
                : "";
        return List.of(
                tree,
                new IndexPart(
                        "$2",
                        true,
                        "(" + columns + ")",
                        present + index.hasArray("doc") + " IS NOT TRUE AND " + index.where()));
    }
}
