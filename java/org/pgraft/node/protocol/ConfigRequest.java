package org.pgraft.node.protocol;

import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Requests for the configuration of the cluster. Immutable. */
public sealed interface ConfigRequest extends Request {

    /**
     * Checks and stores a change. Body: role, base (8), expected version (8), number of settings (2), and for each its
     * name, whether it has a value (1), and the value. Response: a {@link NamedRow} with the version, then rows with
     * messages.
     *
     * @param base the version whose values are changed; negative for the current one
     * @param expected the change fails if another version is current; negative for any
     * @param settings the new values; an empty one removes the setting
     */
    record Change(String role, long base, long expected, Map<String, Optional<String>> settings)
            implements ConfigRequest {
        static Change read(WireReader in) throws PgraftException {
            return new Change(in.text(), in.i64(), in.i64(), settings(in));
        }

        private static Map<String, Optional<String>> settings(WireReader in) throws PgraftException {
            final Map<String, Optional<String>> settings = new TreeMap<>();
            for (int left = in.u16(); left > 0; left--) {
                final String name = in.text().toLowerCase(Locale.ROOT);
                final boolean present = in.flag();
                if (settings.put(name, Optional.of(in.text()).filter(value -> present)) != null) {
                    throw new PgraftException(SqlState.BAD_ARGUMENT, "a setting is named more than once");
                }
            }
            return settings;
        }
    }

    /** Lists the settings of the members. Response: {@link NamedRow}s. */
    record Status() implements ConfigRequest {}

    /** Lists the latest changes. Response: {@link NamedRow}s. */
    record History() implements ConfigRequest {}
}
