package org.pgraft.consensus.ratis;

import org.apache.ratis.server.RaftServer;

/**
 * Stops the thread of Ratis that detects pauses of this process.
 *
 * <p>Works around Ratis 3.3.0: {@code JvmPauseMonitor} reads the statistics of the garbage collectors at least every
 * 300 ms, with any configuration. In an idle cluster, this was a fifteenth of the CPU time. Remove this class when the
 * monitor can be disabled.
 *
 * <p>After a pause of two election timeouts, the monitor would make a leader step down, and after a minute, it would
 * close the server. pgraft does not need this. The lease of the leader has expired, and cannot be renewed if there is
 * another leader. The old leader steps down after the first message with the new term.
 *
 * <p>Stateless.
 */
final class PauseMonitor {
    private PauseMonitor() {}

    /** Stops the monitor of a server that has started. Blocks until its thread has ended, which it does at once. */
    static void stop(RaftServer server) {
        RatisInternals.pauseMonitor(server).stop();
    }
}
