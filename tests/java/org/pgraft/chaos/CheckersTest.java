package org.pgraft.chaos;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.chaos.Histories.failedPut;
import static org.pgraft.chaos.Histories.get;
import static org.pgraft.chaos.Histories.put;
import static org.pgraft.chaos.Histories.revision;
import static org.pgraft.chaos.Histories.set;
import static org.pgraft.chaos.Histories.unknownPut;
import static org.pgraft.chaos.Histories.unknownSet;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.LeaseInterval;

/** Tests all checkers except {@link RegisterChecker}. */
final class CheckersTest {
    @Test
    void when_a_later_write_has_a_lower_revision_then_it_is_reported() {
        assertEquals(
                0,
                RevisionChecker.check(List.of(revision(1, 0, 1), revision(2, 2, 3), revision(7, 4, 5)))
                        .size());
        assertEquals(
                0,
                RevisionChecker.check(List.of(revision(2, 0, 5), revision(1, 1, 4)))
                        .size());
        assertEquals(
                1,
                RevisionChecker.check(List.of(revision(2, 0, 1), revision(1, 2, 3)))
                        .size());
        assertEquals(
                1,
                RevisionChecker.check(List.of(revision(3, 0, 1), revision(1, 10, 30), revision(2, 5, 20))).stream()
                        .filter(violation -> violation.what().contains("lower"))
                        .count());
    }

    @Test
    void when_two_writes_have_the_same_revision_then_it_is_reported() {
        assertEquals(
                1,
                RevisionChecker.check(List.of(revision(1, 0, 5), revision(1, 1, 4)))
                        .size());
    }

    @Test
    void when_two_clients_hold_a_lock_or_tokens_decrease_then_it_is_reported() {
        LockInterval first = new LockInterval(1, 10, 0, 100);
        assertEquals(
                1,
                LockChecker.check(List.of(first, new LockInterval(2, 11, 100, 200), new LockInterval(1, 12, 150, 160)))
                        .size());
        assertEquals(
                0,
                LockChecker.check(List.of(new LockInterval(2, 11, 100, 200), first))
                        .size());
        assertEquals(
                1,
                LockChecker.check(List.of(first, new LockInterval(2, 11, 99, 200)))
                        .size());
        assertEquals(
                1,
                LockChecker.check(List.of(first, new LockInterval(2, 9, 100, 200)))
                        .size());
    }

    @Test
    void when_a_watch_misses_repeats_or_reorders_a_change_then_it_is_reported() {
        Watcher.Change one = new Watcher.Change(1, "key", "a");
        Watcher.Change two = new Watcher.Change(2, "key", null);
        List<Operation> history = List.of(revision(1, 0, 1));
        Watcher.Change put =
                new Watcher.Change(1, history.get(0).key(), history.get(0).value());
        assertEquals(
                0,
                WatchChecker.check(Map.of("n1", List.of(put, two)), history, "f")
                        .size());
        assertEquals(
                1, WatchChecker.check(Map.of("n1", List.of(two)), history, "f").size());
        assertEquals(
                1,
                WatchChecker.check(Map.of("n1", List.of(one, two), "n2", List.of(one)), List.of(), "f")
                        .size());
        assertEquals(
                1,
                WatchChecker.check(Map.of("n1", List.of(one, one)), List.of(), "f")
                        .size());
        assertEquals(
                1,
                WatchChecker.check(Map.of("n1", List.of(two, one)), List.of(), "f")
                        .size());
    }

    @Test
    void when_a_smaller_token_is_written_after_a_greater_one_then_it_is_reported() {
        Watcher.Change five = new Watcher.Change(1, "f", "5");
        assertEquals(
                0,
                WatchChecker.check(Map.of("n1", List.of(five, new Watcher.Change(2, "f", "5"))), List.of(), "f")
                        .size());
        assertEquals(
                1,
                WatchChecker.check(Map.of("n1", List.of(five, new Watcher.Change(2, "f", "4"))), List.of(), "f")
                        .size());
    }

    @Test
    void when_a_node_votes_twice_in_a_term_then_it_is_reported() {
        Candidate.Response granted = new Candidate.Response(true, 7);
        Candidate.Response refused = new Candidate.Response(false, 7);
        assertEquals(0, VoteChecker.check("n1", 7, granted, refused).size());
        assertEquals(0, VoteChecker.check("n1", 7, refused, granted).size());
        assertEquals(1, VoteChecker.check("n1", 7, granted, granted).size());
    }

