package org.pgraft.chaos.database;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.pgraft.chaos.Operation.Outcome;
import org.pgraft.chaos.database.ConfigHistory.Call;
import org.pgraft.chaos.database.ConfigHistory.Change;

/** The check of the configuration finds each kind of contradiction. */
final class ConfigHistoryTest {
    private static final Map<String, String> A = Map.of("a", "1");
    private static final Map<String, String> B = Map.of("b", "2");

    @Test
    void when_the_calls_explain_all_versions_then_nothing_is_reported() {
        assertEquals(
                List.of(),
                check(
                        List.of(A, Map.of(), A),
                        acknowledged(A, 1),
                        acknowledged(A, 1),
                        new Call(Change.of(Map.of("a", "")), Outcome.UNKNOWN, "timeout"),
                        new Call(Change.of(B), Outcome.UNKNOWN, "timeout"),
                        new Call(Change.revert(1), Outcome.OK, "3")));
    }

    @Test
    void when_an_acknowledged_change_is_lost_then_it_is_reported() {
        assertOnly("is missing", check(List.of(), acknowledged(A, 1)));
        assertOnly("is missing", check(List.of(B), acknowledged(A, 1), acknowledged(B, 1)));
    }

    @Test
    void when_a_change_undoes_a_concurrent_one_then_it_is_reported() {
        assertOnly("never requested", check(List.of(A, B), acknowledged(A, 1), acknowledged(B, 2)));
    }

    @Test
    void when_a_refused_change_is_stored_then_it_is_reported() {
        assertOnly("was refused", check(List.of(A), new Call(Change.of(A), Outcome.FAILED, "no leader")));
    }

    @Test
    void when_half_of_a_pair_is_stored_then_it_is_reported() {
        assertOnly("atomic", check(List.of(Map.of(ConfigHistory.PAIR.get(0), "1"))));
    }

    private static Call acknowledged(Map<String, String> settings, long version) {
        return new Call(Change.of(settings), Outcome.OK, Long.toString(version));
    }

    private static List<String> check(List<Map<String, String>> stored, Call... calls) {
        NavigableMap<Long, Map<String, String>> versions = new TreeMap<>(Map.of(0L, Map.of()));
        stored.forEach(values -> versions.put(versions.lastKey() + 1, values));
        return new ConfigHistory(versions).contradictions(List.of(calls));
    }

    private static void assertOnly(String text, List<String> found) {
        assertTrue(found.size() == 1 && found.get(0).contains(text), found::toString);
    }
}
