package org.pgraft.fauxdb.storage;

import java.nio.charset.StandardCharsets;
import org.pgraft.fauxdb.bson.Json;
import org.pgraft.fauxdb.query.Selection;

/** The columns of a SELECT that returns documents: key, version, and either the BSON or the JSON. */
final class Columns {
    static final Sql WHOLE = Sql.of("key, version, bson, CASE WHEN bson IS NULL THEN doc END");

    /**
     * The driver reads many rows at once. Larger documents are left out and fetched one by one, so that memory is
     * bounded.
     */
    private static final int SMALL_BYTES = 32 << 10;

    private static final Sql WHOLE_IF_SMALL = Sql.of("key, version, CASE WHEN octet_length(bson) <= " + SMALL_BYTES
            + " THEN bson END," + " CASE WHEN bson IS NOT NULL THEN NULL WHEN octet_length(doc::text) <= " + SMALL_BYTES
            + " THEN doc END");

    private static final Sql EMPTY = Sql.of("key, version, decode('0500000000', 'hex'), NULL");

    /** To send a shorter document costs less than to remove its fields in PL/pgSQL. */
    private static final int PROJECTED_BYTES = 8 << 10;

    private Columns() {}

    /**
     * The columns with at least the selected fields.
     *
     * @param single whether the query returns at most one row; otherwise, both forms of a large document are null
     */
    static Sql of(Selection selection, boolean single) {
        if (selection.equals(Selection.ALL)) {
            return single ? WHOLE : WHOLE_IF_SMALL;
        } else if (selection.equals(Selection.NONE)) {
            return EMPTY;
        }
        byte[][] bsonNames = selection.names().stream()
                .map(name -> name.getBytes(StandardCharsets.UTF_8))
                .toArray(byte[][]::new);
        String[] jsonNames = selection.names().stream().map(Json::name).toArray(String[]::new);
        return Sql.of(
                "key, version, CASE WHEN octet_length(bson) <= " + PROJECTED_BYTES + " THEN bson"
                        + " ELSE (SELECT part FROM fauxdb.project(bson, ?::bytea[], " + selection.keep() + ") part"
                        + (single ? "" : " WHERE octet_length(part) <= " + SMALL_BYTES) + ") END, CASE WHEN bson IS"
                        + " NULL THEN (SELECT"
                        + " jsonb_object_agg(name,"
                        + " value) FROM"
                        + " jsonb_each(doc) f(name,"
                        + " value) WHERE (name = ANY"
                        + " (?::text[]))"
                        + " = " + selection.keep()
                        + (single ? "" : " HAVING octet_length(jsonb_object_agg(name, value)::text) <= " + SMALL_BYTES)
                        + ") END",
                bsonNames,
                jsonNames);
    }
}
