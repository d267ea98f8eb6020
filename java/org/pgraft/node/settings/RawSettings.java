package org.pgraft.node.settings;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The settings as {@code native/worker/engine_settings.c} passes them: {@code name=value}, without the prefix
 * {@code pgraft.}; times in milliseconds, sizes in bytes, booleans as {@code on} or {@code off}. PostgreSQL has already
 * applied the defaults and checked types and ranges. Immutable.
 */
final class RawSettings {
    private final Map<String, String> values = new HashMap<>();

    RawSettings(List<String> settings) {
        for (String setting : settings) {
            final int equals = setting.indexOf('=');
            values.put(setting.substring(0, equals), setting.substring(equals + 1));
        }
    }

    Stream<String> lines() {
        return values.keySet().stream().map(name -> name + "=" + values.get(name));
    }

    String text(String name) {
        final String value = values.get(name);
        if (value == null) {
            throw new IllegalArgumentException("pgraft." + name + " is missing in native/guc.c");
        }
        return value;
    }

    int integer(String name) {
        return Math.toIntExact(number(name));
    }

    long number(String name) {
        return Long.parseLong(text(name));
    }

    boolean on(String name) {
        return text(name).equals("on");
    }
}
