package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.harness.LeaseInterval;

/**
 * Collects the leader leases of all nodes. They are read repeatedly, because a server loses its history when it
 * restarts. All times are converted to the clock of the machine. Thread-safe.
 */
final class LeaseHistory {
    private final Map<List<Long>, LeaseInterval> leases = new HashMap<>();

    /**
     * Adds or updates a lease.
     *
     * @param running whether the lease has not ended. It may still end early, so only the time until the reading counts
     * @param readAt when the node was read, in nanoseconds of CLOCK_BOOTTIME
     */
    synchronized void add(LeaseInterval lease, boolean running, long readAt) {
        long until = running ? Math.max(lease.from(), Math.min(lease.until(), readAt)) : lease.until();
        leases.put(
                List.of((long) lease.node(), lease.from()),
                new LeaseInterval(lease.node(), lease.term(), lease.from(), until));
    }

    /** Finds overlapping leases of different nodes. */
    synchronized List<Violation> check() {
        List<Violation> violations = new ArrayList<>();
        for (LeaseInterval one : leases.values()) {
            for (LeaseInterval other : leases.values()) {
                if (one.node() < other.node() && one.from() < other.until() && other.from() < one.until()) {
                    violations.add(new Violation(
                            "lease", "two nodes held the leader lease at the same time: " + one + " and " + other));
                }
            }
        }
        return violations;
    }
}
