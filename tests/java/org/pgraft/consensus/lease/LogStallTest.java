package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.Follower;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.runtime.Fake;

/** Entry 8 of the leader, node 1, waits for its disk. Times are in milliseconds. */
final class LogStallTest {
    private static final long NEVER = Long.MAX_VALUE;

    private final List<Integer> transfers = new ArrayList<>();
    private final LogStall stall = new LogStall(1000, 10_000);
    private long now;

    @BeforeEach
    void receiveTransfers() {
        stall.onSlowDisk(transfers::add);
    }

    private Follower follower(int node, long fsync) {
        return new Follower(new Member(node, "host:" + node), now >= fsync ? 8 : 7, 9, 0);
    }

    /** Returns whether the leader loses its lease. The arguments are the durations of the fsyncs of the three nodes. */
    private boolean losesLease(long own, long second, long third) {
        final LogReader log = Fake.of(LogReader.class, (method, arguments) -> method.equals("lastIndex") ? 8L : 7L);
        final RaftGroup raft = Fake.of(
                RaftGroup.class,
                (method, arguments) -> method.equals("followers")
                        ? List.of(follower(2, second), follower(3, third))
                        : List.of(Set.of(1, 2, 3)));
        boolean stalled = false;
        for (; now < own; now += 100) {
            stalled |= stall.stalled(raft, log, TimeUnit.MILLISECONDS.toNanos(now));
        }
        return stalled;
    }

    @Test
    void when_only_the_disk_of_the_leader_is_slow_then_it_hands_over_once() {
        assertFalse(losesLease(2000, 5, 5));
        assertEquals(1, transfers.size());
    }

    @Test
    void when_the_fsync_ends_within_the_timeout_then_the_leader_stays() {
        assertFalse(losesLease(1000, 5, 5));
        assertEquals(List.of(), transfers);
    }

    @Test
    void when_the_others_are_almost_as_slow_then_the_leader_stays_and_keeps_its_lease() {
        assertFalse(losesLease(1200, 900, 900));
        assertEquals(List.of(), transfers);
    }

    @Test
    void when_each_majority_needs_the_slow_disk_then_the_leader_stays_and_keeps_its_lease() {
        assertFalse(losesLease(1200, 5, NEVER));
        assertEquals(List.of(), transfers);
    }

    @Test
    void when_the_disk_hangs_then_the_leader_loses_its_lease() {
        assertTrue(losesLease(6000, NEVER, NEVER));
    }

    @Test
    void when_the_leader_is_on_the_primary_then_it_hands_over_only_if_its_disk_seems_to_hang() {
        stall.observe(() -> true, () -> false);

        assertFalse(losesLease(3500, 5, 5));
        assertEquals(List.of(), transfers);
        assertFalse(losesLease(4500, 5, 5));
        assertEquals(1, transfers.size());
    }

    @Test
    void when_the_disk_of_the_primary_is_busy_then_its_node_leads_for_minutes_but_not_for_ever() {
        stall.observe(() -> true, () -> true);

        assertFalse(losesLease(120_000, 5, 5));
        assertEquals(List.of(), transfers);
        assertTrue(losesLease(200_000, 5, 5));
    }
}
