package org.pgraft.database.config;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * A setting of this server, as {@code native/failover/settings/setting_list.c} lists it. Immutable.
 *
 * @param value the value in use
 * @param source what determines the value, now or after a restart
 * @param written the text in the configuration files
 */
record ServerSetting(String value, String source, String written, Effect effect) {
    static final String CLUSTER = "cluster";
    static final String ALTER_SYSTEM = "ALTER SYSTEM";
    static final String DEFAULT = "default";

    /** A setting that the server does not know. */
    static final ServerSetting MISSING = new ServerSetting("", DEFAULT, "", Effect.UNDEFINED);

    private static final int FIELDS = 5;

    /** When a change takes effect. */
    enum Effect {
        RELOAD,
        START,
        /** At the start, and the value has changed since. */
        PENDING,
        /** No library defines the setting. */
        UNDEFINED
    }

    /** Returns the settings by their names in lower case. */
    static Map<String, ServerSetting> parse(List<String> fields) {
        final Map<String, ServerSetting> settings = new TreeMap<>();
        for (int i = 0; i + FIELDS <= fields.size(); i += FIELDS) {
            settings.put(
                    fields.get(i).toLowerCase(Locale.ROOT),
                    new ServerSetting(
                            fields.get(i + 1),
                            fields.get(i + 2),
                            fields.get(i + 3),
                            Effect.valueOf(fields.get(i + 4))));
        }
        return settings;
    }

    boolean isPending() {
        return effect == Effect.PENDING;
    }

    boolean needsStart() {
        return effect == Effect.START || isPending();
    }

    /** @param wanted the value of the cluster; null if it has none */
    boolean differsFrom(String wanted) {
        return wanted == null ? source.equals(CLUSTER) : !source.equals(CLUSTER) || !written.equals(wanted);
    }
}