    @Test
    void when_an_acknowledged_write_is_lost_or_a_failed_one_appears_then_it_is_reported() {
        assertEquals(0, lostWrites(List.of(put("a", 0, 1)), Map.of("key", "a")));
        assertEquals(1, lostWrites(List.of(put("a", 0, 1)), Map.of()));
        assertEquals(1, lostWrites(List.of(put("a", 0, 1)), Map.of("key", "b")));
        assertEquals(0, lostWrites(List.of(unknownPut("a", 0)), Map.of()));
        assertEquals(0, lostWrites(List.of(unknownPut("a", 0)), Map.of("key", "a")));
        assertEquals(0, lostWrites(List.of(failedPut("a", 0)), Map.of()));
        assertEquals(1, lostWrites(List.of(failedPut("a", 0)), Map.of("key", "a")));
    }

    @Test
    void when_one_node_lost_a_write_then_it_is_reported() {
        assertEquals(
                1,
                AcknowledgedWritesChecker.check(
                                List.of(put("a", 0, 1)), Map.of("n1", Map.of("key", "a"), "n2", Map.of()))
                        .size());
    }

    @Test
    void when_a_counter_differs_from_the_acknowledged_increments_then_it_is_reported() {
        List<Operation> history = List.of(
                get(null, 0, 1),
                set(null, "1", true, 2, 3),
                set("1", "2", true, 4, 5),
                set("1", "2", false, 4, 6),
                unknownSet("2", "3", 7));
        assertEquals(1, CounterChecker.check(history, null).size());
        assertEquals(1, CounterChecker.check(history, "1").size());
        assertEquals(0, CounterChecker.check(history, "2").size());
        assertEquals(0, CounterChecker.check(history, "3").size());
        assertEquals(1, CounterChecker.check(history, "4").size());
        assertEquals(0, CounterChecker.check(List.of(), null).size());
    }

    @Test
    void when_term_or_revision_decrease_without_a_restart_then_it_is_reported() {
        assertEquals(
                0,
                ProgressChecker.check(List.of(new StatusSample(1, "a", 0, 1, 5), new StatusSample(1, "a", 1, 2, 5)))
                        .size());
        assertEquals(
                1,
                ProgressChecker.check(List.of(new StatusSample(1, "a", 0, 2, 5), new StatusSample(1, "a", 1, 1, 5)))
                        .size());
        assertEquals(
                1,
                ProgressChecker.check(List.of(new StatusSample(1, "a", 0, 1, 5), new StatusSample(1, "a", 1, 2, 4)))
                        .size());
        assertEquals(
                0,
                ProgressChecker.check(List.of(new StatusSample(1, "a", 0, 1, 5), new StatusSample(1, "b", 1, 1, 4)))
                        .size());
        assertEquals(
                0,
                ProgressChecker.check(List.of(new StatusSample(1, "a", 0, 1, 5), new StatusSample(2, "a", 1, 1, 4)))
                        .size());
    }

    @Test
    void when_leases_of_different_nodes_overlap_then_it_is_reported() {
        LeaseHistory history = new LeaseHistory();
        history.add(new LeaseInterval(1, 1, 10, 20), false, 30);
        history.add(new LeaseInterval(2, 2, 20, 30), false, 30);
        assertEquals(0, history.check().size());
        history.add(new LeaseInterval(3, 3, 29, 40), false, 50);
        assertEquals(1, history.check().size());
    }

    @Test
    void when_a_lease_has_not_ended_then_it_counts_until_its_last_reading() {
        LeaseHistory history = new LeaseHistory();
        history.add(new LeaseInterval(1, 1, 10, 100), true, 20);
        history.add(new LeaseInterval(2, 2, 25, 90), false, 95);
        assertEquals(0, history.check().size());
        history.add(new LeaseInterval(1, 1, 10, 100), true, 30);
        assertEquals(1, history.check().size());
        // the lease ended early
        history.add(new LeaseInterval(1, 1, 10, 22), false, 95);
        assertEquals(0, history.check().size());
    }

    @Test
    void when_a_log_has_panics_or_unexpected_crashes_then_they_are_reported() {
        String crash = "LOG:  server process (PID 1) was terminated by signal 11: Segmentation fault";
        assertEquals(
                0, LogChecker.check("n1", "LOG:  checkpoint complete\n", false).size());
        assertEquals(1, LogChecker.check("n1", crash + "\n", false).size());
        assertEquals(0, LogChecker.check("n1", crash + "\n", true).size());
        assertEquals(
                2,
                LogChecker.check("n1", "PANIC:  no\nLOG:  yes\nTRAP: FailedAssertion\n", true)
                        .size());
    }

    private static int lostWrites(List<Operation> history, Map<String, String> store) {
        return AcknowledgedWritesChecker.check(history, Map.of("n1", store)).size();
    }
}
