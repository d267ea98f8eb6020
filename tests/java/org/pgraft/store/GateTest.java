package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Operations, exclusive actions and close. */
final class GateTest {
    private final Gate gate = new Gate();
    private final AtomicInteger done = new AtomicInteger();

    @Test
    void when_an_operation_is_active_then_an_exclusive_action_times_out_and_new_operations_are_allowed() {
        assertTrue(gate.enter());
        assertFalse(gate.runExclusively(5, done::incrementAndGet));
        assertEquals(0, done.get());

        assertTrue(gate.enter());
        gate.leave();
        gate.leave();
        assertTrue(gate.runExclusively(5, done::incrementAndGet));
        assertEquals(1, done.get());
    }

    @Test
    void when_the_gate_is_closed_during_an_operation_then_the_last_operation_runs_the_close_action() {
        assertTrue(gate.enter());
        gate.close(5, done::incrementAndGet);
        assertFalse(gate.enter());
        assertEquals(0, done.get());

        gate.leave();
        assertEquals(1, done.get());
    }
}
