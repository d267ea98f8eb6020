package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.pgraft.chaos.Operation.Outcome;
import org.pgraft.harness.Session;

/**
 * The configurations of a round, as the history of the cluster shows them.
 *
 * @param versions the values of each version, from the one with which the round has begun
 */
record ConfigHistory(NavigableMap<Long, Map<String, String>> versions) {
    /** Two settings that always change together. They have no unit, and no effect on the clients. */
    static final List<String> PAIR = List.of("geqo_generations", "geqo_pool_size");

    /**
     * A change that an operator requests.
     *
     * @param revertTo empty if it builds on the current version
     * @param settings an empty value resets a setting
     */
    record Change(OptionalLong revertTo, Map<String, String> settings) {
        static Change of(Map<String, String> settings) {
            return new Change(OptionalLong.empty(), settings);
        }

        static Change revert(long version) {
            return new Change(OptionalLong.of(version), Map.of());
        }
    }

    /** @param answer the version if the change was acknowledged, otherwise the error */
    record Call(Change change, Outcome outcome, String answer) {}

    /** Reads the current version. No change may be in progress. */
    static ConfigHistory begin(Session session) throws SQLException {
        Map<String, String> values = new TreeMap<>();
        session.rows("SELECT name, cluster_value FROM pgraft_config() WHERE cluster_value IS NOT NULL")
                .forEach(row -> values.put(row.get(0), row.get(1)));
        return new ConfigHistory(new TreeMap<>(
                Map.of(session.number("SELECT coalesce(max(version), 0) FROM pgraft_config_history()"), values)));
    }

    /** Returns this history with all later versions. */
    ConfigHistory continued(Session session) throws SQLException {
        NavigableMap<Long, Map<String, String>> all = new TreeMap<>(versions);
        for (List<String> row : session.rows(
                "SELECT version, name, new_value FROM pgraft_config_history() WHERE version > ? ORDER BY version",
                versions.lastKey())) {
            Map<String, String> values = new TreeMap<>(all.lastEntry().getValue());
            values.compute(row.get(1), (name, old) -> row.get(2));
            all.put(Long.parseLong(row.get(0)), values);
        }
        return new ConfigHistory(all);
    }

    /** Describes each contradiction between the versions and the answers that the operators have received. */
    List<String> contradictions(Collection<Call> calls) {
        List<String> found = new ArrayList<>();
        for (Call call : calls) {
            if (call.outcome() == Outcome.OK) {
                // A change without effect returns the current version.
                Map<String, String> values = versions.get(Long.parseLong(call.answer()));
                if (values == null || !values.equals(apply(call.change(), values))) {
                    found.add("an acknowledged change is missing: " + call);
                }
            }
        }
        versions.tailMap(versions.firstKey(), false).forEach((version, values) -> {
            if (!Objects.equals(values.get(PAIR.get(0)), values.get(PAIR.get(1)))) {
                found.add("version " + version + " has a part of an atomic change: " + values);
            } else if (calls.stream().noneMatch(call -> explains(call, version))) {
                found.add("version " + version + " was refused or never requested: " + values);
            }
        });
        return found;
    }

    private boolean explains(Call call, long version) {
        return (call.outcome() == Outcome.UNKNOWN || call.answer().equals(Long.toString(version)))
                && versions.get(version)
                        .equals(apply(
                                call.change(), versions.lowerEntry(version).getValue()));
    }

    private Map<String, String> apply(Change change, Map<String, String> before) {
        Map<String, String> after = new TreeMap<>(
                change.revertTo().isPresent()
                        ? versions.getOrDefault(change.revertTo().getAsLong(), Map.of())
                        : before);
        after.putAll(change.settings());
        after.values().removeIf(String::isEmpty);
        return after;
    }
}
