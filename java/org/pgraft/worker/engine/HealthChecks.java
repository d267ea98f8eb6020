package org.pgraft.worker.engine;

import java.util.concurrent.Executor;
import org.pgraft.consensus.group.LogReader;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.group.RaftHealth;
import org.pgraft.node.runtime.Watchdog;

/** The health checks of a running engine, for the {@link Watchdog}. Stateless. */
final class HealthChecks {
    private HealthChecks() {}

    /** Adds all checks. Called before the node participates. */
    static void enter(Watchdog watch, RaftGroup raft, Executor routing, Executor leasing, Network network) {
        final RaftHealth health = raft.health();
        watch.addTasks("the thread for timeouts and repeated requests hangs", routing);
        watch.addTasks("the thread for lease requests hangs", leasing);
        watch.addTasks("the thread for log messages and the leader lease hangs", raft.logThread());
        watch.addProgress("committed log entries are not applied", health::processedIndex, health::dueIndex);
        watch.addProgress(
                "the log is not flushed to disk",
                () -> raft.log().map(LogReader::flushedIndex).orElse(0L),
                () -> raft.log().map(LogReader::lastIndex).orElse(0L));
        watch.add("the log and the store were closed after an error", () -> !health.isClosedByError());
        watch.add("the log was closed because no leader has contacted this member", () -> !health.isAbandoned());
        watch.addTasks("the peer port does not respond", network.port()::execute);
        watch.addTasks("the thread for calls to other members hangs", network.clients()::execute);
    }
}
