package org.pgraft.tool.sql;

import java.util.Map;
import java.util.Objects;

/** A row of a result, by the names of its columns. Values are Boolean, Long, Double, Timestamp, String or null. */
public record Row(Map<String, Object> values) {
    /** Returns null for NULL. */
    public String text(String column) {
        return Objects.toString(get(column), null);
    }

    /** The value of an integer column that is not NULL. */
    public long number(String column) {
        return (Long) get(column);
    }

    /** Returns false for NULL. */
    public boolean is(String column) {
        return Boolean.TRUE.equals(get(column));
    }

    private Object get(String column) {
        if (!values.containsKey(column)) {
            throw new IllegalArgumentException("there is no column " + column);
        }
        return values.get(column);
    }
}
