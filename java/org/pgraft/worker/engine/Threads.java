package org.pgraft.worker.engine;

import java.util.concurrent.ScheduledExecutorService;
import org.pgraft.node.runtime.EngineThreads;

/**
 * The engine's own threads.
 *
 * @param routing for timeouts, repeated requests, and what follows the entries of the engine
 * @param leasing for lease requests and failover
 * @param slow for slow reads and writes
 * @param saving for backups
 */
record Threads(
        ScheduledExecutorService routing,
        ScheduledExecutorService leasing,
        ScheduledExecutorService slow,
        ScheduledExecutorService saving) {
    Threads() {
        this(
                EngineThreads.single("pgraft-router"),
                EngineThreads.single("pgraft-lease"),
                EngineThreads.single("pgraft-slow"),
                EngineThreads.single("pgraft-backup"));
    }

    void shutdown() {
        routing.shutdown();
        leasing.shutdownNow();
        slow.shutdown();
        saving.shutdown();
    }
}
