package org.pgraft.worker.shmem;

import java.util.Arrays;
import java.util.Locale;

/** Finds the numbers in {@link Headers} by their names in C. */
final class SharedHeader {
    /** The offset of {@code struct.field}. */
    int offset(String field) {
        final String[] names = field.split("\\.");
        return value("$" + names[0], names[1].toUpperCase(Locale.ROOT) + "(_INT)?");
    }

    int size(String struct) {
        return value("$" + struct, "SIZEOF");
    }

    long constant(String name) {
        return value("", name);
    }

    private static int value(String nested, String pattern) {
        try {
            return Arrays.stream(Class.forName(Headers.class.getName() + nested).getDeclaredFields())
                    .filter(field -> field.getName().matches(pattern))
                    .findFirst()
                    .orElseThrow(() -> new NoSuchFieldException(pattern))
                    .getInt(null);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException("the headers have no " + nested + " " + pattern, e);
        }
    }
}
