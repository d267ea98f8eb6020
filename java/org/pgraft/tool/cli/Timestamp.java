package org.pgraft.tool.cli;

import java.time.OffsetDateTime;

/**
 * A {@code timestamptz}. People see it in the time zone of the server, and programs in UTC.
 *
 * @param text as PostgreSQL prints it with the date style ISO
 */
public record Timestamp(String text) {
    /** The form of RFC 3339. Values that have none, such as {@code infinity}, stay as they are. */
    String json() {
        return text.matches("\\d{4}-\\S+ \\S+")
                ? OffsetDateTime.parse(text.replace(' ', 'T')).toInstant().toString()
                : text;
    }

    @Override
    public String toString() {
        return text;
    }
}
