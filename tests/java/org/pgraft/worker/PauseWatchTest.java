package org.pgraft.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.prometheus.client.CollectorRegistry;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.Latencies;

/** Which pauses of the worker are recorded. */
class PauseWatchTest {
    private static final long MS = TimeUnit.MILLISECONDS.toNanos(1);

    private final CollectorRegistry registry = new CollectorRegistry();
    private final Latencies latencies = new Latencies();
    private final AtomicLong collections = new AtomicLong(7);
    private final AtomicLong collectionMillis = new AtomicLong(90);
    private final PauseWatch pauses;

    PauseWatchTest() {
        latencies.register(registry);
        pauses = new PauseWatch(latencies, collections::get, collectionMillis::get);
    }

    private double figure(String name) {
        return registry.getSampleValue(name);
    }

    @Test
    void when_a_round_starts_late_then_the_delay_is_recorded() {
        pauses.roundStarted(1000 * MS);
        pauses.roundEnded(1010 * MS);
        pauses.roundStarted(1110 * MS + 30 * MS);
        assertEquals(1, figure("pgraft_worker_pause_seconds_count"));
        assertEquals(0.03, figure("pgraft_worker_pause_seconds_sum"), 1e-9);
    }

    @Test
    void when_a_round_is_interrupted_then_its_whole_duration_is_recorded() {
        pauses.roundStarted(1000 * MS);
        pauses.roundEnded(1090 * MS);
        assertEquals(0, figure("pgraft_worker_pause_seconds_count"), "a round may take this long");
        pauses.roundStarted(1100 * MS);
        pauses.roundEnded(1400 * MS);
        assertEquals(0.3, figure("pgraft_worker_pause_seconds_sum"), 1e-9);
    }

    @Test
    void when_a_busy_machine_has_many_pauses_then_warnings_are_rare() {
        assertFalse(pauses.isWarningDue(999, 1000 * MS), "no leader loses its lease");
        assertTrue(pauses.isWarningDue(1000, 2000 * MS));
        assertFalse(pauses.isWarningDue(5000, 590_000 * MS));
        assertTrue(pauses.isWarningDue(1000, 602_000 * MS));
    }

    @Test
    void when_a_session_starts_a_round_early_then_nothing_is_recorded() {
        pauses.roundStarted(1000 * MS);
        pauses.roundEnded(1001 * MS);
        pauses.roundStarted(1050 * MS);
        assertEquals(0, figure("pgraft_worker_pause_seconds_count"));
    }

    @Test
    void when_several_collections_ended_then_each_is_recorded_with_its_share_of_the_time() {
        pauses.recordCollections();
        assertEquals(0, figure("pgraft_gc_pause_seconds_count"), "collections before the start");
        collections.addAndGet(2);
        collectionMillis.addAndGet(30);
        pauses.recordCollections();
        pauses.recordCollections();
        assertEquals(2, figure("pgraft_gc_pause_seconds_count"));
        assertEquals(0.03, figure("pgraft_gc_pause_seconds_sum"), 1e-9);
        assertEquals(
                2,
                registry.getSampleValue("pgraft_gc_pause_seconds_bucket", new String[] {"le"}, new String[] {"0.025"}));
        assertEquals(
                0,
                registry.getSampleValue("pgraft_gc_pause_seconds_bucket", new String[] {"le"}, new String[] {"0.01"}));
    }
}
