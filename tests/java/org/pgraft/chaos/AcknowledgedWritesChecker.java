package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks the local store of every node at the end of a round: acknowledged writes must be there, failed writes must
 * not.
 */
final class AcknowledgedWritesChecker {
    private AcknowledgedWritesChecker() {}

    /**
     * @param history operations on keys that are written once
     * @param stores content of each store, by node name
     */
    static List<Violation> check(List<Operation> history, Map<String, Map<String, String>> stores) {
        List<Violation> violations = new ArrayList<>();
        long beginning = history.stream().mapToLong(Operation::invoked).min().orElse(0);
        new TreeMap<>(stores).forEach((node, store) -> {
            for (Operation put : history) {
                String found = store.get(put.key());
                boolean valid = switch (put.outcome()) {
                    case OK -> put.value().equals(found);
                    case FAILED -> found == null;
                    case UNKNOWN -> found == null || found.equals(put.value());
                };
                if (!valid) {
                    violations.add(new Violation(
                            "acknowledged writes", node + " has " + found + " after\n  " + put.describe(beginning)));
                }
            }
        });
        return violations;
    }
}
