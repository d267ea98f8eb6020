package org.pgraft.chaos;

import java.util.List;

/** Checks that a counter was incremented exactly once for each acknowledged compare-and-set. */
final class CounterChecker {
    private CounterChecker() {}

    /**
     * @param history operations on the counter
     * @param last final value; null if the key does not exist
     */
    static List<Violation> check(List<Operation> history, String last) {
        List<Operation> increments = history.stream()
                .filter(operation -> operation.kind() == Operation.Kind.COMPARE_AND_SET)
                .toList();
        long acknowledged = increments.stream()
                .filter(increment -> increment.ok() && "t".equals(increment.result()))
                .count();
        long unknown = increments.stream().filter(Operation::unknown).count();
        long count = last == null ? 0 : Long.parseLong(last);
        if (acknowledged <= count && count <= acknowledged + unknown) {
            return List.of();
        }
        return List.of(new Violation(
                "counter",
                "value " + count + " after " + acknowledged + " acknowledged increments and " + unknown
                        + " of unknown outcome"));
    }
}
