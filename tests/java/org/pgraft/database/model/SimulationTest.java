package org.pgraft.database.model;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.database.rules.Rules;
import org.pgraft.node.settings.FailoverSettings;

/** Runs the classes that make the decisions of failover on simulated servers. */
@Tag("slow")
@Tag("simulation")
final class SimulationTest {
    private static final int RUNS = 500;

    /** Violations that need many steps in the right order, and the first seeds that are worth trying. */
    private static final Map<String, Integer> RARE = Map.of(
            "a primary counts by a quorum that an earlier change removes", 12_100,
            "the other quorums are removed before their commits are covered", 11_100);

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void when_servers_crash_in_random_order_then_no_commit_is_lost_and_the_cluster_recovers(int nodes) {
        int acknowledged = 0;
        for (int seed = 0; seed < RUNS; seed++) {
            acknowledged += new Simulation(seed, new Rules(), nodes).run();
        }
        assertTrue(acknowledged > 10 * RUNS, () -> "few commits");
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4})
    void when_one_server_is_excluded_from_elections_then_the_others_are_enough(int others) {
        for (int seed = 0; seed < RUNS; seed++) {
            new Simulation(seed, new Rules(), others, 0).run();
        }
    }

    @Test
    void when_there_are_two_servers_and_a_witness_then_no_commit_is_lost_and_the_cluster_recovers() {
        for (int seed = 0; seed < RUNS; seed++) {
            new Simulation(seed, new Rules(), 2, FailoverSettings.WITNESS).run();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void when_servers_are_restored_then_no_commit_is_lost(int nodes) {
        for (int seed = 0; seed < RUNS / 2; seed++) {
            new Simulation(seed, new Rules(), nodes)
                    .withRestores(1 + seed % nodes)
                    .run();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 5})
    void when_no_server_is_restored_then_none_counts_as_outdated(int nodes) {
        for (int seed = 0; seed < RUNS / 2; seed++) {
            new Simulation(seed, new Rules(), nodes).watched().run();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 5})
    void when_replay_hangs_on_standbys_then_no_commit_is_lost(int nodes) {
        for (int seed = 0; seed < RUNS / 2; seed++) {
            new Simulation(seed, new Rules(), nodes).runWithHangingReplay();
        }
    }

    @Test
    void when_a_hanging_standby_counts_although_it_has_more_wal_then_the_simulation_detects_it() {
        assertThrows(Violation.class, () -> {
            for (int seed = 0; seed < 4 * RUNS; seed++) {
                new Simulation(seed, Mutations.countsWithoutReplay(), 3).runWithHangingReplay();
            }
        });
    }

    /** The other rules protect against errors that these classes cannot make, or that need a rare order of events. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "a diverged standby connects and is counted",
                Mutations.OUTDATED_COUNTS,
                "one report too few is enough",
                "reports for one of the recorded quorums are enough",
                "a primary counts by a quorum that an earlier change removes",
                "the other quorums are removed at once",
                "the other quorums are removed before their commits are covered"
            })
    void when_a_rule_is_broken_then_the_simulation_detects_it(String broken) {
        final int first = RARE.getOrDefault(broken, 0);
        final int restores = broken.equals(Mutations.OUTDATED_COUNTS) ? 2 : 0;
        assertThrows(Violation.class, () -> {
            for (int seed = first; seed < first + 40 * RUNS; seed++) {
                new Simulation(seed, Mutations.all().get(broken), 3)
                        .withRestores(restores)
                        .run();
            }
        });
    }
}
