package org.pgraft.fauxdb.storage;

import java.util.List;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.query.Path;

/**
 * The SQL expressions for a field. Queries and indexes take them from here, because PostgreSQL needs them to be
 * identical.
 */
record FieldSql(Path path) {
    /** What a part of a query assumes about a field. */
    enum Shape {
        PLAIN,
        ARRAY,
        ANY
    }

    /**
     * The last column of a B-tree, which decides the ties. The collation has the order of the primary key, but another
     * name. Otherwise, PostgreSQL could scan the whole primary key for this order instead of using the filter's index.
     */
    static final String LAST_COLUMN = "key COLLATE \"POSIX\"";

    boolean isId() {
        return path.equals(Path.ID);
    }

    /** The value as jsonb. Valid for the shape PLAIN. */
    String value() {
        return value("doc");
    }

    private String value(String document) {
        StringBuilder value = new StringBuilder(document);
        path.steps().forEach(step -> value.append("->").append(Sql.literal(Json.name(step))));
        return value.toString();
    }

    /** The key of the value. Valid for the shape PLAIN. */
    String key() {
        return isId() ? "key" : "fauxdb.key(" + value() + ") COLLATE \"C\"";
    }

    /** Two columns for a unique index: the key of a value that is not a string, and a string with a collation. */
    static List<String> collatedKey(String value, String key, String collation) {
        String ifString = "(CASE WHEN jsonb_typeof(" + value + ") = 'string' THEN ";
        return List.of(
                ifString + "'' ELSE " + key + " END)",
                ifString + value + " #>> '{}' ELSE '' END) COLLATE " + collation);
    }

    /** True if the path leads through an array or ends at one; otherwise false or null. */
    String isArray() {
        return isArray("doc");
    }

    String isArray(String document) {
        StringJoiner conditions = new StringJoiner(" OR ", "(", ")");
        for (int length = 1; length <= path.steps().size(); length++) {
            conditions.add("jsonb_typeof(" + new FieldSql(path.prefix(length)).value(document) + ") = 'array'");
        }
        return conditions.toString();
    }

    String isPlain() {
        return isArray() + " IS NOT TRUE";
    }

    /** The arguments for the functions that look into arrays. */
    private String arguments() {
        return path.steps().stream()
                .map(step -> Sql.literal(Json.name(step)))
                .collect(Collectors.joining(", ", "doc, ARRAY[", "]"));
    }

    /** The number of values that exist at the path. Valid for the shape ARRAY. */
    String countInArrays() {
        return "cardinality(array_remove(fauxdb.resolve(" + arguments() + "), NULL))";
    }

    String keys() {
        return "fauxdb.keys(" + arguments() + ") COLLATE \"C\"";
    }

    String sortKey(Shape shape, boolean descending) {
        return isId() || shape == Shape.PLAIN
                ? key()
                : "CASE WHEN " + isArray() + " THEN fauxdb.sort_key(" + arguments() + ", " + descending
                        + ") COLLATE \"C\" ELSE " + key() + " END";
    }

    /** Always true. Without a condition, the planner considers even an empty GIN index too expensive. */
    String anyKey() {
        return keys() + " && ARRAY['']";
    }

    /** See {@link KeyPrefixes}. */
    String lexemes() {
        return "fauxdb.lexemes(" + keys() + ")";
    }

    /**
     * A string with a collation; empty if it is too long for a B-tree, and null for other types. Valid for the shape
     * PLAIN.
     */
    String collated(String collation) {
        String text = value() + " #>> '{}'";
        return "(CASE WHEN jsonb_typeof(" + value() + ") <> 'string' THEN NULL WHEN octet_length(" + text
                + ") > 2000 THEN '' ELSE " + text + " END) COLLATE " + collation;
    }
}
