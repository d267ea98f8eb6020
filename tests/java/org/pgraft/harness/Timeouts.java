package org.pgraft.harness;

import java.util.Map;

/**
 * The timeouts of the servers in scenarios. Several clusters share a few cores, so a worker can stall for longer than
 * the default lease. A killed server is still replaced at once, because its machine refuses connections.
 *
 * <p>A test that waits for a timeout can set a shorter one. A test with the tag {@code timing} has pgraft's defaults,
 * and runs alone.
 */
public final class Timeouts {
    /** A call can wait for more than one election. Fewer heartbeats leave more CPU time to the tests. */
    public static final Map<String, String> GENEROUS = Map.of(
            "pgraft.election_timeout", "3s", "pgraft.heartbeat_interval", "300ms", "pgraft.command_timeout", "20s");

    private Timeouts() {}

    /** The settings for the running test. Benchmarks and long fault tests are no scenarios, and get none. */
    static Map<String, String> current() {
        return RunningTest.hasTag(RunningTest.SCENARIO) && !RunningTest.hasTag("timing") ? GENEROUS : Map.of();
    }
}
