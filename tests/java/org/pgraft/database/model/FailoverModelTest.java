package org.pgraft.database.model;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the rules of failover: no acknowledged commit is lost, and the cluster always gets a primary again. */
@Tag("slow")
@Tag("simulation")
final class FailoverModelTest {
    private static final int RUNS = 500;
    private static final int PRIORITY_CHANGES = 2;

    /** Violations that need many steps in the right order, and the first seeds that are worth trying. */
    private static final Map<String, Integer> RARE = Map.of(
            "a primary counts by a quorum that an earlier change removes", 25_000,
            "clients are admitted before the end of recovery is replicated", 47_000,
            "an inconsistent copy joins a quorum", 299_000);

    @Test
    void when_every_order_of_events_is_tried_then_no_commit_is_lost() {
        assertTrue(
                new ExhaustiveSearch(new Mechanisms(), new Bounds(3, 1, false, 3, 2, 0, 0, false, 0)).run() > 10_000);
    }

    @Test
    void when_an_operator_excludes_a_server_at_any_time_then_no_commit_is_lost() {
        assertTrue(
                new ExhaustiveSearch(new Mechanisms(), new Bounds(3, 1, false, 3, 2, 0, 1, false, 0)).run() > 50_000);
    }

    @Test
    void when_the_first_primary_does_not_wait_for_standbys_then_the_commits_of_the_next_ones_are_kept() {
        assertTrue(new ExhaustiveSearch(new Mechanisms(), new Bounds(3, 1, false, 3, 2, 0, 0, true, 0)).run() > 50_000);
    }

    /** A witness takes no step here. It only lets the other servers change the replicated state without each other. */
    @Test
    void when_one_of_two_servers_fails_and_returns_then_no_commit_is_lost() {
        assertTrue(
                new ExhaustiveSearch(new Mechanisms(), new Bounds(2, 1, false, 3, 3, 2, 0, false, 0)).run() > 50_000);
    }

    @Test
    void when_the_files_of_any_server_go_back_in_time_then_no_commit_is_lost() {
        assertTrue(
                new ExhaustiveSearch(new Mechanisms(), new Bounds(3, 1, false, 2, 3, 0, 0, false, 1)).run() > 10_000);
        assertTrue(
                new ExhaustiveSearch(new Mechanisms(), new Bounds(2, 1, false, 3, 3, 1, 0, false, 1)).run() > 10_000);
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void when_several_servers_are_restored_then_no_commit_is_lost_and_enough_others_elect_a_primary(int nodes) {
        for (int seed = 0; seed < RUNS / 2; seed++) {
            new RandomRun(seed, new Mechanisms(), nodes, nodes / 2, 0, false)
                    .withRestores(1 + seed % nodes)
                    .run();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void when_events_happen_in_random_order_then_no_commit_is_lost_and_a_primary_returns(int nodes) {
        for (int seed = 0; seed < RUNS; seed++) {
            new RandomRun(seed, new Mechanisms(), nodes, nodes / 2, 0, false).run();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void when_operators_exclude_servers_from_elections_then_no_commit_is_lost(int nodes) {
        for (int seed = 0; seed < RUNS; seed++) {
            new RandomRun(seed, new Mechanisms(), nodes, nodes / 2, PRIORITY_CHANGES, false).run();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void when_some_commits_do_not_wait_for_standbys_then_no_other_commit_is_lost(int nodes) {
        for (int seed = 0; seed < RUNS; seed++) {
            new RandomRun(seed, new Mechanisms(), nodes, nodes / 2, 0, true).run();
        }
    }

    static Stream<String> mutations() {
        return Mutations.all().keySet().stream();
    }

    @ParameterizedTest
    @MethodSource("mutations")
    void when_a_rule_is_broken_then_the_model_detects_it(String broken) {
        final Mechanisms rules = Mutations.all().get(broken);
        final int first = RARE.getOrDefault(broken, 0);
        final int priorityChanges = Mutations.OF_PRIORITIES.contains(broken) ? PRIORITY_CHANGES : 0;
        final boolean asynchronous = broken.equals(Mutations.UNKNOWN_LOSS);
        final int restores = broken.equals(Mutations.OUTDATED_COUNTS) ? 1 : 0;
        assertThrows(Violation.class, () -> {
            for (int seed = first; seed < first + 20 * RUNS; seed++) {
                new RandomRun(seed, rules, 3, 1, priorityChanges, asynchronous)
                        .withRestores(restores)
                        .run();
            }
        });
    }
}
