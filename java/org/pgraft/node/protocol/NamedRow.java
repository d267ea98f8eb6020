package org.pgraft.node.protocol;

import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A result row of a SQL function, with named columns. {@code native/sql/named_rows.c} converts it to the result type
 * that the function declares. It ignores other columns, and a missing column is null. So members with different
 * versions understand each other.
 *
 * <p>Wire format of a response: number of rows (2), then for each row the number of columns (2), and the name and the
 * value of each as text.
 *
 * <p>Not thread-safe.
 */
public final class NamedRow {
    private final Map<String, Object> columns = new LinkedHashMap<>();

    /** Sets a column. PostgreSQL must accept {@code value.toString()} as input for its type. The value can be null. */
    public NamedRow value(String name, Object value) {
        columns.put(name, value);
        return this;
    }

    /** Sets a column that is null if the text is empty. */
    public NamedRow text(String name, String text) {
        return value(name, text.isEmpty() ? null : text);
    }

    /** Sets a column that is null if the number is negative. */
    public NamedRow count(String name, long number) {
        return value(name, number < 0 ? null : number);
    }

    /** Sets a time in milliseconds since 1970. It is null unless the number is positive. */
    public NamedRow time(String name, long millis) {
        return value(name, millis <= 0 ? null : Instant.ofEpochMilli(millis));
    }

    /** All columns, in the order in which they were set. */
    public Map<String, Object> columns() {
        return Collections.unmodifiableMap(columns);
    }

    /** Appends the row to a response. */
    public void encode(WireWriter out) {
        out.list(
                columns.keySet().stream()
                        .filter(name -> columns.get(name) != null)
                        .toList(),
                (all, name) -> all.text(name).text(columns.get(name).toString()));
    }

    /** A response with these rows. */
    public static ByteBuffer response(List<NamedRow> rows) {
        return Responses.begin().list(rows, (out, row) -> row.encode(out)).done();
    }

    /**
     * Returns the rows of a response that is a result, without their null columns.
     *
     * @throws PgraftException if the response is malformed
     */
    public static List<Map<String, String>> decodeAll(ByteBuffer response) throws PgraftException {
        final WireReader in = new WireReader(Responses.body(response), "rows");
        final List<Map<String, String>> rows = in.list(NamedRow::decode);
        in.end();
        return rows;
    }

    private static Map<String, String> decode(WireReader in) throws PgraftException {
        final Map<String, String> row = new LinkedHashMap<>();
        for (int left = in.u16(); left > 0; left--) {
            row.put(in.text(), in.text());
        }
        return row;
    }
}
