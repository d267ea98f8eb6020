package org.pgraft.chaos.database;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.pgraft.chaos.Operation.Outcome;
import org.pgraft.chaos.Violation;
import org.pgraft.chaos.database.Transaction.Kind;
import org.pgraft.chaos.database.Transaction.Source;

/** Tests the checks of the database part of "make chaos". */
final class TransactionCheckerTest {
    private static final Source FIRST = new Source("n1", 2);
    private static final Source SECOND = new Source("n2", 3);
    private static final Source STANDBY = new Source("n3", 0);

    private static Transaction insert(int number, Outcome outcome, Source source, long invoked, long returned) {
        return new Transaction(1, Kind.INSERT, number, 0, invoked, returned, outcome, source, "");
    }

    private static Transaction append(int number, long invoked, long returned) {
        return new Transaction(1, Kind.APPEND, number, 1, invoked, returned, Outcome.OK, FIRST, "");
    }

    private static Transaction read(Kind kind, String result, Source source, long invoked) {
        return new Transaction(1, kind, 0, 1, invoked, invoked + 1, Outcome.OK, source, result);
    }

    private static Contents numbers(Integer... numbers) {
        return new Contents(Set.of(numbers), Set.of(), Map.of(1, List.of()), List.of());
    }

    private static Contents list(Integer... numbers) {
        return new Contents(Set.of(numbers), Set.of(numbers), Map.of(1, List.of(numbers)), List.of());
    }

    /** Returns the names of the checks that report a violation. */
    private static Set<String> check(Contents end, Transaction... history) {
        return TransactionChecker.check(List.of(history), end).stream()
                .map(Violation::check)
                .collect(Collectors.toSet());
    }

    @Test
    void when_an_acknowledged_commit_is_missing_then_it_is_reported() {
        assertEquals(Set.of(), check(numbers(1), insert(1, Outcome.OK, FIRST, 0, 1)));
        assertEquals(Set.of("acknowledged commits"), check(numbers(), insert(1, Outcome.OK, FIRST, 0, 1)));
    }

    @Test
    void when_a_rejected_commit_took_effect_then_it_is_reported() {
        assertEquals(Set.of(), check(numbers(), insert(1, Outcome.FAILED, FIRST, 0, 1)));
        assertEquals(Set.of("rejected commits"), check(numbers(1), insert(1, Outcome.FAILED, FIRST, 0, 1)));
    }

    @Test
    void when_the_outcome_is_unknown_then_the_commit_may_be_missing_or_not() {
        assertEquals(Set.of(), check(numbers(), insert(1, Outcome.UNKNOWN, FIRST, 0, 1)));
        assertEquals(Set.of(), check(numbers(1), insert(1, Outcome.UNKNOWN, FIRST, 0, 1)));
    }

    @Test
    void when_a_sum_changes_then_it_is_reported() {
        assertEquals(Set.of(), check(numbers(), read(Kind.READ_SUM, "1000", STANDBY, 0)));
        assertEquals(Set.of("sums"), check(numbers(), read(Kind.READ_SUM, "990", STANDBY, 0)));
        assertEquals(Set.of("sums"), check(new Contents(Set.of(), Set.of(), Map.of(), List.of("account 1: 90"))));
    }

    @Test
    void when_the_primary_returned_numbers_that_are_lost_later_then_it_is_reported() {
        assertEquals(Set.of(), check(list(1, 2), read(Kind.READ_LIST, "{1}", FIRST, 0)));
        assertEquals(Set.of("lists"), check(list(1, 2), read(Kind.READ_LIST, "{1,3}", FIRST, 0)));
        assertEquals(Set.of("lists"), check(list(1, 2), read(Kind.READ_LIST, "{2}", FIRST, 0)));
        assertEquals(Set.of("lists"), check(list(12), read(Kind.READ_LIST, "{1}", FIRST, 0)));
        assertEquals(Set.of(), check(list(1, 2), read(Kind.READ_LIST, "{1,3}", STANDBY, 0)));
    }

    @Test
    void when_the_primary_misses_an_earlier_commit_then_the_stale_read_is_reported() {
        assertEquals(Set.of(), check(list(1), append(1, 0, 5), read(Kind.READ_LIST, "{}", FIRST, 4)));
        assertEquals(Set.of("stale reads"), check(list(1), append(1, 0, 5), read(Kind.READ_LIST, "{}", FIRST, 6)));
        assertEquals(Set.of(), check(list(1), append(1, 0, 5), read(Kind.READ_LIST, "{}", STANDBY, 6)));
    }

    @Test
    void when_a_transaction_took_effect_only_in_part_or_twice_then_it_is_reported() {
        assertEquals(Set.of("lists"), check(new Contents(Set.of(1), Set.of(1), Map.of(1, List.of()), List.of())));
        assertEquals(Set.of("lists"), check(new Contents(Set.of(1), Set.of(), Map.of(1, List.of(1)), List.of())));
        assertEquals(
                Set.of("lists"),
                check(new Contents(Set.of(1), Set.of(1), Map.of(1, List.of(1), 2, List.of(1)), List.of())));
    }

    @Test
    void when_two_primaries_answer_then_it_is_reported() {
        assertEquals(
                Set.of(),
                check(numbers(1, 2), insert(1, Outcome.OK, FIRST, 0, 9), insert(2, Outcome.OK, SECOND, 1, 2)));
        assertEquals(
                Set.of("primaries"),
                check(numbers(1, 2), insert(1, Outcome.OK, FIRST, 3, 9), insert(2, Outcome.OK, SECOND, 1, 2)));
        assertEquals(
                Set.of("primaries"),
                check(
                        numbers(1, 2),
                        insert(1, Outcome.OK, FIRST, 0, 1),
                        insert(2, Outcome.OK, new Source("n3", 2), 2, 3)));
    }
}
