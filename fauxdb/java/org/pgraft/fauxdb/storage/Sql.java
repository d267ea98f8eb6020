package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;

/**
 * SQL text with the values of its parameters. Text from a client enters SQL only as a parameter, or through
 * {@link #literal} and {@link #identifier}.
 */
public record Sql(String text, List<Object> parameters) {
    static final Sql TRUE = of("true");

    public static Sql of(String text, Object... parameters) {
        return new Sql(text, Arrays.asList(parameters));
    }

    /** Concatenates strings, which are SQL text, and other instances. */
    static Sql concat(Object... parts) {
        StringBuilder text = new StringBuilder(256);
        List<Object> parameters = new ArrayList<>();
        for (Object part : parts) {
            if (part instanceof Sql sql) {
                text.append(sql.text);
                sql.parameters.forEach(parameters::add);
            } else {
                text.append(part);
            }
        }
        return new Sql(text.toString(), parameters);
    }

    static Sql join(String separator, List<Sql> parts) {
        Object[] separated = new Object[2 * parts.size()];
        for (int i = 0; i < parts.size(); i++) {
            separated[2 * i] = i == 0 ? "" : separator;
            separated[2 * i + 1] = parts.get(i);
        }
        return parts.size() == 1 ? parts.get(0) : concat(separated);
    }

    /** Whether the statement can fire triggers. It must not start with WITH. */
    boolean isWrite() {
        return text.startsWith("INSERT") || text.startsWith("UPDATE") || text.startsWith("DELETE");
    }

    /** The result does not depend on {@code standard_conforming_strings}. */
    static String literal(String value) {
        return value.contains("\\") ? " E" + quote(value.replace("\\", "\\\\"), "'") : quote(value, "'");
    }

    static String identifier(String name) {
        return quote(name, "\"");
    }

    private static String quote(String text, String quote) {
        if (text.indexOf(0) >= 0) {
            throw Code.BadValue.error("names must not contain the character NUL");
        }
        return quote + text.replace(quote, quote + quote) + quote;
    }
}
