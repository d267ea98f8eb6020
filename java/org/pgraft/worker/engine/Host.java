package org.pgraft.worker.engine;

import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EventSink;
import org.pgraft.node.runtime.LeasePublisher;

/**
 * What the process that runs an engine provides.
 *
 * @param server the PostgreSQL server, for failover
 * @param sink receives the leader lease
 * @param clock measures leases and deadlines
 * @param wakeWorker called from any thread when {@link Engine#status} or {@link Engine#failure} may have changed
 * @param storeChanged called on the apply thread after each applied entry; must be quick
 * @param eventSink receives the events of this node
 */
public record Host(
        PostgresServer server,
        LeasePublisher sink,
        BootClock clock,
        Runnable wakeWorker,
        Runnable storeChanged,
        EventSink eventSink) {}
