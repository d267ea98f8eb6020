package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** Checks that only one client holds a lock at a time, and that fencing tokens increase. */
final class LockChecker {
    private LockChecker() {}

    static List<Violation> check(List<LockInterval> intervals) {
        List<LockInterval> sorted = intervals.stream()
                .sorted(Comparator.comparingLong(LockInterval::from))
                .toList();
        List<Violation> violations = new ArrayList<>();
        // the interval that ends last, among those that started earlier
        LockInterval last = null;
        for (LockInterval interval : sorted) {
            if (last != null && interval.from() < last.until()) {
                violations.add(new Violation(
                        "lock",
                        last + " held the lock for another " + (last.until() - interval.from()) / 1_000_000
                                + " ms when " + interval + " got it"));
            }
            if (last != null && interval.token() <= last.token()) {
                violations.add(new Violation("lock", interval + " came after " + last));
            }
            if (last == null || interval.until() > last.until()) {
                last = interval;
            }
        }
        return violations;
    }
}
