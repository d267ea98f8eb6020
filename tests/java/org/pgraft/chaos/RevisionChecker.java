package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** Checks that revisions are unique, and that a later put has a higher revision. */
final class RevisionChecker {
    private RevisionChecker() {}

    static List<Violation> check(List<Operation> history) {
        List<Operation> puts = history.stream()
                .filter(operation -> operation.ok() && operation.kind() == Operation.Kind.PUT)
                .sorted(Comparator.comparingLong(RevisionChecker::revision))
                .toList();
        List<Violation> violations = new ArrayList<>();
        long start = history.stream().mapToLong(Operation::invoked).min().orElse(0);
        // the put that was called last, among those with lower revisions
        Operation last = null;
        for (int i = 0; i < puts.size(); i++) {
            Operation put = puts.get(i);
            if (i > 0 && revision(puts.get(i - 1)) == revision(put)) {
                violations.add(violation("two writes have the same revision", puts.get(i - 1), put, start));
            } else if (last != null && put.returned() < last.invoked()) {
                violations.add(violation("a later write has a lower revision", put, last, start));
            }
            if (last == null || put.invoked() > last.invoked()) {
                last = put;
            }
        }
        return violations;
    }

    private static long revision(Operation put) {
        return Long.parseLong(put.result());
    }

    private static Violation violation(String what, Operation one, Operation other, long start) {
        return new Violation("revisions", what + "\n  " + one.describe(start) + "\n  " + other.describe(start));
    }
}
