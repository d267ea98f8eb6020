package org.pgraft.consensus.lease;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.consensus.lease.LeaseSimulation.Faults;
import org.pgraft.consensus.lease.LeaseSimulation.Mutation;

/** Runs the leader lease on simulated members, with faults. */
@Tag("simulation")
final class LeaseSimulationTest {
    private static final int RUNS = 200;

    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    void when_anything_fails_at_any_time_then_there_are_never_two_leases(int size) {
        int leases = 0;
        for (int seed = 0; seed < RUNS; seed++) {
            leases += new LeaseSimulation(seed, size, Faults.ALL).run();
        }
        final int total = leases;
        assertTrue(total > 2 * RUNS, () -> "only " + total + " leases");
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    void when_responses_are_counted_incorrectly_then_the_simulation_detects_it(Mutation mutation) {
        assertThrows(LeaseSimulation.Overlap.class, () -> {
            for (int seed = 0; seed < 20 * RUNS; seed++) {
                new LeaseSimulation(seed, 3, Faults.ALL, mutation).run();
            }
        });
    }
}
