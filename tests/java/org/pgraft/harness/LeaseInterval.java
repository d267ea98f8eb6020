package org.pgraft.harness;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Assertions;

/**
 * An interval in which a node held the leader lease, as recorded by that node. All nodes of a test run on one machine
 * and share CLOCK_BOOTTIME, so intervals of different nodes can be compared.
 *
 * @param node the node id
 * @param term the Raft term
 * @param from start in nanoseconds of CLOCK_BOOTTIME, inclusive
 * @param until end, exclusive
 */
public record LeaseInterval(int node, long term, long from, long until) {
    /** The intervals of one node, oldest first. */
    public static List<LeaseInterval> history(TestNode node) throws SQLException {
        List<LeaseInterval> leases = new ArrayList<>();
        for (List<String> row :
                node.rows("SELECT node_id, term, from_ns, until_ns FROM pgraft_leader_lease_history()")) {
            leases.add(new LeaseInterval(
                    Integer.parseInt(row.get(0)),
                    Long.parseLong(row.get(1)),
                    Long.parseLong(row.get(2)),
                    Long.parseLong(row.get(3))));
        }
        leases.sort(Comparator.comparingLong(LeaseInterval::from));
        return leases;
    }

    /** Asserts that the intervals of different nodes do not overlap. Returns all intervals, ordered by time. */
    public static List<LeaseInterval> assertDisjoint(List<TestNode> nodes) throws SQLException {
        List<LeaseInterval> all = new ArrayList<>();
        for (TestNode node : nodes) {
            all.addAll(history(node));
        }
        all.sort(Comparator.comparingLong(LeaseInterval::from));
        for (LeaseInterval one : all) {
            Assertions.assertTrue(one.from <= one.until, () -> "the interval ends before it starts: " + one);
            for (LeaseInterval other : all) {
                if (one.node < other.node) {
                    Assertions.assertTrue(
                            one.until <= other.from || other.until <= one.from,
                            () -> "two nodes held the leader lease at the same time: " + one + " and " + other);
                }
            }
        }
        return all;
    }
}
