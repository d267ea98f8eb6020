package org.pgraft.harness;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.pgraft.scenarios.ClusterTest;

/** The pool repairs a cluster for the next test, and replaces it only if it must. */
final class ClusterPoolTest extends ClusterTest {
    /** No other class has this kind. */
    private static final Map<String, String> SETTINGS = Map.of("work_mem", "5MB");

    @AfterEach
    void closeTheCluster() {
        ClusterPool.discard(new AssertionError());
    }

    @Test
    void when_tests_leave_faults_and_objects_then_the_next_one_gets_a_working_cluster_without_them() throws Exception {
        FailoverCluster first = ClusterPool.take(SETTINGS, "kills");
        TestNode standby = first.standbys().get(0);
        first.primary().rows("CREATE TABLE item ()");
        first.primary().rows("DO $$ BEGIN RAISE LOG 'from the first test'; END $$");
        first.kill(standby);
        ClusterPool.giveBack();
        ClusterPool.endClass();

        assertSame(first, ClusterPool.take(SETTINGS, "creates a role"));
        assertTrue(standby.truth("SELECT pg_is_in_recovery()"));
        assertNull(first.primary().text("SELECT to_regclass('item')"));
        assertEquals(0, first.primary().logged("from the first test"));
        first.primary().rows("CREATE ROLE app");
        ClusterPool.giveBack();
        ClusterPool.endClass();

        FailoverCluster second = ClusterPool.take(SETTINGS, "pauses failover");
        assertNotSame(first, second);
        second.primary().rows("SELECT pgraft_failover_pause()");
        ClusterPool.giveBack();
        ClusterPool.endClass();

        FailoverCluster third = ClusterPool.take(SETTINGS, "passes");
        assertNotSame(second, third);
        ClusterPool.giveBack();

        assertSame(third, ClusterPool.take(SETTINGS, "fails"));
        AssertionError failure = new AssertionError();
        ClusterPool.discard(failure);
        assertEquals("these tests have used the cluster before: [passes]", failure.getSuppressed()[0].getMessage());
    }
}
