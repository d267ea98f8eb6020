package org.pgraft.database.config;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.pgraft.node.proto.ConfigProtos.ConfigChangeProto;
import org.pgraft.node.proto.ConfigProtos.ConfigurationProto;
import org.pgraft.node.proto.ConfigProtos.SettingProto;
import org.pgraft.node.protocol.ConfigRequest;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.ReplaceRecord;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.store.VersionedRecord;

/**
 * The replicated configuration and its history. The lines of a file with access rules are one value. Immutable.
 *
 * @param version number of changes
 * @param history the latest changes, oldest first
 */
record Configuration(long version, Map<String, String> values, List<ConfigChangeProto> history) {
    static final int CHANGES_MAX = 100;

    /** All values must fit into one message. */
    private static final int VALUES_BYTES_MAX = 60 << 10;

    /** The history must fit into one response, in which each row has two values and further columns. */
    private static final int HISTORY_BYTES_MAX = 400 << 10;

    private static final int ROW_BYTES = 128;
    private static final int SETTINGS_MAX = 1000;

    Configuration {
        values = Collections.unmodifiableMap(new TreeMap<>(values));
        history = List.copyOf(history);
    }

    static Configuration of(VersionedRecord stored) throws PgraftException {
        if (stored.version() == 0) {
            return new Configuration(0, Map.of(), List.of());
        }
        final ConfigurationProto in =
                Messages.decodeStored(stored.state(), ConfigurationProto.parser(), "configuration");
        return new Configuration(stored.version(), apply(Map.of(), in.getSettingsList()), in.getHistoryList());
    }

    /** The log entry that stores this version. */
    ReplaceRecord entry() {
        return ReplaceRecord.config(
                version,
                Messages.encode(ConfigurationProto.newBuilder()
                        .addAllSettings(settings())
                        .addAllHistory(history)));
    }

    List<SettingProto> settings() {
        return values.keySet().stream().map(this::setting).toList();
    }

    private SettingProto setting(String name) {
        final SettingProto.Builder setting = SettingProto.newBuilder().setName(name);
        return (values.containsKey(name) ? setting.setValue(values.get(name)) : setting).build();
    }

    /** Returns a copy of the values with changes. */
    static Map<String, String> apply(Map<String, String> values, List<SettingProto> changes) {
        final Map<String, String> changed = new TreeMap<>(values);
        changes.forEach(change ->
                changed.compute(change.getName(), (name, old) -> change.hasValue() ? change.getValue() : null));
        return changed;
    }

    /** The names whose values are not the same. */
    static List<String> differences(Map<String, String> one, Map<String, String> other) {
        return Stream.concat(one.keySet().stream(), other.keySet().stream())
                .filter(name -> !Objects.equals(one.get(name), other.get(name)))
                .distinct()
                .sorted()
                .toList();
    }

    /**
     * Returns the next version, or this one if nothing changes.
     *
     * @throws PgraftException if the change is not allowed on any server
     */
    Configuration with(ConfigRequest.Change change, long nowMillis) throws PgraftException {
        if (change.expected() >= 0 && change.expected() != version) {
            throw new PgraftException(
                    SqlState.WRONG_STATE,
                    "the configuration has version " + version + ", not " + change.expected(),
                    "Nothing was changed.",
                    "See pgraft.config_history for the other change.");
        }
        final Map<String, String> next = at(change.base() < 0 ? version : change.base());
        for (Map.Entry<String, Optional<String>> setting : change.settings().entrySet()) {
            next.remove(setting.getKey());
            SharedSettings.check(setting.getKey(), setting.getValue())
                    .ifPresent(value -> next.put(setting.getKey(), value));
        }
        return with(next, change.role(), nowMillis);
    }

    Configuration with(Map<String, String> next, String role, long nowMillis) throws PgraftException {
        if (next.equals(values)) {
            return this;
        }
        final List<ConfigChangeProto> changes = new ArrayList<>(history);
        changes.add(ConfigChangeProto.newBuilder()
                .setVersion(version + 1)
                .setAtMillis(nowMillis)
                .setRole(role)
                .addAllBefore(
                        differences(values, next).stream().map(this::setting).toList())
                .build());
        while (changes.size() > CHANGES_MAX
                || changes.stream()
                                .mapToInt(change -> change.getSerializedSize() + ROW_BYTES * change.getBeforeCount())
                                .sum()
                        > HISTORY_BYTES_MAX) {
            changes.remove(0);
        }
        final Configuration changed = new Configuration(version + 1, next, changes);
        if (next.size() > SETTINGS_MAX
                || ConfigurationProto.newBuilder()
                                .addAllSettings(changed.settings())
                                .build()
                                .getSerializedSize()
                        > VALUES_BYTES_MAX) {
            throw new PgraftException(
                    SqlState.LIMIT_EXCEEDED,
                    "the configuration of the cluster is too large",
                    "The limits are " + SETTINGS_MAX + " settings, and " + (VALUES_BYTES_MAX >> 10)
                            + " kB together with the access rules.",
                    "In pg_hba.conf, one line can admit a group of roles and a network.");
        }
        return changed;
    }

    private Map<String, String> at(long wanted) throws PgraftException {
        final long oldest = version - history.size();
        if (wanted < oldest || wanted > version) {
            throw new PgraftException(
                    SqlState.NO_SUCH_OBJECT,
                    "version " + wanted + " of the configuration does not exist",
                    "The versions " + oldest + " to " + version + " are available.",
                    "See pgraft.config_history.");
        }
        Map<String, String> earlier = new TreeMap<>(values);
        for (int i = history.size() - 1; i >= wanted - oldest; i--) {
            earlier = apply(earlier, history.get(i).getBeforeList());
        }
        return earlier;
    }

    /** The rows of {@code pgraft_config_history()}. */
    List<NamedRow> historyRows() {
        final List<NamedRow> rows = new ArrayList<>();
        Map<String, String> after = values;
        for (int i = history.size() - 1; i >= 0; i--) {
            final ConfigChangeProto change = history.get(i);
            final Map<String, String> before = apply(after, change.getBeforeList());
            int place = 0;
            for (String name : differences(before, after)) {
                rows.add(
                        place++,
                        new NamedRow()
                                .value("version", change.getVersion())
                                .time("changed_at", change.getAtMillis())
                                .text("role", change.getRole())
                                .value("name", name)
                                .value("old_value", before.get(name))
                                .value("new_value", after.get(name)));
            }
            after = before;
        }
        return rows;
    }
}
