package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Each voter has confirmed a message that was sent at ten times its id, and no lower term since its id. */
final class ConfirmationsTest {
    private final Confirmations confirmations = new Confirmations();

    private void answer(int... voters) {
        for (int voter : voters) {
            confirmations.answered(voter, 10 * voter, voter);
        }
    }

    private void assertTimes(long confirmed, long earlier, List<Set<Integer>> configurations) {
        assertEquals(confirmed, confirmations.confirmedNanos(configurations));
        assertEquals(earlier, confirmations.earlierNanos(configurations));
    }

    @Test
    void when_voters_have_confirmed_different_messages_then_the_time_is_that_of_the_best_majority() {
        answer(1, 2, 3, 4, 5);
        assertTimes(10, 1, List.of(Set.of(1)));
        assertTimes(10, 2, List.of(Set.of(1, 2)));
        assertTimes(20, 2, List.of(Set.of(1, 2, 3)));
        assertTimes(20, 3, List.of(Set.of(1, 2, 3, 4)));
        assertTimes(30, 3, List.of(Set.of(1, 2, 3, 4, 5)));
    }

    @Test
    void when_there_are_two_configurations_then_both_need_a_majority() {
        answer(1, 2, 3, 4);
        assertTimes(20, 3, List.of(Set.of(1, 2, 3), Set.of(2, 3, 4)));
        assertNoMajority(List.of(Set.of(1, 2, 3), Set.of(4, 5, 6)));
    }

    private void assertNoMajority(List<Set<Integer>> configurations) {
        assertTrue(confirmations.confirmedNanos(configurations) + 1000 < 0);
        assertTrue(confirmations.earlierNanos(configurations) + 1000 > 1000);
    }

    @Test
    void when_too_few_voters_have_confirmed_then_no_time_is_reached() {
        assertNoMajority(List.of());
        answer(1);
        assertNoMajority(List.of(Set.of(1, 2)));
        answer(2);
        assertNoMajority(List.of(Set.of(1, 2, 3, 4)));
    }

    @Test
    void when_a_voter_has_not_answered_a_lease_request_then_its_responses_to_log_messages_do_not_count() {
        confirmations.responded(1, 0, 50);
        assertFalse(confirmations.takeResponded(1));
        assertNoMajority(List.of(Set.of(1)));

        answer(1);
        confirmations.responded(1, 0, 50);
        assertTimes(50, 1, List.of(Set.of(1)));
        assertTrue(confirmations.takeResponded(1));
        assertFalse(confirmations.takeResponded(1), "since the last call");

        confirmations.remove(1);
        confirmations.responded(1, 0, 60);
        assertNoMajority(List.of(Set.of(1)));
    }

    /** Another server may have been started at the address of the voter. */
    @Test
    void when_a_voter_was_connected_again_then_its_responses_count_after_it_has_answered_a_lease_request() {
        answer(1);
        confirmations.responded(1, 40, 50);
        assertFalse(confirmations.takeResponded(1));
        assertTimes(10, 1, List.of(Set.of(1)));

        confirmations.answered(1, 40, 1);
        confirmations.responded(1, 40, 50);
        assertTimes(50, 1, List.of(Set.of(1)));
    }

    @Test
    void when_responses_arrive_in_another_order_then_the_latest_message_counts() {
        answer(1);
        confirmations.responded(1, 0, 50);
        confirmations.responded(1, 0, 40);
        assertTimes(50, 1, List.of(Set.of(1)));
    }
}
