package org.pgraft.failover.service;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.failover.service.PrimaryLeaseSimulation.Mutation;
import org.pgraft.lease.LeaseSimulation.Faults;
import org.pgraft.lease.LeaseSimulation.Overlap;

/** Runs the primary lease on simulated members, with faults. */
final class PrimaryLeaseSimulationTest {
    private static final int RUNS = 30;

    /** The search for an inserted bug ends with the first run that finds it. */
    private static final int RUNS_MAX = 1000;

    private static long runWithFaults(int seed, int size, Mutation mutation) {
        return new PrimaryLeaseSimulation(seed, size, seed % 3 == 0 ? Faults.ALL : Faults.FEW_DELAYS, mutation).run();
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 4, 5})
    void when_anything_fails_at_any_time_then_no_primary_is_elected_during_the_lease_of_another(int size) {
        final long elections = IntStream.range(0, RUNS)
                .mapToLong(seed -> runWithFaults(seed, size, Mutation.NONE))
                .sum();
        assertTrue(elections > 2 * RUNS, () -> "only " + elections + " elections");
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 5})
    void when_a_node_pauses_briefly_or_connections_are_reset_then_the_primary_stays(int size) {
        for (int seed = 0; seed < RUNS; seed++) {
            assertEquals(
                    0,
                    new PrimaryLeaseSimulation(seed, size, Faults.HARMLESS, Mutation.NONE).run(),
                    "elections with seed " + seed);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"REFUSAL_SKIPS_LEASE", "OUTLAST_LEADER_LEASE", "COUNT_FROM_ANSWER"})
    void when_a_lease_can_outlast_the_wait_for_it_then_the_simulation_detects_it(Mutation mutation) {
        assertThrows(
                Overlap.class, () -> IntStream.range(0, RUNS_MAX).forEach(seed -> runWithFaults(seed, 3, mutation)));
    }

    @Test
    void when_a_primary_is_replaced_as_soon_as_its_lease_has_expired_then_the_simulation_detects_it() {
        assertTrue(IntStream.range(0, RUNS)
                .anyMatch(seed ->
                        new PrimaryLeaseSimulation(seed, 3, Faults.HARMLESS, Mutation.REPLACE_AT_EXPIRY).run() > 0));
    }
}
